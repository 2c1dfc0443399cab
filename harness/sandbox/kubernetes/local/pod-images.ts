/** Defines the images that pods can pull. `registry.py` builds them on demand. */

import type { Document } from 'yaml'
import { AWS_PORT, CREDENTIALS, REGION } from '../../../cluster/aws/aws.ts'
import { TRUST_STORE } from '../../../cluster/shell.ts'
import type { PodFacts } from '../../../cluster/target.ts'
import { hasFeature, products, type Release } from '../../../cluster/vault/products.ts'
import { parseYaml } from '../../../lib/yaml.ts'
import type { ClusterOptions } from '../../../spec/cluster-options.ts'
import type { EventBody } from '../../../verdict/record/record.ts'
import type { Container } from '../../engine/containers.ts'
import type { Image } from '../../images/images.ts'
import { provideProgram, provideSystem } from '../../images/programs.ts'
import type { KubernetesStack } from './stack.ts'

type PodImage = {
  /** Repository names without a registry, so they match any registry. Messages use the first. */
  readonly repositories: readonly string[]
  /** If unset, any tag matches. */
  readonly tag?: string
  /** Whether the image includes the base layer with BusyBox and the C library. */
  readonly hasBusybox: boolean
  /** Symlinks: path → target. */
  readonly links: Readonly<Record<string, string>>
  /** Text files: path → content. */
  readonly files: Readonly<Record<string, string>>
  /** Folders in which every user may write. */
  readonly writable: readonly string[]
  /** The `config` object of the OCI image specification. */
  readonly config: { readonly Env: readonly string[]; readonly [key: string]: unknown }
}

/**
 * Lets pods pull each release of the run by its real name, and the AWS CLI and BusyBox by any tag.
 * The first use of a program on an engine takes some seconds.
 */
export async function publishPodImages(cluster: KubernetesStack): Promise<void> {
  const { run, product, images, options } = cluster.data
  const worker = cluster.container('worker-1') // all workers mount the same volumes
  const { values = '' } = options.kubernetes ?? {}
  const repositories = [REPOSITORIES[product], ...listUserRepositories(values)]
  const usr = await provideSystem(cluster, worker)
  const aws = defineAwsImage(usr, cluster)
  const list = [BUSYBOX, aws]
  for (const server of listServerImages(cluster)) {
    // A pod that cannot start the binary of the official image must not start ours.
    const needsIpcLock = hasFeature({ product, version: server.version }, 'imageNeedsIpcLock')
    const { path } = await provideProgram(cluster.docker, run, server, worker, { needsIpcLock })
    const links = { [`/bin/${products[product].program}`]: path }
    const config = { Env: [PATH], Entrypoint: ['docker-entrypoint.sh'] }
    list.push({ ...BUSYBOX, repositories, tag: server.version, links, config })
    if (server.version !== images.server.version) continue
    const { path: cli } = await provideProgram(cluster.docker, run, server, worker)
    list.push(...defineToolsImages(aws, { usr, cli }, options.tools))
  }
  await worker.put([
    { path: '/shared/images.json', content: JSON.stringify(list) },
    { path: MISSING, content: '' },
  ])
}

/** Lists the names of the images that {@link publishPodImages} will publish, for the plan. */
export function listPodImageNames(
  releases: readonly Release[],
  { kubernetes, tools = [] }: ClusterOptions,
): PodFacts['images'] {
  const ofUser = listUserRepositories(kubernetes?.values ?? '')
  return [
    { repositories: [...BUSYBOX.repositories, ...AWS_REPOSITORIES, TOOLS] },
    ...CLIENT_IMAGES.map(({ repository, tool }) => {
      return { repositories: [repository], ...(!tools.includes(tool) && { missingTool: tool }) }
    }),
    ...releases.map(({ product, version }) => {
      return { repositories: [REPOSITORIES[product], ...ofUser], tag: version }
    }),
  ]
}

/** One line for each pull that `registry.py` has refused. */
const MISSING = '/shared/missing-images'

/**
 * Returns an input error for each image that a pod could not pull. The image may exist at the
 * user's site, so the failure must not count against the procedure.
 */
export async function findMissingImages(control: Container): Promise<readonly EventBody[]> {
  const lines = String(await control.read(MISSING)).split('\n')
  return [...new Set(lines.filter(Boolean))].map((line) => ({
    type: 'error',
    blame: 'input',
    kind: 'other',
    message: `a pod got ErrImagePull: ${line}. Choose the releases with --vault-version and --upgrade-to, or replace the image in runbook.substitutions. ${TOOLS} has vault, aws, bash, curl, jq and runbook.tools`,
  }))
}

/** The official image repository of each product. Its Helm chart usually has the same name. */
export const REPOSITORIES = { vault: 'hashicorp/vault', openbao: 'openbao/openbao' }

const PATH = 'PATH=/usr/local/bin:/usr/bin:/bin'

const BUSYBOX: PodImage = {
  repositories: ['library/busybox', 'docker/library/busybox', 'busybox'],
  hasBusybox: true,
  links: {},
  files: {},
  writable: [],
  config: { Env: [PATH], Cmd: ['sh'] },
}

