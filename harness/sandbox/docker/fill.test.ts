import { expect, test } from 'vitest'
import { withLongTimeouts } from './fill.ts'

test('each listener gets each timeout once, also in place of its own', () => {
  const config = `default_max_request_duration = "20s"
listener "tcp" { address = "a:8200" }
listener "tcp" {
  max_request_duration = "30s"
  http_read_timeout    = 45
}`
  const long = ['http_read_timeout = "1h"', 'max_request_duration = "1h"']
  expect(withLongTimeouts(config).match(/\w+_(timeout|duration) .*/g)).toEqual([
    'default_max_request_duration = "20s"',
    ...long,
    ...long,
  ])
})
