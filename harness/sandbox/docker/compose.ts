import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { AWS_PORT, buildLocalStackEnvironment } from '../../cluster/aws/aws.ts'
import { products } from '../../cluster/vault/products.ts'
import { createAuthority } from '../../lib/certificates.ts'
import { type File, HOME } from '../../lib/files.ts'
import { formatNodeAddress, formatPublicAddress } from '../../project/network.ts'
import { BACKUP_KEY, type NodeCount, type SiteNames } from '../../verdict/record/plan.ts'
import type { Engine } from '../engine/engine.ts'
import { buildStackData, type SandboxOptions, type StackSpec } from '../stack.ts'
import { DockerCluster } from './docker-cluster.ts'
import { layOutHosts } from './layout.ts'
import { CLI } from './stack.ts'
import { buildBalancerSpec, buildNetnsSpec, pickRandomSubnet } from './start.ts'

const RUN = 'compose'
const LINKS = '/etc/toxiproxy.json'
/** The Linux capabilities that `createContainer` adds to each container. */
const CAPABILITIES = ['IPC_LOCK']

/**
 * Writes the stack of `startCluster` as `compose.yaml`, and the files of its containers beside it.
 * Images, addresses and configuration are the same; two scripts do what the harness does through
 * the APIs of AWS and Vault. Returns the folder.
 */
export async function writeCompose(
  engine: Engine,
  folder: string,
  wanted: Omit<SandboxOptions, 'run' | 'cluster'>,
  names: SiteNames,
): Promise<string> {
  const options: SandboxOptions = {
    ...wanted,
    run: RUN,
    cluster: { names, nodes: names.hosts.length as NodeCount },
  }
  const address = pickRandomSubnet()
  const namespaces = layOutHosts({
    address,
    aws: `localstack:${AWS_PORT}`,
    gateway: undefined,
    names,
    hasSecondRegion: false,
  })
  const cluster = new DockerCluster(engine.docker, {
    ...buildStackData(options),
    gateway: address(1),
    namespaces,
    addresses: {},
    sealKeyId: '',
    authority: await createAuthority(),
  })
  const { localstack } = options.images
  const services: Services = {
    localstack: { image: localstack.reference, environment: buildLocalStackEnvironment({}) },
  }
  for (const netns of namespaces) {
    const spec = buildNetnsSpec(engine, options, netns)
    const links = netns.links.map((link) => ({ ...link, enabled: true }))
    services[`${netns.name}-netns`] = writeService(folder, `${netns.name}-netns`, {
      ...spec,
      command: [...(spec.command ?? []), '-config', LINKS],
      files: [{ path: LINKS, content: JSON.stringify(links, null, 2) }],
    })
  }
  Object.assign(services, await buildHostServices(cluster, folder))
  const volumes = Object.values(services).flatMap((each) => each.volumes ?? [])
  const file = {
    services,
    networks: { default: { ipam: { config: [{ subnet: `${address(0)}/20` }] } } },
    volumes: Object.fromEntries(
      volumes.filter((each) => !each.startsWith('.')).map((each) => [each.split(':')[0], {}]),
    ),
  }
  const head = `Written by "./drill up --compose", which generates new keys each time.\n${COMPOSE_USAGE}`
  const text = stringify(file, { aliasDuplicateObjects: false })
  writeFileSync(join(folder, 'compose.yaml'), `${head.replaceAll(/^/gm, '# ')}\n${text}`)
  return folder
}

/** Builds the services for the nodes, the load balancer, the operator's host and their set-up. */
async function buildHostServices(cluster: DockerCluster, folder: string): Promise<Services> {
  const { names, product } = cluster
  const { images } = cluster.data
  const services: Services = {}
  // This service only provides the CLI: Docker copies it from the image into the new volume.
  services['command-line'] = {
    image: images.server.reference,
    entrypoint: images.server.entrypoint,
    command: ['version'],
    cap_add: CAPABILITIES,
    volumes: [`command-line:${dirname(images.server.entrypoint[0] ?? '')}`],
  }
  const host = cluster.buildOperatorSpec({ 'command-line': CLI })
  const hostRuns = (script: File) => ({
    ...writeService(folder, 'operator', {
      ...host,
      entrypoint: ['bash', script.path],
      env: {
        ...host.env,
        VAULT_ADDR: formatPublicAddress(names),
        VAULT_CACERT: names.paths.ca,
      },
      volumes: { ...host.volumes, home: HOME },
      files: [...(host.files ?? []), script],
    }),
    stop_signal: 'SIGKILL', // a shell as PID 1 ignores SIGTERM
  })
  services.account = hostRuns({ path: '/opt/account.sh', content: ACCOUNT })
  for (const node of cluster.nodes) {
    const spec = await cluster.buildServerSpec(node)
    // Mount a volume at the data path, because Compose has no other way to create that folder.
    const volumes = { ...spec.volumes, [cluster.volume(node, 'data')]: names.paths.data }
    const service = writeService(folder, node, { ...spec, volumes })
    services[node] = { ...service, depends_on: after('account') }
  }
  services.balancer = writeService(folder, 'balancer', await buildBalancerSpec(cluster))
  const script = {
    path: '/opt/set-up.sh',
    content: buildSetUpScript(names, products[product].auditBy === 'api'),
  }
  services.operator = { ...hostRuns(script), depends_on: after('command-line') }
  return services
}

