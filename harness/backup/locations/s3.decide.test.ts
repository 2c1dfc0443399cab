import { expect, test } from 'vitest'
import type { Protection } from '../record/listing.ts'
import { type Answer, readProtection } from './s3.decide.ts'

const VERSIONED = { output: { Status: 'Enabled' } } as const
const NO_LOCK = { code: 'ObjectLockConfigurationNotFoundError', status: 404 }

const locked = (DefaultRetention?: object): Answer<object> => ({
  output: {
    ObjectLockConfiguration: {
      ObjectLockEnabled: 'Enabled',
      Rule: DefaultRetention && { DefaultRetention },
    },
  },
})

test.each<[object, Protection['versioning']]>([
  [{ Status: 'Enabled' }, 'enabled'],
  [{ Status: 'Suspended' }, 'suspended'],
  [{}, 'disabled'],
  [{ Status: 'Other' }, 'unknown'],
])('with the response %j, versioning is %s', (output, versioning) => {
  expect(readProtection({ output }, NO_LOCK)).toEqual({ versioning, objectLock: 'disabled' })
})

test.each<[string, Answer<object>, Omit<Protection, 'versioning'>]>([
  ['no default retention', locked(), { objectLock: 'enabled' }],
  [
    'a retention in days',
    locked({ Mode: 'COMPLIANCE', Days: 30 }),
    { objectLock: 'enabled', defaultRetention: { mode: 'compliance', days: 30 } },
  ],
  [
    'a retention in years',
    locked({ Mode: 'GOVERNANCE', Years: 2 }),
    { objectLock: 'enabled', defaultRetention: { mode: 'governance', days: 730 } },
  ],
  ['an unknown mode', locked({ Mode: 'OTHER', Days: 30 }), { objectLock: 'unknown' }],
  ['no period', locked({ Mode: 'COMPLIANCE' }), { objectLock: 'unknown' }],
  ['an endless period', locked({ Mode: 'COMPLIANCE', Days: Infinity }), { objectLock: 'unknown' }],
  ['an empty response', { output: {} }, { objectLock: 'unknown' }],
])('Object Lock with %s is read', (_, answer, expected) => {
  expect(readProtection(VERSIONED, answer)).toEqual({ versioning: 'enabled', ...expected })
})

test.each<[string, number | undefined, string]>([
  ['AccessDenied', 403, 'denied'],
  ['NotImplemented', 501, 'unsupported'],
  ['NotImplemented', 400, 'unsupported'],
  ['MethodNotAllowed', 405, 'unsupported'],
  ['NoSuchBucket', 404, 'unknown'],
  ['InternalError', 500, 'unknown'],
  ['AbortError', undefined, 'unknown'],
])('%s (%s) makes only its own question %s', (code, status, state) => {
  const failure = { code, status }
  expect(readProtection(failure, locked())).toEqual({ versioning: state, objectLock: 'enabled' })
  expect(readProtection(VERSIONED, failure)).toEqual({ versioning: 'enabled', objectLock: state })
})
