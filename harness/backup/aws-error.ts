/** An error of the AWS SDK. `code` is set if the network has failed. */
export type AwsError = Error & {
  readonly code?: string
  readonly $metadata?: { readonly httpStatusCode?: number }
}

/**
 * Returns the parts of an error that a record may hold. The service's message is not one of them,
 * because it may quote a request.
 * @returns `code`, such as `AccessDenied (HTTP 403)`, and the advice if a permission is lacking
 */
export function readAwsError(error: AwsError) {
  const status = error.$metadata?.httpStatusCode
  const name = [error.code, error.name].find((each) => /^[\w.]{1,60}$/.test(each ?? '')) ?? 'Error'
  const [action] = /\b(?:kms|s3):[A-Z][A-Za-z]{2,40}\b/.exec(error.message) ?? []
  // KMS denies a request with 400.
  const isDenied = action !== undefined && (status === 403 || name === 'AccessDeniedException')
  return {
    name,
    status,
    code: status === undefined ? name : `${name} (HTTP ${status})`,
    denial: isDenied ? `These credentials lack ${action}: see docs/reference/locations.md` : '',
  }
}
