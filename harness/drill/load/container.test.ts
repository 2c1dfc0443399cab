import { expect, test } from 'vitest'
import { readVersion } from './container.ts'

test.for([
  ['k6 v1.2.3 (go1.25.0, linux/amd64)\ntime="02:00:00" msg="the load begins"', '1.2.3'],
  ['k6 v2.3.0-rc1 (commit/devel, go1.26.6, linux/arm64)', '2.3.0-rc1'],
] as const)('the log %j has the version %s', ([log, version]) => {
  expect(readVersion(log)).toBe(version)
})

test('a version in an error message is not the version of k6', () => {
  expect(() => readVersion('error: needs k6 v1.0.0')).toThrow('k6 did not print its version')
})
