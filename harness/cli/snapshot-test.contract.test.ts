import { spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { PutObjectCommand } from '@aws-sdk/client-s3'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { TUNED_CLUSTER } from '../../tests/support/tuned-raft.ts'
import { CREDENTIALS, createS3Client, REGION } from '../cluster/aws/aws.ts'
import { pickImages, resolveClusterImages } from '../drill/suite/clusters.ts'
import { Secret } from '../lib/secret.ts'
import { NotYet, until } from '../lib/until.ts'
import type { DockerCluster } from '../sandbox/docker/docker-cluster.ts'
import { startCluster } from '../sandbox/docker/start.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { KEPT_BY, RUN, removeRun, SANDBOX } from '../sandbox/engine/sweep.ts'
import { findLocalImage, resolveRelease } from '../sandbox/images/images.ts'
import type { Product } from '../spec/product.ts'

const engine = await connectEngine()
const folder = mkdtempSync(join(tmpdir(), 'snapshot-test-'))
afterAll(() => rmSync(folder, { recursive: true }))

const SHARES = ['--shares-fd', '3']

/** Ends a command together with all that it has started, as when its container is killed. */
const AS_CONTAINER = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child']

/** Starts `vault-drill snapshot test`. `keys` come through file descriptor 3. */
function start(
  cluster: DockerCluster,
  backup: string,
  options: readonly string[] = [],
  keys: readonly Secret[] = [],
  inside: readonly string[] = [],
) {
  const cli = join(import.meta.dirname, '../cli.ts')
  const command = [...inside, process.execPath, cli, 'snapshot', 'test', backup, '--offline']
  // The records of another cluster would be its baseline.
  const out = join(folder, cluster.data.run)
  const [program = '', ...args] = [...command, '--out', out, ...options]
  const child = spawn(program, args, {
    env: {
      ...process.env,
      AWS_ENDPOINT_URL: cluster.data.awsUrl,
      AWS_REGION: '',
      AWS_DEFAULT_REGION: REGION,
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    },
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  })
  onTestFinished(() => void child.kill())
  const input = child.stdio[3] as NodeJS.WritableStream
  input.end(keys.map((key) => key.reveal()).join('\n'))
  return child
}

async function testSnapshot(...how: Parameters<typeof start>) {
  const child = start(...how)
  const ended = new Promise((resolve) => child.once('close', resolve))
  return { said: await text(child.stdout as Readable), exitCode: await ended }
}

/** Another checkout on this host may be testing a snapshot too. */
const filters = JSON.stringify({ label: [`${KEPT_BY}=${SANDBOX}`] })

/** Names of the containers and volumes of snapshot tests. */
async function resources(): Promise<readonly string[]> {
  const containers = await engine.docker.listContainers({ all: true, filters })
  const { Volumes } = await engine.docker.listVolumes({ filters })
  const names = containers.flatMap(({ Names }) => Names.map((name) => name.slice(1)))
  const all = [...names, ...Volumes.map(({ Name }) => Name)]
  return all.filter((name) => name.startsWith('drill-snapshot-test-'))
}

/** Returns when no server runs and the memory with its data is free. Removes what has ended. */
async function untilNoDataIsLeft() {
  const probe = async () => {
    const running = (await engine.docker.listContainers({ filters })).flatMap(({ Names }) => Names)
    const inUse = `${running} ${readFileSync('/proc/mounts')}`
    const left = (await resources()).filter((name) => inUse.includes(name))
    if (left.length > 0) throw new NotYet(left.join(', '))
  }
  await until('no data is left', probe, { withinMs: 30_000 })
  const runs = (await resources()).map((name) => /snapshot-test-\w+/.exec(name)?.[0] ?? '')
  for (const run of new Set(runs)) await removeRun(engine.docker, run)
}

/** Writes a procedure of two steps, and returns its path. */
function checksThatExpect(expected: string): string {
  const path = join(folder, `expect-${expected}.md`)
  const procedure = `# Check a backup

## Before you start

\`\`\`sh
umask 077
\`\`\`

## Procedure

1. Reach nothing outside, and write to memory

   \`\`\`sh
   timeout 3 bash -c 'echo > /dev/tcp/192.0.2.1/443'
   stat -f -c %T ~/runbook /tmp
   \`\`\`

   Expected: \`Connection refused\`, two \`tmpfs\`, exit status 1.

2. Read a known secret

   \`\`\`sh
   vault kv get -field=name secret/a
   \`\`\`

   Expected: \`${expected}\`.
`
  writeFileSync(path, procedure)
  return path
}

for (const product of ['openbao', 'vault'] as const satisfies readonly Product[]) {
  describe.each(['awskms', 'shamir'] as const)(`${product} under %s`, (seal) => {
    const run = `snapshot-source-${product}-${seal}`
    const backup = join(folder, `${run}.snap`)
    // a, b, c, two that the start of the cluster wrote, and three in OpenBao's namespace
    const stored = product === 'openbao' ? 8 : 5
    let cluster: DockerCluster

    beforeAll(async () => {
      const release = { product, version: resolveRelease(product) }
      const plans = [{ ...release, cluster: {} }]
      const all = await resolveClusterImages(engine, plans, { offline: true })
      const images = pickImages(release, all)
      cluster = await startCluster(engine, {
        ...release,
        run,
        cluster: { ...TUNED_CLUSTER, seal },
        images,
      })
      const api = cluster.vault(await cluster.waitForLeader())
      for (const name of ['a', 'b', 'c']) {
        await api.call('POST', `secret/data/${name}`, { body: { data: { name } } })
      }
      const { body } = await api.http.send({
        method: 'GET',
        path: '/v1/sys/storage/raft/snapshot',
        headers: { 'X-Vault-Token': cluster.data.rootToken.reveal() },
        withinMs: 30_000,
      })
      writeFileSync(backup, body)
    })
    afterAll(async () => {
      cluster?.close()
      await removeRun(engine.docker, run)
    })

    test('a snapshot is restored, and its secrets are counted', async () => {
      const { said, exitCode } = await testSnapshot(cluster, backup, SHARES, cluster.data.keys)
      expect(said).toMatch(/^ {2}✓ Snapshot age +\d/m)
      expect(said).toMatch(/✓ the server can reach .*: a test connection was refused$/m)
      expect(said).toContain(`✓ its secrets can be read: ${stored} of ${stored} values returned`)
      expect(said).toContain('secret/ (4)')
      expect(exitCode).toBe(0)
    })

    if (seal === 'shamir') {
      test('the image is shown before a key is read', async () => {
        const args = [
          'snapshot',
          'test',
          backup,
          '--shares-fd',
          '99999',
          '--out',
          join(folder, run),
        ]
        const { stdout, stderr, status } = await callDrill(args)
        expect(stderr).toContain((await findLocalImage(engine, product))?.id)
        expect(stdout).toContain('file descriptor 99999 cannot be read')
        expect(status).toBe(2)
      })

      test('its cluster publishes ports only on loopback', async () => {
        const containers = await engine.docker.listContainers({
          filters: { label: [`${RUN}=${run}`] },
        })
        const addresses = containers.flatMap(({ Ports }) => Ports).flatMap(({ IP }) => IP ?? [])
        expect([...new Set(addresses)]).toEqual(['127.0.0.1'])
      })
    }

    test('another release starts on the same data', async () => {
      const { version } = cluster.data
      const options = [...SHARES, '--upgrade-to', version]
      const { said, exitCode } = await testSnapshot(cluster, backup, options, cluster.data.keys)
      expect(said).toContain(`${version} becomes leader with this data: a leader`)
      expect(said).toContain(`${version} has all that the snapshot uses: nothing is missing`)
      expect(said).not.toContain('✗')
      expect(exitCode).toBe(0)
    })

    if (seal === 'shamir') {
      test('other keys do not unseal it', async () => {
        const [first, ...others] = cluster.data.keys.map((key) => key.reveal())
        const changed = `${first?.startsWith('A') ? 'B' : 'A'}${first?.slice(1)}`
        const wrong = [changed, ...others].map((key) => new Secret(key))
        const { said, exitCode } = await testSnapshot(cluster, backup, SHARES, wrong)
        expect(said).toMatch(/^ {2}Not tested, because these keys do not unseal the snapshot/m)
        expect(exitCode).toBe(2)
      })
    }

    if (product === 'vault' && seal === 'shamir') {
      test("a user's procedure runs, the keys do not leak, and no data is left when it is killed", async () => {
        const { keys } = cluster.data
        const procedure = checksThatExpect('a')
        const options = [...SHARES, '--procedure', procedure]
        const good = await testSnapshot(cluster, backup, options, keys)
        expect(good.said).toMatch(/^PASSED /m)
        expect(good.exitCode).toBe(0)

        const wrong = [...SHARES, '--procedure', checksThatExpect('b')]
        const bad = await testSnapshot(cluster, backup, wrong, keys)
        expect(bad.said).toMatch(/^FAILED .*\n.*stopped at line \d+: the result is not/m)
        expect(bad.said).toContain('"Read a known secret": expected `b`')
        expect(bad.said).not.toContain('undefined')
        expect(bad.exitCode).toBe(1)

        const child = start(cluster, backup, options, keys, AS_CONTAINER)
        const probe = async () => {
          if (!(await resources()).some((name) => name.endsWith('-shell'))) throw new NotYet('none')
        }
        await until('the shell is there', probe, { withinMs: 120_000 })
        const known = await Promise.all(
          (await resources())
            .filter((name) => /-(netns|server|shell)$/.test(name))
            .map((name) => engine.docker.getContainer(name).inspect()),
        )
        const written = readdirSync(folder, { recursive: true, encoding: 'utf8' })
          .filter((file) => /\.(json|jsonl|md|html|xml)$/.test(file))
          .map((file) => readFileSync(join(folder, file), 'utf8'))
        for (const key of keys) expect(JSON.stringify([known, written])).not.toContain(key.reveal())
        child.kill('SIGKILL')
        await untilNoDataIsLeft()
      })
    }

    if (seal === 'awskms') {
      test('the newest of a bucket is taken', async () => {
        const s3 = await createS3Client(cluster.data.awsUrl)
        const put = (Key: string, Body: string) =>
          s3.send(new PutObjectCommand({ Bucket: cluster.names.bucket, Key, Body }))
        await put('nightly/2.snap', 'older')
        await new Promise((resolve) => setTimeout(resolve, 1100)) // S3 counts seconds
        await put('nightly/1.snap', '{"errors":["permission denied"]}')
        const { said, exitCode } = await testSnapshot(
          cluster,
          `s3://${cluster.names.bucket}/nightly/`,
        )
        expect(said).toMatch(
          /nightly\/1.snap.*\n {2}The backup cannot be restored\.\n {2}It is .* token was refused/,
        )
        expect(exitCode).toBe(1)
      })

      test('a job that writes to S3 is tested', async () => {
        const s3 = await createS3Client(cluster.data.awsUrl)
        const put = (Key: string, Body: Buffer | string) =>
          s3.send(new PutObjectCommand({ Bucket: cluster.names.bucket, Key, Body }))
        await put('cronjob/vaultsnapshot-2026-12-23-02-00-00.snap', readFileSync(backup))
        await new Promise((resolve) => setTimeout(resolve, 1100)) // S3 counts seconds
        await put('cronjob/last-run.json', '{"status":"ok"}')
        const { said, exitCode } = await testSnapshot(
          cluster,
          `s3://${cluster.names.bucket}/cronjob/`,
        )
        expect(said).toMatch(/^INCONCLUSIVE s3:.*vaultsnapshot-2026-12-23-02-00-00\.snap/m)
        expect(said).toContain('the test had no token to read its data')
        expect(exitCode).toBe(2)
      })

      test("a user's image is used, and no data is left after a kill", async () => {
        const image = engine.docker.getImage(cluster.data.images.server.reference)
        await image.tag({ repo: 'our-servers', tag: '1' })
        onTestFinished(() => void engine.docker.getImage('our-servers:1').remove())
        const child = start(cluster, backup, ['--image', 'our-servers:1'])
        const server = async () => {
          const containers = await engine.docker.listContainers({ filters })
          const found = containers.find(({ Names }) =>
            /snapshot-test-.*-server$/.test(Names[0] ?? ''),
          )
          if (found === undefined) throw new NotYet('none')
          return found.ImageID
        }
        const used = await until('the isolated server is there', server, { withinMs: 120_000 })
        expect(used).toBe((await image.inspect()).Id)
        child.kill('SIGKILL')
        await untilNoDataIsLeft()
      })
    }
  })
}
