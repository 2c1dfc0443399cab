import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { replaceUserText } from './replace-file.ts'

test('a private file stays private', () => {
  const file = join(newFolder(), 'vault-drill.yaml')
  writeFileSync(file, 'a: 1\n', { mode: 0o600 })
  replaceUserText(file, 'a: 2\n')
  expect(readFileSync(file, 'utf8')).toBe('a: 2\n')
  expect(statSync(file).mode & 0o777).toBe(0o600)
})
