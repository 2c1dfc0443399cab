import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { buildMoveScript } from './backup-store.ts'
import { inNewFolder } from './snapshot/unpack.ts'

// The script runs on the sandbox's hosts, and needs their GNU tools.
test('a file moves into the past with its folder', () =>
  inNewFolder(async (root) => {
    const pathOf = (day: number) => `${root}/day ${day}/a.snap`
    mkdirSync(`${root}/day 3`)
    writeFileSync(pathOf(3), 'same')
    const copies = [
      { path: pathOf(1), ageMs: 2000, content: undefined },
      { path: pathOf(2), ageMs: 1000, content: Buffer.from('other') },
    ]
    execFileSync('sh', ['-c', buildMoveScript(pathOf(3), 9, copies)])
    expect(readdirSync(root)).toEqual(['day 1', 'day 2'])
    expect(copies.map(({ path }) => readFileSync(path, 'utf8'))).toEqual(['same', 'other'])
    expect([`${root}/day 1`, pathOf(2)].map((path) => statSync(path).mtimeMs)).toEqual([7000, 8000])
  }))
