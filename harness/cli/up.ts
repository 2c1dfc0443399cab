import { Command } from 'commander'
import { CREDENTIALS, REGION } from '../cluster/aws/aws.ts'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { prepareSandbox, type StartOptions, startSandbox } from '../drill/library/start.ts'
import { align } from '../lib/columns.ts'
import { withProgress } from '../lib/progress.ts'
import { getProcedureByRole } from '../runbook/procedure-table.ts'
import { SANDBOX } from '../sandbox/engine/sweep.ts'
import { print, printText } from './print.ts'
import { PROJECT } from './project-option.ts'
import { buildProductOption, ON } from './run-options.ts'
import { FOLDER, findSandbox, keepCluster } from './sandbox.ts'
import { createStopSignal } from './stop-signal.ts'

export const upCommand = (): Command =>
  new Command('up')
    .addOption(buildProductOption('default: server.product'))
    .option('--offline', 'pull nothing from a container registry')
    .option('--monitoring', 'add Prometheus and Alertmanager; built-in alerts fire 10 times sooner')
    .addOption(ON)
    .addOption(PROJECT)
    .action(up)

async function up(given: StartOptions): Promise<void> {
  const options = { ...given, signal: createStopSignal() }
  const present = await findSandbox()
  if (present !== undefined) {
    print('A sandbox is already up. For a new one: vault-drill down, then vault-drill up')
    return printAccess(present)
  }
  const prepared = await prepareSandbox(options, printText)
  const sandbox = await withProgress('Sandbox', async (progress) => {
    progress(() => 'starting the cluster')
    const started = await startSandbox(prepared, `up-${Date.now().toString(36)}`, () => FOLDER)
    keepCluster(started.cluster)
    const operator = await started.openOperator()
    progress(() => 'saving a snapshot')
    if (started.cluster.can.logins) await operator.run(getProcedureByRole('backup'))
    await operator.close()
    return started
  })
  printAccess(sandbox)
}

/** Prints the next commands and the environment for clients. The root token stays in its file. */
function printAccess({ cluster, env: { VAULT_ADDR, VAULT_CACERT } }: Sandbox): void {
  const { product, version, awsUrl } = cluster.data
  const { nodes, names } = cluster
  const environment = {
    VAULT_ADDR,
    ...(VAULT_CACERT !== undefined && { VAULT_CACERT }),
    AWS_ENDPOINT_URL: awsUrl,
    AWS_DEFAULT_REGION: cluster.names.region ?? REGION,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const tokenCommand = `jq -r .rootToken.secret '${SANDBOX}'`
  const [loss, tools] = cluster.can.logins
    ? [['host-destroyed standby', 'replace-node'], `vault, aws, ssh ${nodes[0]}`]
    : [['host-lost leader', 'host-lost'], 'vault, kubectl, helm']
  const namespace = cluster.can.workloads?.namespace
  const logs = namespace
    ? `kubectl -n ${namespace} logs ${nodes[0]}`
    : `ssh ${nodes[0]} journalctl -u ${names.unit}`
  const [fault, procedure] = nodes.length === 1 ? ['seal leader', 'start-nodes'] : loss
  print(
    `${product} ${version} is up: ${nodes.join(', ')}; snapshots are in s3://${names.bucket}`,
    '',
    ...align([
      ['Watch it', 'vault-drill watch --open  # in another terminal'],
      ['Inject a fault', `vault-drill inject ${fault}`],
      ['Repair it', `vault-drill runbook run ${procedure}`],
      ['Operator shell', `vault-drill shell  # ${tools}`],
      ['Check it', 'vault-drill status'],
      ['Read the logs', `vault-drill shell -- ${logs}`],
      ['Remove it', 'vault-drill down'],
    ]),
    '',
    'From this host:',
    ...Object.entries(environment).map(([name, value]) => `  export ${name}='${value}'`),
    `  export VAULT_TOKEN=$(${tokenCommand})`,
  )
}
