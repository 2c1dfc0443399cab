import { execSync, spawnSync } from 'node:child_process'
import { hash, randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32, gunzipSync } from 'node:zlib'
import { afterAll, expect, test } from 'vitest'
import { Clock } from '../lib/time.ts'
import { EventLog } from '../verdict/record/event-log.ts'
import { checkReplicas } from './replicas.decide.ts'
import { type Disk, readDisk, recordReplicas } from './replicas.ts'

/**
 * Written by bbolt 1.4 in six transactions, with pages of 1 KiB: a tree of several levels, a value
 * that needs four pages, a small bucket inside of its parent's page, and removed entries.
 */
const good = gunzipSync(readFileSync(join(import.meta.dirname, '../../fixtures/bolt.db.gz')))
const keyOf = (i: number) => `logical/secret/${`${i}`.padStart(4, '0')}`
const numbers = Array.from({ length: 1000 }, (_, i) => i)
const lastOfPart = numbers.find((i) => crc32(keyOf(i)) % 256 === 0) as number

/** A version manager's shim would take longer than the script. */
const python = String(execSync('python3 -c "import sys; print(sys.executable)"')).trim()

const folder = mkdtempSync(join(tmpdir(), 'copies-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** @param edit gets each response of the script, and its number */
function diskOf(content: Buffer, node = 'a', edit = (output: string, _: number) => output): Disk {
  const file = join(folder, randomUUID())
  writeFileSync(file, content)
  let calls = 0
  const exec: Disk['shell']['exec'] = async ([, ...args], { input = '' }) => {
    const { status, stdout, stderr } = spawnSync(python, args, { input, encoding: 'utf8' })
    return { exitCode: status ?? -1, output: edit(stdout + stderr, calls++) }
  }
  return { node, file, shell: { exec } }
}

/** Returns the comparison that a run records for nodes with these disks. */
async function compareDisks(disks: readonly Disk[]) {
  const open = async (name: string): Promise<Disk['shell']> => {
    const { file, shell } = disks.find(({ node }) => node === name) as Disk
    return { exec: (command, options) => shell.exec(command.with(-1, file), options) }
  }
  const cluster = {
    nodes: disks.map(({ node }) => node),
    paths: { data: folder },
    rootShell: open,
  }
  const events = new EventLog(mkdtempSync(join(folder, 'run-')), new Clock())
  await recordReplicas(cluster, events).finally(() => events.close())
  return events.all[0]
}

const replaced = (old: string, now: string, file = good) =>
  Buffer.from(file.toString('latin1').replaceAll(old, now), 'latin1')
const withValue = (i: number, file = good) => replaced(`${keyOf(i)}v`, `${keyOf(i)}V`, file)

/** Takes the key's element out of each leaf that has it. */
function without(i: number): Buffer {
  const file = Buffer.from(good)
  for (let page = 0; page < file.length; page += 1024) {
    if (file.readUInt16LE(page + 8) !== 2) continue
    const count = file.readUInt16LE(page + 10)
    const elements = Array.from({ length: count }, (_, n) => page + 16 + 16 * n)
    const startOf = (at: number) => at + file.readUInt32LE(at + 4)
    const own = elements.findIndex((at) => file.indexOf(keyOf(i), startOf(at)) === startOf(at))
    if (own < 0) continue
    for (const at of elements.slice(own + 1)) {
      file.copy(file, at - 16, at, at + 16)
      file.writeUInt32LE(file.readUInt32LE(at + 4) + 16, at - 12)
    }
    file.writeUInt16LE(count - 1, page + 10)
  }
  return file
}

test('every entry of a file is read, and nothing that was removed', async () => {
  const entries = [
    ...numbers.map((i) => [keyOf(i), hash('sha256', `value of ${i}`)]),
    ['long', hash('sha256', 'long'.repeat(1000))],
  ]
  expect(await readDisk(diskOf(good), { ranges: [{ after: '', last: 'z' }] })).toEqual({
    position: '08031003',
    items: [entries],
  })
})

const on = (node: string, entries: number, i: number) => {
  return { node, entries, example: `data/${keyOf(i)}` }
}

test.each([
  ['nothing in equal files', [good, good, good], []],
  ['values that differ', [good, withValue(7, withValue(998)), good], [on('b', 2, 7)]],
  ['a missing key', [without(500), good, good], [on('a', 1, 500)]],
  ['a missing key that ends a part', [good, good, without(lastOfPart)], [on('c', 1, lastOfPart)]],
  ['both of two nodes that disagree', [good, withValue(7)], [on('a', 1, 7), on('b', 1, 7)]],
])('a comparison finds %s', async (_, files, different) => {
  const disks = files.map((file, i) => diskOf(file, 'abc'[i]))
  expect(await compareDisks(disks)).toMatchObject(checkReplicas({ entries: 1001, different }))
})

test('a comparison continues where a write has ended a scan', async () => {
  const firstOnly = (output: string) => {
    const { position, items } = JSON.parse(output)
    return JSON.stringify({ position, items: items.slice(0, 1) })
  }
  const disks = [diskOf(good, 'a', firstOnly), diskOf(withValue(7, withValue(998)), 'b')]
  expect(await compareDisks(disks)).toMatchObject({
    outcome: 'missed',
    entries: 1001,
    different: 2,
    saw: '2 on a and 2 on b differ',
    detail: `a: data/${keyOf(7)}, b: data/${keyOf(7)}`,
  })
})

test('a node that lags is compared only when it has caught up', async () => {
  const behind = replaced('\x08\x03\x10\x03', '\x08\x03\x10\x02', withValue(7))
  const lagging: Disk = diskOf(behind, 'b', (output, call) => {
    if (call === 1) writeFileSync(lagging.file, good)
    return output
  })
  expect(await compareDisks([diskOf(good), lagging])).toMatchObject({
    outcome: 'met',
    entries: 1001,
    different: 0,
  })
})

test.each([
  ['is empty', Buffer.alloc(0)],
  ['has only zeros', Buffer.alloc(good.length)],
  ['is truncated', good.subarray(0, 20_000)],
  ['has lost pages', Buffer.from(good).fill(0, 10_240, 20_480)],
  ['has keys out of order', replaced(`${keyOf(500)}v`, `${keyOf(5)}v`)],
])('a file that %s is refused', async (_, damaged) => {
  await expect(readDisk(diskOf(damaged), { after: '' })).rejects.toThrow('data of a cannot be read')
})
