import { expect, test } from 'vitest'
import { fitToWidth } from './columns.ts'
import { LiveArea } from './live.ts'

/** A terminal that understands the one sequence that the area uses. `shown` is what a person sees. */
function createTerminal(columns = 40, rows = 10) {
  const terminal = {
    columns,
    rows,
    shown: '',
    write(chunk: string | Uint8Array) {
      const parts = String(chunk).split('\r\u001b[A\u001b[2K')
      const [up, text] = [parts.length - 1, parts.at(-1)]
      const lines = terminal.shown.split('\n')
      const kept = up === 0 ? lines : [...lines.slice(0, -1 - up), '']
      terminal.shown = kept.join('\n') + text
      return true
    },
  }
  return { terminal, area: new LiveArea(terminal, [terminal]) }
}

test('other output appears above the area, which leaves nothing behind', () => {
  const { terminal, area } = createTerminal()
  const { write } = terminal
  {
    using _first = area.show(() => ['one', 'two'])
    using _second = area.show(() => ['three'])
    terminal.write('a line of a scenario\n')
    expect(terminal.shown).toBe('a line of a scenario\none\ntwo\nthree\n')
  }
  expect(terminal).toMatchObject({ shown: 'a line of a scenario\n', write })
})

test('the area stays hidden while a prompt waits', () => {
  const { terminal, area } = createTerminal()
  using _ = area.show(() => ['running'])
  terminal.write('Key: ')
  area.show(() => [])[Symbol.dispose]()
  expect(terminal.shown).toBe('Key: ')
  terminal.write('\n')
  expect(terminal.shown).toBe('Key: \nrunning\n')
})

test('the area is never wider or higher than the terminal', () => {
  const { terminal, area } = createTerminal(8, 4)
  using _ = area.show(() => ['a', 'b', 'a line\nthat is too long'])
  expect(terminal.shown.replaceAll(/.\[\d+m/g, '')).toBe('b\na line…\n')
})

test.each([
  ['fits', '  a line that has 32 characters.', ['  a line that has 32 characters.']],
  [
    'is too long',
    '  a line that has 33 characters..',
    ['  a line that has 33', '    characters..'],
  ],
  [
    'is a command',
    '  vault-drill run leader-crash --seed 1',
    ['  vault-drill run \\', '    leader-crash --seed 1'],
  ],
  [
    'is a command that ends with a folder',
    '  vault-drill run leader-crash --project ..',
    ['  vault-drill run \\', '    leader-crash --project ..'],
  ],
  [
    'is a command with quotes',
    "  vault-drill run --project 'DR drills of the shop'",
    ["  vault-drill run --project 'DR drills of the shop'"],
  ],
])('a line that %s is fitted to a terminal, and stays whole in a log', (_, line, fitted) => {
  expect(fitToWidth(line, 32)).toEqual(fitted)
  expect(fitToWidth(line, undefined)).toEqual([line])
})
