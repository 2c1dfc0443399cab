/**
 * Describes the system that a run tests, so that the audit report can tell whether the project has
 * changed since. Settings count by their meaning. Files that a program is given count by their bytes,
 * because nothing tells which of them it reads. `by-products.ts` has the exceptions.
 */

import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { ServerFiles } from '../../cluster/target.ts'
import { fingerprint } from '../../lib/code-version.ts'
import { readFile, scanUserFile } from '../../lib/read-file.ts'
import { maskSecrets, type Secret } from '../../lib/secret.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { convertYaml, parseYaml } from '../../lib/yaml.ts'
import { getClusterEntry } from '../../project/clusters.ts'
import type { Project } from '../../project/project.ts'
import { readConfigFile } from '../../project/user-config.ts'
import { type CopiedFile, listCopiedFiles } from '../../runbook/copy.ts'
import {
  type FindOptions,
  findProcedure,
  getProcedureOrigin,
} from '../../runbook/find-procedure.ts'
import type { Procedure } from '../../runbook/procedure.ts'
import { getProcedureByRole } from '../../runbook/procedure-table.ts'
import { resolveRunbook } from '../../runbook/user-runbook.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { type ClusterOptions, DEFAULT_KEY_SHARES } from '../../spec/cluster-options.ts'
import type { Application } from '../../verdict/record/applications.ts'
import { isNotice, type Setup } from '../../verdict/record/plan.ts'
import { BUILT_IN_SCRIPTS } from '../load/k6.ts'
import { hashScript } from '../load/script-files.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { findByProducts, listNamedByProducts } from './by-products.ts'
import { chooseApplications } from './plan-applications.ts'
import { chooseScript } from './plan-load.ts'
import { collectProcedures } from './procedures.ts'
import { resolveSystem, type System } from './system.ts'

/** Describes the servers, procedures and applications with which a scenario runs. */
export function describeSetup(
  name: string,
  scenario: Scenario,
  system: System,
  cluster: ClusterOptions,
): Setup {
  const { project, runbook, target } = system
  const procedures = Object.entries(collectProcedures(scenario)).flatMap(([procedure, values]) => {
    const options = { runbook, values, operator: target.operator, seal: cluster.seal }
    return describeProcedure(procedure, project, options)
  })
  const { applications = [] } = chooseApplications(name, scenario, project)
  const clients = (scenario.applications ? [] : applications).map((each) => ({
    part: `application ${each.name}`,
    value: digest(() => reduceApplication(each, project)),
  }))
  const script = chooseScript(scenario.load, project)
  const isOwn = script !== undefined && !BUILT_IN_SCRIPTS.includes(script)
  const load = isOwn ? [{ part: 'k6 script', value: digest(() => hashScript(script)) }] : []
  // Procedures share their files.
  return [...describeSandbox(system, cluster), ...new Set(procedures), ...clients, ...load]
}

/** Returns the settings, the scripts and the files of an application. */
function reduceApplication(application: Application, project: Project) {
  const scripts = [application.setup, application.deploy].map((path) => path && scanUserFile(path))
  const compose = 'compose' in application && readYaml(application.compose)
  const [settings, folder, commands] =
    'compose' in application
      ? [
          [application.services, compose],
          dirname(application.compose),
          // Compose reads a Dockerfile without naming it.
          [...listTexts(compose), 'Dockerfile'],
        ]
      : [[application.url, application.command], application.folder ?? '.', [application.command]]
  const { parts, listNamed } = describeFolder(folder, project)
  const named = listNamed([...commands, ...scripts.flatMap((text) => text ?? [])])
  return [[...settings, parts], scripts, ...named]
}

/** Lists the texts of a YAML value, without the keys: `build:` does not name the folder `build`. */
function listTexts(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' ? Object.values(value ?? {}).flatMap(listTexts) : []
}

