import { chmodSync, mkdirSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { describe, expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { copyFiles, planCopy } from './copy.ts'
import { addNamedFiles, chooseFolders, listNamedLeftOut, readIfFile } from './files.ts'

/** The text of each file, or its size in bytes. */
type Files = Readonly<Record<string, string | number>>

const TEN_MIB = 10 * 2 ** 20

function writeFolder(files: Files): string {
  const folder = newFolder()
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, typeof content === 'string' ? content : '')
    if (typeof content === 'number') truncateSync(path, content)
  }
  return folder
}

describe('a page in docs/ of the project', () => {
  test.for<[string, string, Files, string, string]>([
    ['names no file', 'vault status', {}, '', ''],
    ["names a file of the project's folder", './a.sh', { 'a.sh': '' }, '', ''],
    ['names a file beside it', './a.sh', { 'docs/a.sh': '' }, '', 'docs'],
    ['names a file in both folders', './a.sh', { 'a.sh': '', 'docs/a.sh': '' }, '', ''],
    ['names a file beside it in ~/runbook', '~/runbook/a.sh', { 'docs/a.sh': '' }, 'docs', 'docs'],
    ["names a file of the project's folder in ~/runbook", '~/runbook/a.sh', { 'a.sh': '' }, '', ''],
  ])('%s', ([, block, files, root, start]) => {
    const folder = writeFolder({ 'vault-drill.yaml': '', ...files })
    const project = join(folder, 'vault-drill.yaml')
    expect(chooseFolders(join(folder, 'docs/page.md'), [block], project)).toEqual({
      root: join(folder, root),
      start: join(folder, start),
    })
  })
})

test('without a project file, a page gets its own folder', () => {
  const folder = newFolder()
  const { root } = chooseFolders(join(folder, 'docs/page.md'), [], join(folder, 'vault-drill.yaml'))
  expect(relative(folder, root)).toBe('docs')
})

test('a copied file keeps its place, content, mode and time', async () => {
  const folder = writeFolder({ 'bin/a.sh': 'date' })
  chmodSync(join(folder, 'bin/a.sh'), 0o750)
  const { mtime } = statSync(join(folder, 'bin/a.sh'))
  const copied: unknown[] = []
  await copyFiles(planCopy(folder), async (batch) => void copied.push(...batch))
  expect(copied).toEqual([
    { path: '/root/runbook/bin/a.sh', content: Buffer.from('date'), mode: 0o750, mtime },
  ])
})

test.for<[string, Files, number]>([
  ['a file of 10 MiB', { 'a.bin': TEN_MIB }, 1],
  ['a larger file', { 'a.bin': TEN_MIB + 1 }, 0],
  ['a snapshot', { 'a.snap': '' }, 0],
  ['a snapshot in a folder', { 'backups/a.snap': '' }, 0],
  ['a file in a hidden folder', { '.ssh/id': '' }, 0],
  ['a file deep in a folder that is left out', { 'app/node_modules/a/index.js': '' }, 0],
])('whether %s is copied', ([, files, count]) => {
  expect(planCopy(writeFolder(files)).map(({ path }) => path)).toHaveLength(count)
})

test.for<[string, string, Files, readonly string[]]>([
  ['a hidden file', '. ./.env', { '.env': '' }, ['.env']],
  ['a snapshot in any folder', 'restore $DIR/a.snap', { 'old/a.snap': '' }, ['old/a.snap']],
  ['a hidden folder, as one entry', 'cat .ssh/id', { '.ssh/id': '' }, ['.ssh']],
  ['a file that is too large', 'cat a.bin', { 'a.bin': TEN_MIB + 1 }, ['a.bin']],
  ['no file that is copied', 'cat old/a.bin', { 'old/a.bin': TEN_MIB }, []],
  ['no file that the text does not name', 'cat b.snap', { 'a.snap': '' }, []],
  ['no file that only a comment names', '# . .env', { '.env': '' }, []],
  ['no file of vault-drill', 'cat reports/a.snap', { 'reports/a.snap': '' }, []],
])('the named files that are left out include %s', ([, text, files, paths]) => {
  expect(listNamedLeftOut(writeFolder(files), [text])).toEqual(paths)
})

test.for<[string, string, Files, readonly string[]]>([
  ['a script', './a.sh', { 'a.sh': 'A', 'b.sh': 'B' }, ['A']],
  ['a command in bin/', 'check', { 'bin/check': 'A' }, ['A']],
  ['a module in bin/checks/', 'import seal', { 'bin/checks/seal.py': 'A' }, ['A']],
  ['only the first file that a word may name', 'a', { a: 'A', 'bin/a': 'B' }, ['A']],
  ['the neighbour of a script', 'x/a', { 'x/a': '$DIR/b', 'x/b': 'B' }, ['$DIR/b', 'B']],
  ['two scripts that name each other, once', './a', { a: 'b', b: 'a' }, ['b', 'a']],
  ['no page, nor what it names', 'cat a.md', { 'a.md': 'b', b: 'B' }, []],
  ['no file above 1 MB', './a', { a: 1_000_001 }, []],
])('the texts of a command include %s', ([, command, files, texts]) => {
  expect(addNamedFiles([command], writeFolder(files))).toEqual([command, ...texts])
})

test.for([
  ['a file of 1 MB', 'x/small', 1_000_000],
  ['a larger file', 'x/large', undefined],
  ['a folder', 'x', undefined],
  ['a missing file', 'x/none', undefined],
  ['a path below a file', 'x/small/a', undefined],
] as const)('whether %s is read as text', ([, path, length]) => {
  const folder = writeFolder({ 'x/small': 1_000_000, 'x/large': 1_000_001 })
  expect(readIfFile(join(folder, path))?.length).toBe(length)
})
