import { suggestName } from '../lib/nearest.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { NodeCount } from '../verdict/record/plan.ts'
import { applyTargetObjectives, type Project } from './project.ts'

/** One of the user's own clusters. */
export type ClusterEntry = Project['clusters'][string]

/** @throws {WrongInput} if the project has no such cluster */
export function getClusterEntry(name: string, { clusters, file }: Project): ClusterEntry {
  const entry = Object.hasOwn(clusters, name) ? clusters[name] : undefined
  if (entry !== undefined) return entry
  const howToAdd = 'add it below "clusters", with its address and a path: see docs/watch.md'
  const hint = suggestName(name, Object.keys(clusters), howToAdd)
  throw new WrongInput(`${file ?? 'the project file'} has no cluster "${name}"; ${hint}`)
}

/**
 * Returns the project for one of its live clusters, without the settings and substitutions that
 * apply only to the sandbox.
 */
export function applyClusterEntry(name: string, project: Project): Project {
  const { nodes, backups, runbook } = getClusterEntry(name, project)
  const hosts = Object.keys(nodes)
  const procedures = { ...project.runbook.procedures, ...runbook.procedures }
  return {
    ...applyTargetObjectives(name, project),
    server: { nodes: hosts.length as NodeCount },
    site: { ...project.site, hosts, 'node-ids': undefined },
    backups: { ...project.backups, ...(backups && { location: backups }) },
    runbook: { ...project.runbook, ...runbook, procedures, 'logged-in': false },
    applications: {},
  }
}
