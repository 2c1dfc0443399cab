import { AWS_PORT, CREDENTIALS, REGION } from './aws.ts'

/**
 * AWS access, as an instance role would give it: the environment of a server, that of the AWS CLI,
 * and the file from which `runbook/bin/aws` restores the latter.
 * @param host the name of LocalStack
 */
export function instanceRoleOf(host: string) {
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