const shortName = (name: string): string => name.replace(`drill-${RUN}-`, '')

type Service = { readonly volumes?: readonly string[]; readonly [key: string]: unknown }

type Services = Record<string, Service>

/** Converts a container spec to a Compose service, and writes its files below `folder`. */
function writeService(folder: string, name: string, spec: StackSpec): Service {
  const { network, volumes = {}, files = [], publish } = spec
  const filesFolder = `files/${name}`
  for (const { path, content, mode = 0o644 } of files) {
    mkdirSync(dirname(join(folder, filesFolder, path)), { recursive: true })
    writeFileSync(join(folder, filesFolder, path), content, { mode })
  }
  return {
    image: spec.image.reference,
    entrypoint: spec.entrypoint ?? spec.image.entrypoint,
    command: spec.command,
    user: '0:0',
    cap_add: CAPABILITIES,
    environment: spec.env,
    hostname: spec.hostname,
    extra_hosts: spec.hosts,
    sysctls: spec.sysctls,
    ports: publish?.map((port) => `127.0.0.1::${port}`),
    ...(network && 'of' in network
      ? { network_mode: `service:${shortName(network.of)}` }
      : { networks: { default: { ipv4_address: network?.ip } } }),
    volumes: [
      ...Object.entries(volumes).map(([name, path]) => `${shortName(name)}:${path}`),
      ...files.map(({ path }) => `./${filesFolder}${path}:${path}`),
    ],
  }
}

const after = (service: string) => ({ [service]: { condition: 'service_completed_successfully' } })

export const COMPOSE_USAGE = `docker compose up -d                                        # ready after about a minute
docker compose exec operator vault kv get secret/welcome    # the root token is set
docker compose down --volumes`

/** LocalStack loses its KMS keys when it stops. This script recreates them, so nodes can unseal. */
const ACCOUNT = `until aws s3api create-bucket --bucket $VAULT_BACKUP_BUCKET; do sleep 1; done
aws s3api put-bucket-versioning --bucket $VAULT_BACKUP_BUCKET --versioning-configuration Status=Enabled
number=0
for alias in $VAULT_KMS_ALIAS ${BACKUP_KEY}; do
  number=$((number + 1))
  id=00000000-0000-0000-0000-00000000000$number
  aws kms describe-key --key-id $id && continue
  aws kms create-key --tags TagKey=_custom_id_,TagValue=$id \\
    TagKey=_custom_key_material_,TagValue="$(printf 'dummy key %022d' $number | base64)"
  aws kms create-alias --alias-name $alias --target-key-id $id
done
`

const buildSetUpScript = (
  names: SiteNames,
  needsAudit: boolean,
): string => `export VAULT_ADDR=${formatNodeAddress(names.hosts[0] ?? '', names)}
if [ ! -s ~/.vault-token ]; then
  until vault operator init -format=json > ~/recovery-keys.json; do sleep 1; done
  jq -rj .root_token ~/recovery-keys.json > ~/.vault-token
  for node in ${names.hosts.slice(1).join(' ')}; do
    until vault operator raft join -address=${formatNodeAddress('$node', names)} \\
      -leader-ca-cert=@$VAULT_CACERT $VAULT_ADDR; do sleep 1; done
  done
${needsAudit ? '  vault audit enable file file_path=$VAULT_AUDIT_LOG\n' : ''}  vault secrets enable -path=secret kv-v2
  until vault kv put secret/welcome text='It works.'; do sleep 1; done
fi
exec sleep infinity
`
