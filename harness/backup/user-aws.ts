import { readFileSync } from 'node:fs'
import { seconds } from '../lib/time.ts'

/** Client settings for the user's AWS account: what works for the `aws` command works here. */
export function settings() {
  // The command reads these, and the SDK does not.
  const { AWS_DEFAULT_REGION, AWS_DEFAULT_PROFILE, AWS_CA_BUNDLE } = process.env
  if (AWS_DEFAULT_REGION) process.env.AWS_REGION ||= AWS_DEFAULT_REGION
  if (AWS_DEFAULT_PROFILE) process.env.AWS_PROFILE ||= AWS_DEFAULT_PROFILE
  const ca = AWS_CA_BUNDLE ? { ca: readFileSync(AWS_CA_BUNDLE) } : {}
  const httpsAgent = { proxyEnv: process.env, ...ca }
  // A server that never responds must not stop a scheduled job for ever.
  const limits = { connectionTimeout: seconds(15), socketTimeout: seconds(60) }
  return { maxAttempts: 2, requestHandler: { httpsAgent, ...limits } }
}

/** The way out when the `aws` command has credentials that the SDK does not find. */
export const advice = (command: string): string =>
  `If "aws ${command}" works, run this first: eval "$(aws configure export-credentials --format env)"`
