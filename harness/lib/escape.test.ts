import { expect, test } from 'vitest'
import { escapeForTerminal } from './escape.ts'

test.for([
  ['a write to the clipboard', '\u001b]52;c;YQ==\u0007', '\\u001b]52;c;YQ==\\u0007'],
  ['a rewritten line', 'FAILED\r\u009b2KPASSED', 'FAILED\\u000d\\u009b2KPASSED'],
  ['reversed text', '\u202eabc', '\\u202eabc'],
  ['concealed text', '\u001b[8ma', 'a'],
  ['a command of GitHub Actions', 'a\n  ::add-mask::b ##[error]', 'a\n  : :add-mask::b ## [error]'],
] as const)('a terminal does not get %s', ([, text, escaped]) => {
  expect(escapeForTerminal(text, true)).toBe(escaped)
})

test('our colours stay only where colours are on', () => {
  const red = '\u001b[31ma\u001b[39m'
  expect([escapeForTerminal(red, true), escapeForTerminal(red, false)]).toEqual([red, 'a'])
})
