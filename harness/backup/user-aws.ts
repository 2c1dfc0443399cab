import { readFileSync } from 'node:fs'
import { prepareOutside } from '../lib/outside.ts'
import { seconds } from '../lib/time.ts'

/** Returns SDK settings that reach the user's AWS account in the same way as the AWS CLI. */
export function readAwsSettings() {
  // The AWS CLI reads these variables, but the SDK does not.
  const { AWS_DEFAULT_REGION, AWS_DEFAULT_PROFILE, AWS_CA_BUNDLE } = process.env
  if (AWS_DEFAULT_REGION) process.env.AWS_REGION ||= AWS_DEFAULT_REGION
  if (AWS_DEFAULT_PROFILE) process.env.AWS_PROFILE ||= AWS_DEFAULT_PROFILE
  const ca = AWS_CA_BUNDLE ? { ca: readFileSync(AWS_CA_BUNDLE) } : {}
  const proxyEnv = prepareOutside()
  const httpsAgent = { proxyEnv, ...ca }
  // An endpoint without TLS is often an emulator on this host.
  const httpAgent = {
    proxyEnv: { ...proxyEnv, NO_PROXY: `${proxyEnv.NO_PROXY},localhost,127.0.0.1` },
  }
  // Without timeouts, an unresponsive server would hang a scheduled job.
  const limits = { connectionTimeout: seconds(15), socketTimeout: seconds(60) }
  return { maxAttempts: 2, requestHandler: { httpAgent, httpsAgent, ...limits } }
}

/** Returns the hint for credentials that the AWS CLI finds, but the SDK does not. */
export const buildCredentialsHint = (command: string): string =>
  `If "aws ${command}" works, run this first: eval "$(aws configure export-credentials --format env)"`