/** Lists the repository names under which containerd may request the values' `server.image`. */
export function listUserRepositories(values: string): readonly string[] {
  const document: Document = parseYaml(values)[0]
  const [registry, repository] = ['registry', 'repository'].map((name) =>
    document.getIn(['server', 'image', name]),
  )
  if (!repository) return []
  // Only OpenBao's chart prepends `registry`, which may include a path.
  const names = registry ? [repository, `${registry}/${repository}`] : [repository]
  const paths = names.map((name) => String(name).replace(/^[^/]*[.:][^/]*\//, ''))
  return [
    ...new Set(paths.flatMap((path) => (path.includes('/') ? path : [path, `library/${path}`]))),
  ]
}

const AWS_REPOSITORIES = ['amazon/aws-cli', 'aws-cli/aws-cli']

/** The programs in Amazon's AWS CLI image. Like that image, the imitation lacks tar and openssl. */
const AWS_IMAGE_PROGRAMS = `[ base64 basename bash cat chmod chown cp curl cut date dd df dirname du
  echo env expr false find grep head id jq ln ls md5sum mkdir mktemp mv od printenv printf pwd
  python3 readlink realpath rm rmdir sed seq sha1sum sha256sum sha512sum sleep sort stat sync tail
  tee test timeout touch tr true uname uniq wc xargs`.split(/\s+/)

/**
 * Defines the AWS CLI image. Static credentials replace the IAM role of a ServiceAccount.
 * @param usr the `/usr` of a system that has the AWS CLI
 */
function defineAwsImage(usr: string, { container, names, data }: KubernetesStack): PodImage {
  const programs = AWS_IMAGE_PROGRAMS.map((name) => [`/usr/bin/${name}`, `${usr}/bin/${name}`])
  return {
    repositories: AWS_REPOSITORIES,
    hasBusybox: false,
    links: {
      ...Object.fromEntries(programs),
      '/usr/bin/awk': `${usr}/bin/mawk`,
      '/usr/bin/sh': 'bash',
      '/usr/local/bin/aws': `${usr}/bin/aws`,
      '/usr/lib': `${usr}/lib`,
      '/bin': 'usr/bin',
      '/lib': 'usr/lib',
      '/lib64': `${usr}/lib64`,
    },
    files: { [TRUST_STORE]: data.s3Ca },
    writable: ['/tmp', '/root'],
    config: {
      Entrypoint: ['/usr/local/bin/aws'],
      WorkingDir: '/aws',
      Env: [
        PATH,
        'HOME=/root',
        'AWS_PAGER=',
        `AWS_ENDPOINT_URL=http://${container('aws').name}:${AWS_PORT}`,
        `AWS_DEFAULT_REGION=${names.region ?? REGION}`,
        `AWS_ACCESS_KEY_ID=${CREDENTIALS.accessKeyId}`,
        `AWS_SECRET_ACCESS_KEY=${CREDENTIALS.secretAccessKey}`,
      ],
    },
  }
}

const TOOLS = 'vault-drill/tools'

/** The images of S3 clients. A pod can pull one if `runbook.tools` has its Debian package. */
const CLIENT_IMAGES = [
  { repository: 'rclone/rclone', program: 'rclone', tool: 'rclone' },
  { repository: 'minio/mc', program: 'mc', tool: 'minio-client' },
] as const

/**
 * Defines the stand-in for a team's own image, which has the programs of the operator's host. The
 * image of an S3 client is the same, and starts that client.
 * @param tools the Debian packages that the operator's host has got
 */
function defineToolsImages(
  aws: PodImage,
  { usr, cli }: { readonly usr: string; readonly cli: string },
  tools: readonly string[] = [],
): readonly PodImage[] {
  const clients = CLIENT_IMAGES.filter(({ tool }) => tools.includes(tool))
  const links = {
    ...aws.links,
    // Debian names the program of each client after its package.
    ...Object.fromEntries(
      clients.map(({ program, tool }) => [`/usr/bin/${program}`, `${usr}/bin/${tool}`]),
    ),
    '/usr/bin/vault': cli,
    '/usr/bin/bao': cli,
    '/opt/bin': `${usr}/bin`,
  }
  const config = { Env: [`${PATH}:/opt/bin`, ...aws.config.Env.slice(1)] }
  return [
    { ...aws, repositories: [TOOLS], links, config },
    ...clients.map(({ repository, program }) => {
      const starts = { ...config, Entrypoint: [program] }
      return { ...aws, repositories: [repository], links, config: starts }
    }),
  ]
}

const listServerImages = ({ product, data: { images } }: KubernetesStack): readonly Image[] =>
  (images.servers ?? [images.server]).filter(({ name }) => name === product)

/** Returns the Docker image that supplies the binary of a release. @throws if the run lacks it */
export function requireServerImage(cluster: KubernetesStack, version: string): Image {
  const all = listServerImages(cluster)
  const image = all.find((each) => each.version === version)
  if (image !== undefined) return image
  const known = all.map((each) => each.version).join(', ')
  throw new Error(`this run has no image of ${cluster.product} ${version}, only ${known}`)
}
