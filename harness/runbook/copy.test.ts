import { mkdirSync, statSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeProject } from '../../tests/support/write-quarter.ts'
import { sum } from '../lib/sum.ts'
import { copyFiles, planCopy } from './copy.ts'

/** Writes a project with files of 5 MB in a folder that Git ignores. They take no space on the disk. */
function writeLargeProject(count: number): string {
  const files = { 'start-nodes.md': '# Start\n\n```sh\ndate\n```\n', '.gitignore': 'build/\n' }
  const folder = writeProject(newFolder(), { runbook: { folder: '.' }, files })
  mkdirSync(join(folder, 'build'))
  for (let i = 0; i < count; i++) {
    writeFileSync(join(folder, `build/${i}.jar`), '')
    truncateSync(join(folder, `build/${i}.jar`), 5e6)
  }
  return folder
}

const dryRun = (folder: string) =>
  callDrill(['run', 'leader-crash', '--dry-run', '--project', folder])

test('a folder past the limit is refused with its size and its largest part', async () => {
  const { status, stderr } = await dryRun(writeLargeProject(210))
  expect(stderr).toMatch(
    /has 1.05 GB to copy .* limit is 1 GB. Its largest part is build\/ \(1.05 GB\)/,
  )
  expect(status).toBe(64)
})

test('a dry run does not read what Git ignores', async () => {
  const folder = writeLargeProject(1)
  const path = join(folder, 'build/0.jar')
  // A read updates an access time that is older than the modification time.
  utimesSync(path, 0, new Date())
  expect((await dryRun(folder)).status).toBe(0)
  expect(statSync(path).atimeMs).toBe(0)
})

test('the copy has what Git ignores, and never holds much of it', async () => {
  const batches: number[] = []
  await copyFiles(planCopy(writeLargeProject(12)), async (batch) => {
    batches.push(sum(batch.map(({ content }) => content.length)))
  })
  expect(sum(batches)).toBeGreaterThan(60e6)
  expect(Math.max(...batches)).toBeLessThan(25e6)
})
