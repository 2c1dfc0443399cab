import { Command, Option } from 'commander'
import { CREDENTIALS, REGION } from '../aws/aws.ts'
import { type Cluster, namesOf } from '../cluster/cluster.ts'
import { connectEngine, type Engine, EngineMissing } from '../docker/engine.ts'
import { releaseOf } from '../images/images.ts'
import { composeFolder } from '../images/recipe.ts'
import { describeUserInputs } from '../judge/user-inputs.ts'
import { Clock } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject, seededSecretsOf, siteNamesOf } from '../project/project.ts'
import type { ClusterOptions, Product } from '../record/plan.ts'
import { EventLog } from '../record/record.ts'
import { describeReplacements } from '../report/replacements.ts'
import { nodeCountOf } from '../run/cluster-size.ts'
import { chooseProduct, imagesOf, resolveClusterImages } from '../run/clusters.ts'
import { replacementsOf } from '../run/replacements.ts'
import { sealOptionsOf, withSealOf } from '../run/seal.ts'
import { readUserInputs, type Setup, setupOf } from '../run/user-inputs.ts'
import { openOperator } from '../runbook/operator.ts'
import {
  COMPOSE_USAGE,
  startAnyCluster,
  TARGETS,
  targetNamed,
  writeCompose,
} from '../targets/index.ts'
import { multiplierOf } from '../vault/user-config.ts'
import { align, print, printResultAsJson } from './print.ts'
import { ON, PROJECT, VERSION } from './run-options.ts'
import { CA, FOLDER, findCluster, keepCluster, SAVED } from './sandbox.ts'
import { stopSignal } from './stop-signal.ts'

type UpOptions = {
  product?: Product
  project?: string
  vaultVersion?: string
  offline?: boolean
  json?: true
  monitoring?: true
  compose?: true | string
  on?: string
}

export const upCommand = (): Command =>
  new Command('up')
    .description('start a sandbox cluster, which stays until "down"')
    .addOption(
      new Option('--product <product>', 'default: server.product').choices(['openbao', 'vault']),
    )
    .addOption(VERSION)
    .option('--offline', 'pull nothing from a container registry')
    .option(
      '--monitoring',
      'with Prometheus and Alertmanager; built-in alerts fire ten times sooner',
    )
    .option('--compose [folder]', 'start nothing, and write the stack for Docker Compose')
    .addOption(ON)
    .addOption(PROJECT)
    .addOption(new Option('--json', 'print the addresses as JSON').conflicts('compose'))
    .action(async (options: UpOptions) => {
      await (options.json ? printResultAsJson(() => up(options)) : up(options))
    })

/** @returns the output of `--json` */
async function up(options: UpOptions) {
  const written = loadProject(options.project)
  const setup = setupOf(written, options)
  const inputs = readUserInputs(setup)
  const { ofTarget, config, policies, alerts } = inputs
  const project = withSealOf(config, written)
  const { monitoring, compose } = options
  const target = targetNamed(options.on)
  if (monitoring && !target.offers.includes('monitoring')) {
    throw new WrongInput(`--monitoring does not work with --on ${target.name}`)
  }
  if (compose !== undefined && target !== TARGETS[0]) {
    throw new WrongInput(`--compose does not work with --on ${target.name}`)
  }
  const { seal = 'awskms' } = project.server
  if (seal !== 'awskms' && compose !== undefined) {
    throw new WrongInput(`"seal: ${seal}" does not work with --compose`)
  }
  // `quick` suits only the built-in rules and telemetry.
  const pace = alerts || config ? 'real-time' : 'quick'
  const cluster: ClusterOptions = {
    ...ofTarget,
    ...(target.offers.includes('disk') && { dataMiB: 256, auditMiB: 64 }),
    nodes: nodeCountOf(project, inputs),
    ...(monitoring && { monitoring: pace, alerts }),
    ...sealOptionsOf(project),
    ...seededSecretsOf(project),
    names: target.namesOf(siteNamesOf(project)),
    config,
    policies,
    raftMultiplier: config ? multiplierOf(config) : 1,
  }
  for (const line of describeUserInputs({ cluster })) print(line)
  const signal = stopSignal()
  const engine = await connectEngine()
  const obstacle = target.obstacle(engine, cluster)
  if (obstacle !== undefined) throw new EngineMissing(obstacle)
  if (compose !== undefined) {
    const folder = compose === true ? composeFolder : compose
    const parts = await chooseParts(engine, { ...options, ...setup }, cluster, signal)
    print(`cd ${await writeCompose(engine, folder, parts, namesOf(cluster))}\n${COMPOSE_USAGE}`)
    return undefined
  }
  const present = await findCluster()
  if (present !== undefined) {
    print('It was up already. For a new one: ./drill down, then ./drill up')
    return printAccess(present)
  }
  const parts = await chooseParts(engine, { ...options, ...setup }, cluster, signal)
  for (const line of describeReplacements(replacementsOf(cluster, parts, inputs))) print(line)
  const started = await startAnyCluster(engine, {
    ...parts,
    run: `up-${Date.now().toString(36)}`,
    cluster,
    signal,
  })
  keepCluster(started)
  if (started.can.logins) await storeBackup(started)
  return printAccess(started)
}

/** The product, its version, and all images that the cluster needs. */
async function chooseParts(
  engine: Engine,
  { product: chosen, version, offline = false }: Setup & Pick<UpOptions, 'offline'>,
  cluster: ClusterOptions,
  signal: AbortSignal,
) {
  const options = { version, offline, signal }
  const product =
    chosen === 'vault' || chosen === 'openbao' ? chosen : await chooseProduct(engine, options)
  const release = { product, version: releaseOf(product, version) }
  const images = await resolveClusterImages(engine, [{ ...release, cluster }], options)
  return { ...release, images: imagesOf(release, images) }
}

async function storeBackup(cluster: Cluster): Promise<void> {
  print('saving a snapshot')
  const operator = await openOperator(cluster, new EventLog(FOLDER, new Clock()))
  await operator.run('backup')
  await operator.close()
}

/** Prints the next commands and the environment for clients. The root token stays in its file. */
function printAccess(cluster: Cluster) {
  const { product, version, awsUrl } = cluster.data
  const { nodes, names } = cluster
  const { host, port, ca } = cluster.endpoint('balancer')
  const environment = {
    VAULT_ADDR: `${ca === undefined ? 'http' : 'https'}://${host}:${port}`,
    ...(ca !== undefined && { VAULT_CACERT: CA, VAULT_TLS_SERVER_NAME: 'balancer' }),
    AWS_ENDPOINT_URL: awsUrl,
    AWS_DEFAULT_REGION: REGION,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const tokenCommand = `jq -r .rootToken.secret '${SAVED}'`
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
