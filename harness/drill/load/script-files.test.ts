import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { hashScript, readScriptFiles } from './script-files.ts'

test('the files that a script names are copied and hashed, and no others', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'k6-'))
  const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text)
  mkdirSync(join(folder.path, 'load'))
  write('load/shop.ts', `import http from 'k6/http'\nimport { users } from "../users.js"`)
  write('users.js', `import './load/shop.ts'\nexport const users = open('users.csv')`)
  write('users.csv', 'ada')
  write('load/.env', 'private')
  const script = join(folder.path, 'load/shop.ts')
  const paths = readScriptFiles(script).map(({ path }) => path)
  expect(paths).toEqual(['load/shop.ts', 'users.js', 'users.csv'])
  const before = hashScript(script)
  write('users.csv', 'grace')
  expect(hashScript(script)).not.toBe(before)
})
