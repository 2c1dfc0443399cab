import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { Document } from 'yaml'
import { buildInstanceRole, REGION } from '../../../cluster/aws/aws.ts'
import { DATA_MOUNTS, isInside } from '../../../cluster/claims.ts'
import { resolveSiteNames } from '../../../cluster/cluster.ts'
import { chooseAutoUnseal, listTransitFiles } from '../../../cluster/transit.ts'
import type { NodeOverrides } from '../../../cluster/vault/adapt-config.ts'
import { buildServerConfig, describeKmsPlugin } from '../../../cluster/vault/config.ts'
import { hasFeature, type Release } from '../../../cluster/vault/products.ts'
import type { TransitSeal } from '../../../cluster/vault/transit.ts'
import { type Authority, createAuthority, issueCertificate } from '../../../lib/certificates.ts'
import type { File } from '../../../lib/files.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { parseYaml } from '../../../lib/yaml.ts'
import { hasIpSans, listListeners } from '../../../project/user-config.ts'
import type { ClusterOptions } from '../../../spec/cluster-options.ts'
import { DEFAULT_PATHS } from '../../../spec/site-names.ts'
import { loadKmsPlugin } from '../../images/programs.ts'
import { SECURITY_CONTEXT, WITH_IPC_LOCK } from '../ipc-lock.ts'
import { listPodNames, nameRelease } from '../nodes.ts'
import { BUILT_IN_CHART, describeChart } from '../release.ts'
import { isRepositoryUrl } from '../values.ts'
import { buildHelmRules, HELM_RULES } from './helm-rules.ts'
import { NODE_PORTS } from './kubernetes.ts'
import type { KubernetesStack } from './stack.ts'

/** Audit to stdout: the chart's defaults have no audit volume. */
export const AUDIT = { file: 'stdout' }

/** The path of the installed chart, on the control plane and on the operator's host. */
export const CHART = '/opt/chart.tgz'

/**
 * Installs Vault with the user's values. The servers start uninitialized.
 * @param upgradeTo the release to which a procedure will upgrade
 * @returns name and version of the user's chart, such as `vault-0.31.0`, and the CA if
 *   the values enable TLS
 */
export async function installVault(cluster: KubernetesStack, upgradeTo: string | undefined) {
  const { product, version, options, transit } = cluster.data
  const { control } = cluster.kubernetes
  const plugin = await loadKmsPlugin(product, version)
  const { values: yaml = '', chart, chartVersion = '' } = options.kubernetes ?? {}
  const values: Document = parseYaml(yaml)[0]
  const set = (path: string, value: unknown) =>
    values.setIn(['server', ...path.split('.')], values.createNode(value))
  const hasTls = values.getIn(['global', 'tlsDisable']) === false
  const authority = hasTls ? await createAuthority() : undefined
  const certificates = authority ? await issuePodCertificates(cluster, authority) : []
  // All hosts mount /shared. Each pod gets these files from there.
  const files = [
    ...certificates,
    ...(plugin === undefined ? [] : [plugin]),
    ...listTransitFiles(transit),
  ]
  set('image.tag', version)
  const releases = [version, upgradeTo ?? version].map((each) => ({ product, version: each }))
  if (releases.some((release) => hasFeature(release, 'imageNeedsIpcLock'))) {
    values.setIn(SECURITY_CONTEXT.split('.'), values.createNode(WITH_IPC_LOCK))
  }
  set('ha.replicas', options.nodes ?? 3)
  // The seal token goes into the environment, because the configuration becomes a ConfigMap.
  const pod = buildPodSandbox(
    { product, version },
    options,
    transit && { address: transit.address },
  )
  const node = { ...pod, caPem: authority?.ca, plugin: plugin && describeKmsPlugin(plugin.content) }
  set('ha.raft.config', buildServerConfig(node, options))
  set('service.activeNodePort', NODE_PORTS.balancer)
  set('extraEnvironmentVars', {
    ...values.toJS().server.extraEnvironmentVars,
    ...buildInstanceRole(cluster.container('aws').name, cluster.names).server,
    ...(transit && { VAULT_TOKEN: transit.token.reveal() }),
    ...(hasTls && { VAULT_CACERT: DEFAULT_PATHS.ca, SSL_CERT_FILE: DEFAULT_PATHS.ca }),
  })
  const shared = files.map((file) => ({ ...file, path: `/shared${file.path}` }))
  const volumes = shared.map(({ path }, i) => ({
    name: `file-${i}`,
    hostPath: { path, type: 'File' },
  }))
  const mounts = files.map(({ path }, i) => ({
    name: `file-${i}`,
    mountPath: path,
    readOnly: true,
  }))
  set('volumes', volumes)
  // The data claim is at the first of these paths, so backups at the other path need a second mount.
  const { backupFolder = '/' } = cluster.names
  const aliases = DATA_MOUNTS.slice(1).filter((mountPath) => isInside(backupFolder, mountPath))
  set('volumeMounts', [...mounts, ...aliases.map((mountPath) => ({ name: 'data', mountPath }))])
  const rules = buildHelmRules(String(values), options.kubernetes ?? {}, upgradeTo)
  await control.script('rm -rf /opt/chart /opt/packed') // left by an earlier installation
  await control.put([
    ...shared,
    ...(isRepositoryUrl(chart) ? [] : readFolderFiles(chart ?? BUILT_IN_CHART, '/opt/chart')),
    ...(chart ? [] : [{ path: '/opt/chart/Chart.yaml', content: describeChart(product) }]),
    { path: '/opt/values.yaml', content: String(values) },
    { path: HELM_RULES, content: rules },
  ])
  const get = isRepositoryUrl(chart)
    ? `pull ${product} --repo='${chart}' --version=${shellQuote(chartVersion)}`
    : 'package /opt/chart'
  const packed = await control.script(
    `helm ${get} --destination=/opt/packed > /run/log/helm.log && ls /opt/packed &&
     cp /opt/packed/* ${CHART} && helm install ${cluster.helm.release} ${CHART} --namespace=${cluster.namespace} \\
       --create-namespace --values=/opt/values.yaml >> /run/log/helm.log`,
    60_000,
  )
  return { chart: chart && packed.trim().replace('.tgz', ''), authority }
}

