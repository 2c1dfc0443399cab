import type { Drill } from 'vault-drill'

/** Installs a version without a procedure. Each node gets it at its next restart. */
export const install = async (drill: Drill, nodes: readonly string[], version: string) => {
  const release = drill.cluster.release
  for (const node of nodes) await release.install(node, version)
  if (release.sideEffect !== undefined) drill.note(release.sideEffect)
}
