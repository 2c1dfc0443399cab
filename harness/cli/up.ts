import { Command, Option } from 'commander'
import { CREDENTIALS, REGION } from '../cluster/aws/aws.ts'
import { resolveSiteNames } from '../cluster/cluster.ts'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { prepareSandbox, type StartOptions, startSandbox } from '../drill/library/start.ts'
import { align } from '../lib/columns.ts'
import { composeFolder } from '../lib/packages/recipe.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { SANDBOX } from '../sandbox/engine/sweep.ts'
import { COMPOSE_USAGE, writeCompose } from '../sandbox/targets.ts'
import type { ClusterOptions } from '../verdict/record/plan.ts'
import { print, printResultAsJson } from './print.ts'
import { buildProductOption, ON, PROJECT, VERSION } from './run-options.ts'
import { FOLDER, findSandbox, keepCluster } from './sandbox.ts'
import { createStopSignal } from './stop-signal.ts'

type UpOptions = StartOptions & { readonly json?: true; readonly compose?: true | string }

export const upCommand = (): Command =>
  new Command('up')
    .description('start a sandbox cluster, which stays until "down"')
    .addOption(buildProductOption('default: server.product'))
    .addOption(VERSION)
    .option('--offline', 'pull nothing from a container registry')
    .option('--monitoring', 'add Prometheus and Alertmanager; built-in alerts fire 10 times sooner')
    .option('--compose [folder]', 'start nothing, and write the stack for Docker Compose')
    .addOption(ON)
    .addOption(PROJECT)
    .addOption(new Option('--json', 'print the addresses as JSON').conflicts('compose'))
    .action(async (options: UpOptions) => {
      await (options.json ? printResultAsJson(() => up(options)) : up(options))
    })

/** @returns the output of `--json` */
async function up({ compose, ...given }: UpOptions) {
  const options = { ...given, signal: createStopSignal() }
  if (compose !== undefined) {
    const { engine, parts, cluster } = await prepareSandbox(options, print, checkCompose)
    const folder = compose === true ? composeFolder : compose
    const path = await writeCompose(engine, folder, parts, resolveSiteNames(cluster))
    print(`cd ${path}`, COMPOSE_USAGE)
    return undefined
  }
  const present = await findSandbox()
  if (present !== undefined) {
    print('A sandbox is already up. For a new one: ./drill down, then ./drill up')
    return printAccess(present)
  }
  const prepared = await prepareSandbox(options, print)
  const sandbox = await startSandbox(prepared, `up-${Date.now().toString(36)}`, () => FOLDER)
  keepCluster(sandbox.cluster)
  const operator = await sandbox.openOperator()
  if (sandbox.cluster.can.logins) {
    print('saving a snapshot')
    await operator.run('backup')
  }
  await operator.close()
  return printAccess(sandbox)
}

function checkCompose(cluster: ClusterOptions): void {
  const { target, seal = 'awskms' } = cluster
  if (target !== undefined) throw new WrongInput(`--compose does not work with --on ${target}`)
  if (cluster.synthetic) throw new WrongInput('"data" does not work with --compose')
  if (seal !== 'awskms') throw new WrongInput(`"seal: ${seal}" does not work with --compose`)
}

/** Prints the next commands and the environment for clients. The root token stays in its file. */
function printAccess({ cluster, env: { VAULT_ADDR, VAULT_CACERT } }: Sandbox) {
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
  const [fault, procedure] = nodes.length === 1 ? ['seal leader', 'start-nodes'] : loss
  print(
    `${product} ${version} is up: ${nodes.join(', ')}; snapshots are in s3://${names.bucket}`,
    '',
    ...align([
      ['Inject a fault', `./drill inject ${fault}`],
      ['Repair it', `./drill runbook run ${procedure}`],
      ['Operator shell', `./drill shell  # ${tools}`],
      ['Check it', './drill status'],
      ['Remove it', './drill down'],
    ]),
    '',
    'From this host:',
    ...Object.entries(environment).map(([name, value]) => `  export ${name}='${value}'`),
    `  export VAULT_TOKEN=$(${tokenCommand})`,
  )
  return { product, version, nodes, bucket: names.bucket, environment, tokenCommand }
}
