/** Runs the files of docs/scheduled as they are, and asks a real Prometheus for their alerts. */

import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { CREDENTIALS, createS3Client, REGION } from '../harness/cluster/aws/aws.ts'
import { inNewFolder } from '../harness/cluster/snapshot/unpack.ts'
import { startCluster } from '../harness/index.ts'
import { minutes } from '../harness/lib/time.ts'
import type { Container } from '../harness/sandbox/engine/containers.ts'
import { connectEngine } from '../harness/sandbox/engine/engine.ts'
import { resolveImages, resolveRelease } from '../harness/sandbox/images/images.ts'
import { loadKmsPlugin } from '../harness/sandbox/images/programs.ts'
import { REPOSITORIES } from '../harness/sandbox/kubernetes/local/pod-images.ts'
import type { SandboxStack } from '../harness/sandbox/stack.ts'
import type { Product } from '../harness/spec/product.ts'
import { CHECKOUT } from './support/checkout.ts'
import { runShell, shell } from './support/run-shell.ts'
import { TestHosts } from './support/test-hosts.ts'
import { buildNodeImage, buildTestImage } from './support/test-images.ts'

const IMAGE = 'registry.example.com/vault-drill:1'
const SCHEDULED = join(CHECKOUT, 'docs/scheduled')
const SHIPPED = readdirSync(SCHEDULED).map((name) => ({
  path: `/${name}`,
  content: readFileSync(join(SCHEDULED, name)),
}))
const SIGNER = 'backup-test@example.com'
const PROMETHEUS = `global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [/alerts.yml]
scrape_configs: [{ job_name: push, honor_labels: true, static_configs: [{ targets: ['localhost:9091'] }] }]`

/** Makes the timer catch up on a missed day. `curl` takes the place of node_exporter. */
const RUN_TIMER = `systemctl stop vault-drill.timer; systemctl reset-failed
  . /etc/vault-drill/env
  chgrp vault-drill /etc/vault-drill/signing-key; chmod 440 /etc/vault-drill/signing-key
  rm -f /var/lib/vault-drill/vault-drill.yaml
  [ -z "$SIGNER" ] || install -D -m 644 -t /var/lib/vault-drill /etc/vault-drill/vault-drill.yaml
  metrics=/var/lib/vault-drill/snapshot-test.prom; rm -f $metrics
  mkdir -p /var/lib/systemd/timers; touch -d '2 days ago' /var/lib/systemd/timers/stamp-vault-drill.timer
  journalctl -n 1 --cursor-file /cursor > /dev/null; systemctl start vault-drill.timer
  until [ -e $metrics ] || systemctl is-failed -q vault-drill; do sleep 1; done
  while systemctl is-active vault-drill | grep -q activating; do sleep 1; done
  curl -fsS -X PUT --data-binary @$metrics $PUSHGATEWAY/metrics/job/node/cluster/$CLUSTER
  journalctl --sync; journalctl -u vault-drill -o cat --cursor-file /cursor`

const RUN_JOB = `kubectl delete job,secret,configmap vault-drill --ignore-not-found
  cd /etc/vault-drill; kubectl create secret generic vault-drill --from-file keys,signing-key,vault-drill.yaml
  kubectl create configmap vault-drill --from-env-file /etc/vault-drill/env
  kubectl create job vault-drill --from cronjob/vault-drill
  kubectl wait job/vault-drill --for 'jsonpath={.status.conditions[0].type}' --timeout 2m || kubectl describe pods -l job-name
  kubectl logs job/vault-drill --all-containers`

/** Scripts that print the job's records as a tar file. */
const READ_RECORDS = {
  timer: 'tar -C /var/lib/vault-drill -c --exclude latest reports',
  CronJob: `{ kubectl apply -f /records.yaml && kubectl wait -f /records.yaml --for condition=Ready; } > /dev/null
    kubectl exec vault-drill-records -- tar -C /work -c --exclude latest reports
    kubectl delete -f /records.yaml > /dev/null`,
}

const engine = await connectEngine()
const { monitoring: image } = await resolveImages(engine, ['monitoring'])

test('the rules notice a killed test, and a cluster that stops reporting beside another', () =>
  shell(
    `docker run --rm --network none -v "$PWD:/checkout:ro" --entrypoint promtool ${image.reference} \\
      test rules /checkout/tests/scheduled-alerts.yml`,
    CHECKOUT,
  ))

