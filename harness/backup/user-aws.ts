import { readFileSync } from 'node:fs'

/** Client settings for the user's AWS account: what works for the `aws` command works here. */
export function settings() {
  // The command reads these, and the SDK does not.
  const { AWS_DEFAULT_REGION, AWS_DEFAULT_PROFILE, AWS_CA_BUNDLE } = process.env
  if (AWS_DEFAULT_REGION) process.env.AWS_REGION ||= AWS_DEFAULT_REGION
  if (AWS_DEFAULT_PROFILE) process.env.AWS_PROFILE ||= AWS_DEFAULT_PROFILE
  const ca = AWS_CA_BUNDLE ? { ca: readFileSync(AWS_CA_BUNDLE) } : {}
  return { maxAttempts: 2, requestHandler: { httpsAgent: { proxyEnv: process.env, ...ca } } }
}

/** The way out when the `aws` command has credentials that the SDK does not find. */
export const advice = (command: string): string =>
  `If "aws ${command}" works, run this first: eval "$(aws configure export-credentials --format env)"`
