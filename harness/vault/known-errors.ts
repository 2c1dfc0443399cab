/** Phrases from the errors of Vault and OpenBao that explain a failed request. */
const KNOWN_ERRORS = [
  'Vault is sealed',
  'Vault is not initialized',
  'active cluster node not found',
  'check-and-set parameter',
  'context canceled',
  'context deadline exceeded',
  'internal error',
  'invalid token',
  'leadership lost',
  'namespace not found',
  'no handler for route',
  'node is not the leader',
  'permission denied',
  'rate limit quota exceeded',
  'required index state not present',
  'unsupported operation',
  'unsupported path',
]

/** Returns the known phrases in the text of an untrusted server. Any other text may hold a secret. */
export const findKnownErrors = (text: string): readonly string[] =>
  KNOWN_ERRORS.filter((phrase) => text.includes(phrase))
