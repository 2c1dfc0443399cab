import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'

test('a write of which the disk takes only a part leaves no broken line', () => {
  const path = join(newFolder(), 'a.jsonl')
  const script = `
    import { JsonLines } from ${JSON.stringify(import.meta.resolve('./json-lines.ts'))}
    const file = new JsonLines(${JSON.stringify(path)})
    file.append({ id: 1 })
    try {
      file.append({ id: 2 }, { id: 3, text: 'a'.repeat(5000) })
    } catch (error) {
      console.log(error.message)
    }
    file.append({ id: 4 })`
  // At this limit on the size of a file, the system cuts a write short, as it does on a full disk.
  const limited = 'ulimit -f 1 && exec node --input-type=module --eval "$0"'
  const printed = execFileSync('sh', ['-c', limited, script], { encoding: 'utf8' })
  expect(printed).toBe(`${path} cannot be written: file too large\n`)
  expect(readFileSync(path, 'utf8')).toBe('{"id":1}\n{"id":4}\n')
})
