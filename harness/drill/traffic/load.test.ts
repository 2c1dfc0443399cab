import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { convert, readVersion } from './load.ts'

const started = Date.parse('2026-01-18T02:00:00Z')
/** What k6 writes of a request, or of requests that it could not send. */
const point = (metric: string, value: number, endMs: number, sentMs?: number) => {
  const metadata = sentMs === undefined ? '' : `sent=${started + sentMs}`
  return [metric, started + endMs, value, value > 0, 'operation=read', metadata].join()
}
const toCsv = (...points: readonly string[]) =>
  Buffer.from(
    [
      'metric_name,timestamp,metric_value,expected_response,extra_tags,metadata',
      ...points,
      '',
    ].join('\n'),
  )

test('k6 samples are converted to the clock of the run, which is slower than the wall clock', async () => {
  const points = [
    point('http_req_duration', 4, 5010, 5000),
    point('http_req_duration', 0, 10_000, 8000),
    point('dropped_iterations', 3, 10_000),
    point('iterations', 1, 10_000),
  ]
  const samples = toCsv(...points)
  const begun = { at: 2000, utc: started }
  const lines = await Array.fromAsync(
    convert(Readable.from([samples.subarray(0, 50), samples.subarray(50)]), begun, {
      at: 11_900,
      utc: started + 10_000,
    }),
  )
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { at: 6950, ms: 4, operation: 'read', ok: true },
    { at: 9920, ms: 2000, operation: 'read', ok: false },
    { at: 11_900, dropped: 3 },
  ])
})

test('k6 samples that break off are an error, and no shorter load', async () => {
  const samples = toCsv(point('http_req_duration', 4, 5010, 5000))
  const lines = convert(
    Readable.from([samples.subarray(0, -4)]),
    { at: 0, utc: 0 },
    { at: 1, utc: 1 },
  )
  await expect(Array.fromAsync(lines)).rejects.toThrow('is truncated')
})

test.for([
  ['k6 v1.2.3 (go1.25.0, linux/amd64)\ntime="02:00:00" msg="the load begins"', '1.2.3'],
  ['k6 v2.3.0-rc1 (commit/devel, go1.26.6, linux/arm64)', '2.3.0-rc1'],
] as const)('the log %j has the version %s', ([log, version]) => {
  expect(readVersion(log)).toBe(version)
})

test('a version in an error message is not the version of k6', () => {
  expect(() => readVersion('error: needs k6 v1.0.0')).toThrow('k6 did not print its version')
})