/** Issues one certificate for all nodes, with the names that clients and other nodes use. */
async function issuePodCertificates(
  { helm, kubernetes, namespace, data }: KubernetesStack,
  authority: Authority,
) {
  const host = kubernetes.control.name
  const services = ['', '-active', '-standby'].map((suffix) => `${helm.fullName}${suffix}`)
  const domains = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`]
  const inCluster = [...services, `*.${helm.fullName}-internal`].flatMap((name) =>
    domains.map((domain) => `${name}${domain}`),
  )
  const { cert, key } = await issueCertificate(authority, {
    names: ['balancer', host, 'localhost', ...inCluster],
    ips: [data.addresses.control, '127.0.0.1'],
  })
  return [
    { path: DEFAULT_PATHS.ca, content: authority.ca },
    { path: DEFAULT_PATHS.cert, content: cert },
    { path: DEFAULT_PATHS.key, content: key.reveal() },
  ]
}

/** Reads a folder recursively, as files to install below `target`. */
export const readFolderFiles = (folder: string, target: string): readonly File[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => {
      const path = join(parentPath, name)
      return { path: join(target, relative(folder, path)), content: readFileSync(path) }
    })

/** Builds the settings that adapt a user's configuration to a pod. The chart fills in `HOSTNAME`. */
export function buildPodSandbox(
  { product, version }: Release,
  options: ClusterOptions,
  transit?: TransitSeal,
): NodeOverrides {
  const { fullName } = nameRelease(product, options)
  const internal = `${fullName}-internal`
  const kms = { keyId: resolveSiteNames(options).kmsAlias, region: options.names?.region ?? REGION }
  const [listener] = options.config === undefined ? [] : listListeners(options.config)
  return {
    product,
    version,
    isPod: true,
    hasIpSans: hasIpSans(options),
    host: `HOSTNAME.${internal}`,
    ip: '[::]',
    port: 8200,
    clusterPort: 8201,
    hasTls: listener?.hasTls ?? false,
    files: { ...DEFAULT_PATHS, data: '/vault/data' },
    peers: listPodNames(product, options).map((node) => `${node}.${internal}`),
    findPeer: (host) => {
      const [, release, ordinal] = /^([^.]+)-(\d+)\.\1-internal(\.|$)/.exec(host) ?? []
      // If the release's name is known, a peer of another release is the user's mistake.
      if (release && options.kubernetes?.release && release !== fullName) return host
      if (release !== undefined) return `${fullName}-${ordinal}.${internal}`
      if (/^[^.]+-active(\.|$)/.test(host)) return `${fullName}-active`
      // Leave other pod names unchanged: they would fail to resolve in the user's cluster too.
      return /^[\w-]+-\d+(\.[\w-]+)?$/.test(host) ? host : undefined
    },
    seal: chooseAutoUnseal(options, kms, transit),
    audit: AUDIT,
  }
}
