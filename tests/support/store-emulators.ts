import { spawn } from 'node:child_process'
import { createHmac, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { CreateBucketCommand, PutObjectCommand } from '@aws-sdk/client-s3'
import {
  AWS_PORT,
  buildLocalStackEnvironment,
  CREDENTIALS,
  createS3Client,
  REGION,
} from '../../harness/cluster/aws/aws.ts'
import { runProgram } from '../../harness/lib/command.ts'
import { ensureHostProgram, TOOLS } from '../../harness/lib/packages/host-programs.ts'
import { getPinned } from '../../harness/lib/packages/recipe.ts'
import { minutes } from '../../harness/lib/time.ts'
import { until } from '../../harness/lib/until.ts'
import { createContainer } from '../../harness/sandbox/engine/containers.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { inspectOwnContainer, joinNetwork } from '../../harness/sandbox/engine/own-container.ts'
import { buildRunLabels } from '../../harness/sandbox/engine/sweep.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'

/** An emulator with the empty bucket or container `backups`. */
export type Store = {
  /** Of that bucket, without a trailing slash. */
  readonly url: string
  readonly endpoint: string
  /** The credentials, as a user would set them. */
  readonly env: Readonly<Record<string, string>>
  readonly upload: (file: string, name: string) => Promise<unknown>
}

const INSTALL = { withinMs: minutes(20) }

/** Starts LocalStack. `stack` stops it. */
export async function startS3(stack: AsyncDisposableStack): Promise<Store> {
  const engine = await connectEngine()
  const { localstack } = await resolveImages(engine, ['localstack'], {})
  const run = `store-${randomBytes(3).toString('hex')}`
  const container = stack.use(
    await createContainer(engine.docker, {
      name: `drill-${run}`,
      image: localstack,
      env: buildLocalStackEnvironment({}),
      labels: buildRunLabels(run),
      network: { name: 'bridge' },
      publish: (await inspectOwnContainer(engine.docker)) ? [] : [AWS_PORT],
    }),
  )
  await container.start()
  await joinNetwork(engine.docker, 'bridge')
  const { host, port } = await container.endpoint(AWS_PORT)
  const endpoint = `http://${host}:${port}`
  const s3 = stack.use(await createS3Client(endpoint))
  const Bucket = 'backups'
  await until('LocalStack starts', () => s3.send(new CreateBucketCommand({ Bucket })), WAIT)
  return {
    url: `s3://${Bucket}`,
    endpoint,
    env: {
      AWS_REGION: REGION,
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    },
    upload: async (file, Key) =>
      s3.send(new PutObjectCommand({ Bucket, Key, Body: await readFile(file) })),
  }
}

/** Starts fake-gcs-server, which the host's Go compiles once. `stack` stops it. */
export async function startGcs(stack: AsyncDisposableStack): Promise<Store> {
  const version = getPinned('FAKE_GCS_VERSION')
  const GOBIN = join(TOOLS, `fake-gcs-server-${version}`)
  const program = join(GOBIN, 'fake-gcs-server')
  if (!existsSync(program)) {
    const args = ['install', `github.com/fsouza/fake-gcs-server@v${version}`]
    await runProgram('go', args, { env: { GOBIN, CGO_ENABLED: '0' }, ...INSTALL })
  }
  const origin = await serve(stack, program, (port) => [
    ...['-scheme', 'http', '-host', '127.0.0.1', '-port', port, '-backend', 'memory'],
    ...['-external-url', `http://127.0.0.1:${port}`],
  ])
  const env = { RCLONE_GCS_ANONYMOUS: 'true' } // it has no accounts
  const upload = await createBucket(':gcs:backups', {
    ...env,
    RCLONE_GCS_ENDPOINT: `${origin}/storage/v1/`,
    RCLONE_GCS_PROJECT_NUMBER: '1',
  })
  return { url: 'gs://backups', endpoint: origin, env, upload }
}

/** Starts Azurite, which npm installs once. `stack` stops it. `sasToken` may read and list. */
export async function startAzure(
  stack: AsyncDisposableStack,
): Promise<Store & { readonly sasToken: string }> {
  const version = getPinned('AZURITE_VERSION')
  const folder = join(TOOLS, `azurite-${version}`)
  const program = join(folder, 'node_modules/.bin/azurite-blob')
  if (!existsSync(program)) {
    const args = ['install', '--prefix', folder, '--ignore-scripts', `azurite@${version}`]
    await runProgram('npm', args, INSTALL)
  }
  const key = randomBytes(64).toString('base64')
  const flags = ['--inMemoryPersistence', '--skipApiVersionCheck', '--disableTelemetry']
  const origin = await serve(
    stack,
    process.execPath,
    (port) => [program, '--blobPort', port, ...flags],
    {
      AZURITE_ACCOUNTS: `acme:${key}`,
    },
  )
  const endpoint = `${origin}/acme`
  const upload = await createBucket(':azureblob:backups', {
    RCLONE_AZUREBLOB_ACCOUNT: 'acme',
    RCLONE_AZUREBLOB_KEY: key,
    RCLONE_AZUREBLOB_ENDPOINT: endpoint,
  })
  const url = 'https://acme.blob.core.windows.net/backups'
  return { url, endpoint, env: { AZURE_STORAGE_KEY: key }, upload, sasToken: sasTokenOf(key) }
}

/** A service SAS. Its signature covers 16 fields, most of them empty here. */
function sasTokenOf(key: string): string {
  const [sp, se, sv, sr] = ['rl', '2099-01-01T00:00:00Z', '2020-12-06', 'c'] as const
  const fields = [sp, '', se, '/blob/acme/backups', '', '', '', sv, sr, ...Array(7).fill('')]
  const sig = createHmac('sha256', Buffer.from(key, 'base64')).update(fields.join('\n'))
  return String(new URLSearchParams({ sp, se, sv, sr, sig: sig.digest('base64') }))
}

const WAIT = { withinMs: minutes(2) }

/** Starts a program on a free port of loopback, and returns its URL. */
async function serve(
  stack: AsyncDisposableStack,
  program: string,
  argsFor: (port: string) => readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<string> {
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const { port } = probe.address() as AddressInfo
  await probe[Symbol.asyncDispose]()
  const child = spawn(program, argsFor(String(port)), {
    env: { ...process.env, ...env },
    stdio: 'ignore',
  })
  stack.defer(() => void child.kill('SIGKILL'))
  const origin = `http://127.0.0.1:${port}`
  await until(`${program} starts`, () => fetch(origin), WAIT)
  return origin
}

/** Returns the function that uploads to the new bucket. */
async function createBucket(root: string, env: Store['env']): Promise<Store['upload']> {
  const program = await ensureHostProgram('rclone')
  const rclone = (...args: readonly string[]) => runProgram(program, args, { env, ...WAIT })
  await rclone('mkdir', root)
  return (file, name) => rclone('copyto', file, `${root}/${name}`)
}
