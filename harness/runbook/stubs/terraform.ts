import type { DockerCluster } from '../../cluster/docker-cluster.ts'
import { regionOf } from '../../cluster/layout.ts'
import { isPartitioned } from './login.ts'
import { done, failed, type Stub } from './stub.ts'

const terraformState = () => ({
  plans: new Map<string, readonly string[]>(),
  tainted: [] as string[],
})

export const terraform: Stub<readonly string[]> = {
  names: ['terraform'],
  parse: (args) => args,
  async run(args, { docker, events, state }) {
    const { plans, tainted } = state(terraformState)
    const [verb = '', plan] = args.filter((arg) => !arg.startsWith('-'))
    if (verb === 'taint') tainted.push(...args)
    if (/^(taint|init|validate|fmt|get|refresh|output|show|state|workspace)$/.test(verb)) {
      return done('')
    }
    if (!/^(plan|apply)$/.test(verb))
      return failed(`Error: the sandbox has no "terraform ${verb}"`, 1)
    const nodes =
      plan === undefined ? await nodesToProvision(args, tainted, docker) : plans.get(plan)
    if (nodes === undefined) return failed(`Error: Failed to load "${plan}" as a plan file`, 1)
    for (const node of nodes) {
      if (!(await isPartitioned(docker, node))) continue
      return failed(`Error: the API of EC2 in ${regionOf(node).name} does not respond`, 1)
    }
    const there = await Promise.all(nodes.map((node) => docker.isThere(node)))
    const counts = [nodes.length, 0, there.filter(Boolean).length] as const
    if (verb === 'plan') {
      const out = args.find((arg) => arg.startsWith('-out='))?.slice('-out='.length)
      if (out !== undefined) plans.set(out, nodes)
      const changes = nodes.map((node, i) => {
        return `  # aws_instance.vault["${node}"] will be ${there[i] ? 'replaced' : 'created'}\n`
      })
      // It prints colours into a pipe, too.
      const title = args.includes('-no-color') ? 'Plan:' : '\x1b[1mPlan:\x1b[0m'
      return done(
        `${changes.join('')}${title} ${counts[0]} to add, 0 to change, ${counts[2]} to destroy.\n`,
      )
    }
    await Promise.all(nodes.map((node) => docker.provideNode(node)))
    events.add({ type: 'provisioned', nodes })
    tainted.length = 0
    return done(
      `Apply complete! Resources: ${counts[0]} added, 0 changed, ${counts[2]} destroyed.\n`,
    )
  },
}

async function nodesToProvision(
  args: readonly string[],
  tainted: readonly string[],
  docker: DockerCluster,
): Promise<readonly string[]> {
  const names = (words: readonly string[]) =>
    docker.allNodes.filter((node) => words.some((word) => word.includes(`"${node}"`)))
  const replaced = names([...args.filter((arg) => arg.startsWith('-replace=')), ...tainted])
  if (replaced.length > 0) return replaced
  const { nodes } = docker
  const there = await Promise.all(nodes.map((node) => docker.isThere(node)))
  return nodes.filter((_, i) => !there[i])
}