describe.for(['vault', 'openbao'] as const)('on %s', (product) => {
  const resources = new AsyncDisposableStack()
  const backups = new Map<string, { snapshot: Buffer; keys: string; option: string }>()
  const team = resources.use(mkdtempDisposableSync(join(tmpdir(), 'drill-team-'))).path
  let stack: SandboxStack
  let host: Container
  let monitoring: Container

  beforeAll(async () => {
    const tool = await buildToolImage(product)
    await shell(
      `ssh-keygen -q -t ed25519 -N '' -f signing-key
      echo "${SIGNER} $(cat signing-key.pub)" >> allowed_signers`,
      team,
    )
    const hosts = resources.use(await TestHosts.start(product))
    await hosts.ada('vault kv put apps/a b=c; vault operator raft snapshot save ~/a.snap')
    backups.set('shares', {
      snapshot: await hosts.host('desk').read('/home/ada/a.snap'),
      keys: await hosts.ada('cat ~/keys.json'),
      option: '--shares-fd',
    })
    const sandbox = resources.use(await startCluster({ on: 'kubernetes', product }))
    stack = sandbox.cluster as SandboxStack
    const keys = sandbox.env.VAULT_TOKEN
    const { body: snapshot } = await stack.vault('balancer').http.send({
      ...{ method: 'GET', path: '/v1/sys/storage/raft/snapshot', withinMs: minutes(1) },
      headers: { 'X-Vault-Token': keys },
    })
    backups.set('kms', { snapshot, keys, option: '--token-fd' })
    monitoring = await stack.launch('alerts', {
      image,
      entrypoint: ['sh', '-c', 'prometheus-pushgateway & prometheus --config.file=/config.yml'],
      files: [...SHIPPED, { path: '/config.yml', content: PROMETHEUS }],
    })

    host = hosts.host('kv-c')
    const ctr = `docker exec -i ${stack.container('worker-1').name} ctr -n k8s.io images`
    await shell(
      `docker network connect ${stack.data.network} ${host.name}
      docker run --rm --entrypoint tar ${tool} -C / -c usr/local | docker cp - ${host.name}:/
      docker save ${tool} | ${ctr} import -
      ${ctr} tag docker.io/${tool} ${IMAGE}`,
      CHECKOUT,
    )
    for (const each of [host, stack.container('control')]) await each.put(SHIPPED)
    // HashiCorp's package gives the binary this capability.
    await host.script(`set -e; setcap cap_ipc_lock=+ep /usr/bin/vault; useradd --system vault-drill
      cp /vault-drill.* /etc/systemd/system/; systemctl daemon-reload`)
    const server = `${REPOSITORIES[product]}:${resolveRelease(product)}`
    const apply = `kubectl cordon worker-2 worker-3
      sed 's|hashicorp/vault:[0-9.]*|${server}|' /cronjob.yaml | kubectl apply -f -`
    await stack.container('control').script(apply, minutes(1))
  })
  afterAll(() => resources.disposeAsync())

  describe.for([
    ['timer', 'shares'],
    ['timer', 'kms'],
    ['CronJob', 'shares'],
    ['CronJob', 'kms'],
  ] as const)('the %s with %s', ([scheduler, seal]) => {
    const name = `${scheduler}-${seal}`
    const getPlace = () => (scheduler === 'timer' ? host : stack.container('control'))
    // The other seal shows that the job needs no signer.
    const isSigned = seal === 'shares'
    let files = 0

    /** Uploads a backup, has the scheduler test it, and returns the log. */
    async function testBackup({ isDamaged = false, hasKeys = true } = {}) {
      const { snapshot, keys, option } = backups.get(seal) ?? expect.fail()
      const { network, awsUrl } = stack.data
      const Body = isDamaged ? snapshot.subarray(0, -500) : snapshot
      const object = { Bucket: stack.names.bucket, Key: `${name}/vault-${++files}.snap`, Body }
      await (await createS3Client(awsUrl)).putObject(object)
      const env = {
        LOCATION: `s3://${object.Bucket}/${name}/`,
        KEYS: option,
        CLUSTER: name,
        ...(isSigned && { SIGNER }),
        PUSHGATEWAY: `http://${await monitoring.readIp(network)}:9091`,
        AWS_ENDPOINT_URL: `http://${await stack.container('aws').readIp(network)}:4566`,
        AWS_REGION: REGION,
        AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
        AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
      }
      const lines = Object.entries(env).map((pair) => `${pair.join('=')}\n`)
      const project = `server: { product: ${product} }
objectives: { rto: 30min, rpo: 1h }
backups: { location: "${env.LOCATION}", every: 20min }`
      writeFileSync(join(team, 'vault-drill.yaml'), project)
      const place = getPlace()
      await place.put([
        { path: '/etc/vault-drill/signing-key', content: readFileSync(join(team, 'signing-key')) },
        { path: '/etc/vault-drill/vault-drill.yaml', content: project },
        { path: '/etc/vault-drill/env', content: lines.join('') },
        { path: '/etc/vault-drill/keys', content: hasKeys ? keys : '', mode: 0o600 },
      ])
      const script = scheduler === 'timer' ? RUN_TIMER : RUN_JOB
      return (await place.exec(['sh', '-c', script], { withinMs: minutes(3) })).output
    }

    /** Copies the job's records into the team's project, and returns the table of its audit report. */
    async function readAudit() {
      const options = { withinMs: minutes(1), encoding: 'latin1' } as const
      const { output } = await getPlace().exec(['sh', '-c', READ_RECORDS[scheduler]], options)
      writeFileSync(join(team, 'records.tar'), output, 'latin1')
      const report = `rm -rf reports; tar -xf records.tar
        vault-drill evidence report --signers allowed_signers`
      return (await runShell(report, team)).printed
    }

    const query = (text: string) =>
      monitoring.script(`promtool query instant http://localhost:9090 '${text}'`)
    const readAlerts = () => query(`ALERTS{cluster="${name}",alertstate="firing"}`)
    const patient = { timeout: minutes(1), interval: 1000 }

    test('passes a good backup', async () => {
      expect(await testBackup()).toMatch(/^PASSED.*✓ its secrets can be read/ms)
      // The rules have seen a result that is three intervals old.
      const passed = `vault_drill_result{cluster="${name}",result="passed"} offset 3s == 1`
      await expect.poll(() => query(passed), patient).toContain('passed')
      expect(await readAlerts()).not.toContain('ALERTS')
    })

    // A skipped test would make the whole file count as not run.
    if (isSigned) {
      test('signs its record, which the audit report counts', async () => {
        expect(await readAudit()).toContain('✓ Restore of the real backup: met')
      })
    }

    // Only with auto-unseal can a test pass without keys.
    const hasKeys = seal === 'shares'
    test(`keeps the baseline${hasKeys ? '' : ', and fires an alert if it reads no secret'}`, async () => {
      const log = await testBackup({ hasKeys })
      expect(log).toMatch(/^PASSED.*compared with the test \d{8}T\d{6}Z-snapshot-test/ms)
      if (!hasKeys) await expect.poll(readAlerts, patient).toContain('VaultSnapshotSecretsNotRead')
    })

    test('fires the alert for a damaged backup', async () => {
      expect(await testBackup({ isDamaged: true })).toMatch(/^FAILED/m)
      await expect.poll(readAlerts, patient).toMatch(/VaultSnapshotTestFailed.*result="failed"/)
    })

    if (isSigned) {
      test('signs that failure too', async () => {
        const audit = await readAudit()
        expect(audit).toMatch(/✗ Restore of the real backup.*2 of 3 attempts passed/)
        expect(audit).toContain('✓ Records are intact')
      })
    }
  })
})

let packed: Promise<string> | undefined

/** Builds the image of docs/guides/container.md, and adds OpenBao's KMS plugin as the docs say. */
async function buildToolImage(product: Product): Promise<string> {
  packed ??= inNewFolder(async (folder) => {
    await shell('cp "$PACKED" "$CHECKOUT/compose/vault-drill/Dockerfile" .', folder)
    return buildTestImage('tool:vault', folder, { NODE: await buildNodeImage() })
  })
  const plugin = await loadKmsPlugin(product, resolveRelease(product))
  if (plugin === undefined) return packed
  const name = basename(plugin.path)
  const dockerfile = `FROM ${await packed}\nCOPY ${name} /usr/local/bin/\n`
  return inNewFolder((folder) => {
    writeFileSync(join(folder, name), plugin.content, { mode: 0o755 })
    writeFileSync(join(folder, 'Dockerfile'), dockerfile)
    return buildTestImage(`tool:${product}`, folder)
  })
}
