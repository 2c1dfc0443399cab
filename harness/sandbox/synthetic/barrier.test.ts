import { createSecretKey, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { inNewFolder } from '../../cluster/snapshot/unpack.ts'
import { extendSnapshot } from './barrier.ts'

const empty = Buffer.alloc(0)
const opened = {
  keys: [],
  read: () => empty,
  files: { 'meta.json': Buffer.from('{}'), 'state.bin': empty, 'SHA256SUMS.sealed': empty },
  key: createSecretKey(randomBytes(32)),
  term: 1,
}
const entries = Array.from({ length: 16 }, (_, i) => [`key-${i}`, Buffer.alloc(2 ** 20)] as const)

test('the archive has all entries, and its checksums after them', () =>
  inNewFolder(async (folder) => {
    const { content, bytes } = await extendSnapshot(opened, entries, folder)
    expect(bytes).toBeGreaterThan(16 * 2 ** 20)
    expect(gunzipSync(await buffer(content)).indexOf('SHA256SUMS')).toBeGreaterThan(bytes)
  }))

test('an upload that is cut off does not crash the process', () =>
  inNewFolder(async (folder) => {
    const uncaught: unknown[] = []
    const remember = (error: unknown) => void uncaught.push(error)
    process.on('uncaughtExceptionMonitor', remember)
    onTestFinished(() => void process.off('uncaughtExceptionMonitor', remember))
    const { content } = await extendSnapshot(opened, entries, folder)
    await once(content, 'readable')
    content.destroy()
    await sleep(100)
    expect(uncaught).toEqual([])
  }))