function describeSandbox({ project, target, files }: System, cluster: ClusterOptions): Setup {
  const { seal = 'awskms', keyShares = DEFAULT_KEY_SHARES, alerts, names, policies } = cluster
  const { tls, publicTls, port, unit, container, user, paths } = names ?? {}
  return toSetup({
    sandbox: target.title,
    seal: seal === 'shamir' ? `shamir (${keyShares.threshold} of ${keyShares.shares})` : seal,
    'number of nodes': cluster.nodes ?? 3,
    'Raft multiplier': cluster.raftMultiplier,
    'Autopilot interval': cluster.autopilotMs && `${cluster.autopilotMs} ms`,
    'health check': cluster.healthCheck && digest(() => cluster.healthCheck),
    'set of ACL policies': policies && digest(() => Object.entries(policies)),
    'list of hosts': names && `${names.hosts.join(', ')} behind ${names.hostname}`,
    'backup location': nameBackupLocation(project),
    'pattern of backup names': project.backups.names,
    'host layout': digest(() => [tls, publicTls, port, unit, container, user, paths]),
    'restart policy': digest(() => names?.service),
    'alert configuration': alerts && digest(() => [readYaml(files.alerts), files.labels]),
    ...describeFiles(files),
  })
}

function nameBackupLocation({
  backups: { location, endpoint, versioned },
  writtenLocation = location,
}: Project): string {
  const name = writtenLocation.replaceAll(/^\.\/|\/+$/g, '')
  return `${name}${endpoint ? ` at ${endpoint}` : ''}${versioned ? ', versioned' : ''}`
}

/** Describes one of the user's clusters as the project declares it. */
function describeRealCluster(name: string, project: Project) {
  const { address, nodes } = getClusterEntry(name, project)
  return toSetup({
    address: new URL(address).origin,
    seal: project.server.seal ?? 'awskms',
    'number of nodes': Object.keys(nodes).length || (project.server.nodes ?? 3),
    'Raft multiplier': project.server.raft?.['performance-multiplier'] ?? readMultiplier(project),
    ...describeFiles(Object.assign({}, ...TARGETS.map((each) => each.listServerFiles(project)))),
  })
}

/** Returns the Raft timing of the project's `vault.hcl` or Helm values, if it has such a file. */
function readMultiplier(project: Project): number | undefined {
  const target = TARGETS.find((each) => {
    const { config, values } = each.listServerFiles(project)
    return (config ?? values) !== undefined
  })
  try {
    return target && resolveSystem(project, { on: target.name }).cluster.raftMultiplier
  } catch (error) {
    // A watch must also work if the sandbox refuses the file.
    if (error instanceof WrongInput) return undefined
    throw error
  }
}

/** Describes a watched cluster. In a restore, people follow the project's procedure. */
export function describeWatch(name: string, project: Project, expects?: string): Setup {
  const cluster = describeRealCluster(name, project)
  if (expects !== 'restore') return cluster
  const options = { runbook: resolveRunbook(project), operator: TARGETS[0].operator }
  return [...cluster, ...describeProcedure(getProcedureByRole('restore'), project, options)]
}

/** Allowed failures and refusals are left out: they change how a run is judged, not what it does. */
function describeProcedure(name: string, project: Project, options: FindOptions): Setup {
  const part = `procedure ${basename(name)}`
  if (getProcedureOrigin(name, options.runbook) === 'built-in') return [{ part, value: 'built-in' }]
  const token = options.runbook?.procedures[name]?.token
  let files: Setup = []
  const value = digest(() => {
    const procedure = findProcedure(name, options)
    const { parts, listNamed } = describeFolder(procedure.folders.root, project, procedure.secrets)
    const variables = Object.values({ ...procedure.shell?.environment, ...options.values })
    const blocks = procedure.steps.flatMap((step) => step.blocks)
    files = parts.filter(
      (each) => !isNotice(each.part) || each.part === `file ${basename(procedure.path)}`,
    )
    return [
      reduceProcedure(procedure),
      project.runbook['side-effects']?.[basename(name)],
      ...project.runbook.survives,
      ...(token ? [scanUserFile(token.policy), token.period] : []),
      ...(name === getProcedureByRole('backup')
        ? Object.keys(project.backups.accept ?? {}).filter((key) => key !== 'stopped-job')
        : []),
      ...(project.site['replaces-hosts'] ? ['replaces-hosts'] : []),
      ...(project.site['replaces-hosts'] === 'stopped' ? ['stopped'] : []),
      ...listNamed([...procedure.before, ...blocks, ...variables]),
    ]
  })
  return [{ part, value }, ...files]
}

type DescribedFolder = {
  /** One hash for each file or folder directly in it, without the by-products. */
  readonly parts: Setup
  /** Returns the hashes of the by-products that these commands name. */
  readonly listNamed: (commands: readonly string[]) => readonly unknown[]
}

