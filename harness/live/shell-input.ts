/** What the shell of a live procedure receives: its environment, its commands and their scripts. */

import { type Stats, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import { type ClusterEntry, getClusterEntry } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { readProcedureTexts } from '../runbook/files.ts'
import type { Procedure } from '../runbook/procedure.ts'

/** These variables tell the CLI which server it talks to. */
const ADDRESS = /^(VAULT|BAO)_(AGENT_)?ADDR$/

/** A shell sets these variables itself, and they differ from one command to the next. */
const VOLATILE = /^(_|SHLVL|PWD|OLDPWD|COLUMNS|LINES)$/

/**
 * Returns the user's environment, changed so that it leads to this cluster. Procedures use the
 * person's token, never the drill's.
 */
export function buildEnvironment(
  entry: ClusterEntry,
  inherited: NodeJS.ProcessEnv,
): NodeJS.ProcessEnv {
  const isDrillToken = (name: string) => name === 'VAULT_TOKEN' && !entry['token-command']
  const leftOut = [ADDRESS, VOLATILE, /^(VAULT|BAO)_NAMESPACE$/]
  const kept = Object.entries(inherited)
    .filter(([name]) => !leftOut.some((each) => each.test(name)) && !isDrillToken(name))
    .sort()
  // OpenBao's CLI falls back to the VAULT_ variables.
  return {
    ...Object.fromEntries(kept),
    VAULT_ADDR: entry.address,
    ...(entry.ca && { VAULT_CACERT: resolve(entry.ca) }),
  }
}

/** Returns the commands and hosts of a procedure, and the values of the variables that it uses. */
function collectText({ before, steps, shell }: Procedure, environment: NodeJS.ProcessEnv): string {
  const text = [
    ...Object.values(shell?.environment ?? {}),
    ...before,
    ...steps.flatMap(({ blocks, host = '' }) => [...blocks, host]),
  ].join('\n')
  const values = [...text.matchAll(/\$\{?(\w+)/g)].map(([, name = '']) => environment[name] ?? '')
  return [text, ...values].join('\n')
}

/**
 * Refuses a procedure that names the hosts of another cluster, such as production. This check finds
 * only obvious names, and does not confine the procedure.
 * @param cluster the key below `clusters` of the cluster on which the procedure will run
 * @throws {WrongInput} if the procedure or its variables lead to another cluster
 */
export function checkNames(
  procedure: Procedure,
  environment: NodeJS.ProcessEnv,
  cluster: string,
  project: Project,
): void {
  const own = listHosts(getClusterEntry(cluster, project))
  const settings = `clusters.${cluster}.runbook of ${project.file}`
  for (const [name, value] of Object.entries(procedure.shell?.environment ?? {})) {
    const host = URL.parse(value)?.hostname ?? ''
    if (!ADDRESS.test(name) || own.includes(host)) continue
    throw new WrongInput(
      `${name} is not an address of ${cluster}. Correct the variable in ${settings}`,
    )
  }
  const { hosts = [], address } = project.site
  const others = [
    ...hosts.map((host) => host.toLowerCase()),
    ...(address ? [new URL(address).hostname] : []),
    ...Object.values(project.clusters).flatMap(listHosts),
  ].filter((host) => !own.includes(host))
  // A script or an inventory that was drilled in the sandbox names the hosts of production.
  const text = [collectText(procedure, environment), ...readProcedureTexts(procedure)]
    .join('\n')
    .toLowerCase()
  const words = new Set(text.match(/\w([\w.-]*\w)?/g))
  const found = [...others, 'drill-value', 'drill-app', 'drill-job'].find((word) => words.has(word))
  if (found === undefined) return
  throw new WrongInput(
    `${procedure.name} or one of its files or variables names ${found}, which is not part of ${cluster}. Replace it in ${settings}`,
  )
}

const listHosts = ({ address, nodes, ssh }: ClusterEntry): readonly string[] =>
  [
    ...[address, ...Object.values(nodes)].map((url) => new URL(url).hostname),
    ...Object.keys(nodes),
    ...Object.values(ssh?.hosts ?? {}).map((destination) => destination.replace(/.*@/, '')),
  ].map((host) => host.toLowerCase())

/** The folders of system programs, which are left out of the plan that the user confirms. */
const SYSTEM_FOLDER = /^(\/usr)?\/s?bin\/?$/

/**
 * Returns the scripts and programs on this host that a procedure names. `cd`, a variable or PATH may
 * lead to them, so each name is also looked up in each folder that the procedure names.
 */
export function findScripts(
  procedure: Procedure,
  environment: NodeJS.ProcessEnv,
): readonly string[] {
  const text = `${collectText(procedure, environment)}\n. ${environment.BASH_ENV ?? ''}`
  const words = text
    .replaceAll(/["']/g, '')
    .replaceAll(/(~|\$HOME|\$\{HOME\})\//g, `${homedir()}/`)
    .replaceAll(/\$\{?\w+\}?\//g, '')
    .split(/[^\w./@+-]+/)
  const named = ['.', ...words, ...(environment.PATH ?? '').split(':')]
  const folders = [...new Set(named.map((word) => resolve(procedure.folders.start, word)))].filter(
    (path) => !SYSTEM_FOLDER.test(path) && inspect(path)?.isDirectory(),
  )
  const scripts = words.flatMap((word, i) => {
    const isRead =
      /^(\.|source|(ba)?sh)$/.test(words[i - 1] ?? '') || /\.(sh|py|ya?ml|ini)$/.test(word)
    return folders
      .map((folder) => resolve(folder, word))
      .filter((path) => {
        const stats = inspect(path)
        return stats?.isFile() && (isRead || (stats.mode & 0o111) !== 0)
      })
  })
  return [...new Set(scripts)]
}

function inspect(path: string): Stats | undefined {
  try {
    return statSync(path)
  } catch {
    return undefined // most words are not paths
  }
}
