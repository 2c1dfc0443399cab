import { expect, test } from 'vitest'
import { resolveSystem } from '../../drill/plan/system.ts'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { buildBalancerConfig } from './balancer.ts'

const STATED = { interval: 5000, fall: 4, rise: 1, 'close-connections': false, standbys: false }

test.each([
  ["the project's", STATED, 'check inter 5000ms fall 4 rise 1'],
  ['its default', undefined, 'check inter 2000ms fall 3 rise 2'],
])('HAProxy gets %s health check', (_, check, line) => {
  const site = { ...DEFAULT_PROJECT.site, 'health-check': check }
  const { healthCheck } = resolveSystem({ ...DEFAULT_PROJECT, site }).cluster
  expect(buildBalancerConfig('ip', ['a', 'b', 'c'], DEFAULT_NAMES, healthCheck)).toContain(line)
})
