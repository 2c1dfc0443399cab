/** Finds the lasting changes in the requests of procedures to AWS. The inventory covers the others. */

import { KEY_SHARES_SECRET, type LoggedRequest } from '../../../cluster/aws/aws.ts'
import type { Change } from '../../../verdict/record/changes.ts'

/** The requests to AWS that change no setting. */
const SKIPPED_IN_AWS = [
  // The inventory compares objects, buckets, keys, aliases and the key shares.
  /^(\w+Objects?(?!Lock)\w*|\w*Upload\w*|(Create|Delete)Bucket|PutBucketVersioning)\b/,
  /^((Create|Replicate|Enable|Disable)Key|\w+KeyDeletion|\w+Alias)\b/,
  new RegExp(` ${KEY_SHARES_SECRET}$`),
  // These store nothing.
  /^(\w*Encrypt|Generate\w+|Sign|Assume\w+)\b/,
  // The clients and the postconditions see where DNS leads.
  /^ChangeResourceRecordSets\b/,
]

export function findLastingWrites(requests: readonly LoggedRequest[]): readonly Change[] {
  const names = requests
    .filter(({ isWrite, error }) => isWrite && !error)
    .map(({ name }) => name)
    .filter((name) => !SKIPPED_IN_AWS.some((pattern) => pattern.test(name)))
  return [...new Set(names)].map((name) => ({ verb: 'changes', part: 'settings', name }))
}
