import type {
  GetBucketVersioningOutput,
  GetObjectLockConfigurationOutput,
} from '@aws-sdk/client-s3'
import { type AwsError, readAwsError } from '../aws-error.ts'
import type { Protection } from '../record/listing.ts'

/** What S3 responded to one question about a bucket. */
export type Answer<Output> = { readonly output: Output } | Failure

/** `status` is the HTTP status, if there was a response. */
type Failure = { readonly code: string; readonly status?: number | undefined }

/** Reads a bucket's protection from the responses to the two questions. Each may fail alone. */
export const readProtection = (
  versioning: Answer<GetBucketVersioningOutput>,
  lock: Answer<GetObjectLockConfigurationOutput>,
): Protection => ({ versioning: readVersioning(versioning), ...readLock(lock) })

function readVersioning(answer: Answer<GetBucketVersioningOutput>): Protection['versioning'] {
  if ('code' in answer) return classifyFailure(answer)
  const { Status } = answer.output
  if (Status === 'Enabled') return 'enabled'
  if (Status === 'Suspended') return 'suspended'
  return Status ? 'unknown' : 'disabled' // a bucket that never had versioning has no status
}

function readLock(
  answer: Answer<GetObjectLockConfigurationOutput>,
): Omit<Protection, 'versioning'> {
  if ('code' in answer) {
    const isDisabled = answer.code === 'ObjectLockConfigurationNotFoundError'
    return { objectLock: isDisabled ? 'disabled' : classifyFailure(answer) }
  }
  const { ObjectLockEnabled, Rule } = answer.output.ObjectLockConfiguration ?? {}
  if (ObjectLockEnabled !== 'Enabled') return { objectLock: 'unknown' }
  if (Rule?.DefaultRetention === undefined) return { objectLock: 'enabled' }
  const { Mode, Days, Years = 0 } = Rule.DefaultRetention
  const days = Days || Years * 365
  // The SDK passes on any value, and one that the record's schema refuses would spoil the run.
  const isValid = (Mode === 'COMPLIANCE' || Mode === 'GOVERNANCE') && Number.isSafeInteger(days)
  if (!isValid || days <= 0) return { objectLock: 'unknown' }
  const mode = Mode === 'COMPLIANCE' ? 'compliance' : 'governance'
  return { objectLock: 'enabled', defaultRetention: { mode, days } }
}

function classifyFailure({ code, status }: Failure) {
  if (code === 'NotImplemented' || status === 501 || status === 405) return 'unsupported'
  return status === 403 ? 'denied' : 'unknown'
}

export const isThrottled = ({ name, $metadata }: AwsError): boolean =>
  /SlowDown|Throttl/.test(name) || [429, 503].includes($metadata?.httpStatusCode ?? 0)

/**
 * Describes an error by its code, and says what to do.
 * @param credentialsHint the advice for an error that other credentials may avoid
 */
export function describeS3Error(error: AwsError, credentialsHint: string): string {
  const { name, status, code, denial } = readAwsError(error)
  if (denial) return `${code}. ${denial}`
  if (isThrottled(error))
    return `${code}. The store limits the rate of requests, so try again later`
  if (name.startsWith('KMS.')) return `${code}. Check the KMS key that encrypts the object`
  if (name === 'NoSuchBucket') return `${code}. Check the name of the bucket`
  if (name === 'NoSuchKey' || status === 405) return `${code}. The object has been deleted`
  const isOfServer = name === 'EmptyResponse' || Number(status) >= 500
  return `${code}. ${isOfServer ? 'Try again later' : credentialsHint}`
}
