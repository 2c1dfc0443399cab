import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CREDENTIALS, REGION } from '../harness/cluster/aws/aws.ts'
import { resolvePlan } from '../harness/drill/plan/resolve-plan.ts'
import { scenario } from '../harness/drill/scenario/scenario.ts'
import { openSession } from '../harness/drill/session/session.ts'
import { pickImages, resolveClusterImages } from '../harness/drill/suite/clusters.ts'
import { Clock } from '../harness/lib/time.ts'
import { startCluster } from '../harness/sandbox/docker/start.ts'
import { connectEngine } from '../harness/sandbox/engine/engine.ts'
import { removeRun } from '../harness/sandbox/engine/sweep.ts'
import { resolveRelease } from '../harness/sandbox/images/images.ts'
import { EventLog } from '../harness/verdict/record/event-log.ts'
import { useEngineProxy } from './support/engine-proxy.ts'
import { runShell } from './support/run-shell.ts'
import { TUNED_CLUSTER } from './support/tuned-raft.ts'

test('the snapshot that the backup procedure stores in S3 is restored and read', async () => {
  await useEngineProxy()
  const engine = await connectEngine()
  const run = `snapshot-source-${process.pid}`
  const folder = mkdtempSync(join(tmpdir(), 'snapshot-test-'))
  onTestFinished(async () => {
    await removeRun(engine.docker, run)
    rmSync(folder, { recursive: true })
  })
  const about = { name: '', product: 'vault', version: resolveRelease('vault'), seed: '' } as const
  const plan = resolvePlan(scenario('', { cluster: TUNED_CLUSTER, objectives: [] }), about)
  const images = pickImages(plan, await resolveClusterImages(engine, [plan], {}))
  const cluster = await startCluster(engine, { ...plan, run, images })
  onTestFinished(() => cluster.close())
  for (const name of ['a', 'b', 'c']) {
    await cluster
      .vault('balancer')
      .call('POST', `secret/data/${name}`, { body: { data: { name } } })
  }
  const session = openSession({
    plan,
    cluster,
    events: new EventLog(folder, new Clock(), () => {}),
    clients: undefined,
    delivered: [],
    stops: new AbortController().signal,
  })
  onTestFinished(() => session.close())
  await session.drill.runProcedure('backup')

  const token = join(folder, 'token')
  writeFileSync(token, cluster.data.rootToken.reveal(), { mode: 0o600 })
  const env = {
    AWS_ENDPOINT_URL: cluster.data.awsUrl,
    AWS_REGION: REGION,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const command = `vault-drill snapshot test s3://${cluster.names.bucket}/ --token-fd 3 3< token`
  const { status, printed } = await runShell(`unset AWS_PROFILE; ${command}`, folder, { env })
  expect(printed).toMatch(/^PASSED s3:.*\.snap/m)
  // a, b, c and two that the start of the cluster wrote
  expect(printed).toMatch(/✓ its secrets can be read: 5 of 5 values returned; in .*secret\/ \(4\)/)
  expect(printed).toMatch(/✓ its engines and auth methods work: .*vault-drill\/pki-example\//)
  expect(status).toBe(0)
})