/** The audit report plans every scenario of a project, and they all get the same folders. */
const describedFolders = new WeakMap<Project['runbook'], Map<string, DescribedFolder>>()

/** Hashes the files that are copied from a folder, one at a time. A by-product is read only if it is named. */
function describeFolder(
  folder: string,
  project: Project,
  secrets: readonly Secret[] = [],
): DescribedFolder {
  const known = describedFolders.get(project.runbook) ?? new Map<string, DescribedFolder>()
  describedFolders.set(project.runbook, known)
  const cached = known.get(folder)
  if (cached) return cached
  const copied = listCopiedFiles(folder).toSorted((a, b) => byKey([a.path], [b.path]))
  const paths = copied.map(({ path }) => path)
  const byProducts = findByProducts(folder, paths, project.file ? dirname(project.file) : folder)
  const hashFile = ({ path, mode }: CopiedFile) => ({
    path,
    isExecutable: (mode & 0o100) !== 0,
    sha256: hash('sha256', maskSecrets(readFileSync(join(folder, path), 'latin1'), secrets)),
  })
  const byName = Map.groupBy(
    copied.filter(({ path }) => !byProducts.has(path)).map(hashFile),
    ({ path }) => (path.includes('/') ? `folder ${path.split('/')[0]}` : `file ${path}`),
  )
  const namedBy = new Map<string, readonly unknown[]>()
  const described: DescribedFolder = {
    parts: [...byName].map(([part, same]) => ({ part, value: digest(() => same) })),
    listNamed(commands) {
      const key = commands.join('\n')
      if (!namedBy.has(key)) {
        const named = listNamedByProducts(folder, paths, byProducts, commands)
        namedBy.set(key, copied.filter(({ path }) => named.has(path)).map(hashFile))
      }
      return namedBy.get(key) ?? []
    },
  }
  known.set(folder, described)
  return described
}

const toSetup = (parts: Readonly<Record<string, string | number | undefined>>): Setup =>
  Object.entries(parts).flatMap(([part, value]) => (value ? { part, value: String(value) } : []))

const describeFiles = ({ config, values, chart, namespace, release }: ServerFiles) => ({
  'server configuration': config && digest(() => readConfigFile(config).settings),
  'file of Helm values': values && digest(() => readYaml(values)),
  'Helm chart': chart && (URL.canParse(chart) ? chart : digest(() => fingerprint(chart))),
  'Kubernetes namespace': namespace,
  'Helm release': release,
})

const readYaml = (path = '') =>
  readFile(path, (text) => parseYaml(text).map((document) => convertYaml(document, text)))

/** Returns what a procedure executes and assumes. */
function reduceProcedure(procedure: Procedure) {
  const { before, goOn, shell, secrets = [] } = procedure
  const steps = procedure.steps.map(
    ({ title, heading, text, written, substitutions, timeLines, blockLine, ...step }) => step,
  )
  const { endsWith } = procedure.settings ?? {}
  const parts = { ...shell, mayFail: undefined, before, goOn, steps, endsWith }
  // A rotated password does not change the procedure, and its hash must not be recorded.
  return JSON.parse(JSON.stringify(parts), (_, value) =>
    typeof value === 'string' ? maskSecrets(value, secrets) : value,
  )
}

/** Hashes what `read` returns. A file that no run would accept matches no recorded hash. */
function digest(read: () => unknown): string {
  try {
    return `sha256:${hash('sha256', JSON.stringify([read()], normalize)).slice(0, 12)}`
  } catch (error) {
    if (error instanceof WrongInput) return 'not usable'
    throw error
  }
}

/** Removes line numbers, comment lines, blank lines, and the order of keys and of HCL settings. */
function normalize(key: string, value: unknown): unknown {
  if (key === 'line') return undefined
  if (typeof value === 'string') return value.replaceAll(/^[ \t]*(#(?!!).*)?(\r?\n|$)/gm, '').trim()
  if (typeof value !== 'object' || value === null) return value
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).sort(byKey))
  return value[0]?.labels ? value.toSorted((a, b) => byKey([a.name], [b.name])) : value
}

const byKey = ([a]: [string, unknown?], [b]: [string, unknown?]) => Number(a > b) - Number(a < b)
