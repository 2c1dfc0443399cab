import { AWS_PORT, CREDENTIALS, REGION } from './aws.ts'

/**
 * Simulates an EC2 instance role. Returns the environment variables for a server and for the AWS
 * CLI, and a file from which `runbook/bin/aws` restores the CLI's variables.
 * @param host the host name of LocalStack
 */
export function buildInstanceRole(host: string) {
  const url = `http://${host}:${AWS_PORT}`
  const server = {
    AWS_KMS_ENDPOINT: url,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const cli = { AWS_ENDPOINT_URL: url, AWS_DEFAULT_REGION: REGION, ...server }
  const content = Object.entries(cli)
    .map(([name, value]) => `export ${name}="\${${name}:-${value}}"\n`)
    .join('')
  return { server, cli, file: { path: '/opt/drill/role', content } }
}
