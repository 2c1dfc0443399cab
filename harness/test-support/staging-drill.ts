import { expect } from 'vitest'
import { parseDocument } from 'yaml'
import { minutes } from '../lib/time.ts'
import { NODES, type Staging } from './staging.ts'

/** Plans a run on the staging cluster, and returns the options that confirm it. */
export async function confirmed(staging: Staging, args: string): Promise<string> {
  const plan = await staging.ada(`drill run ${args} --on staging --dry-run`)
  return `${args} --on staging ${/--yes \w+/.exec(plan)?.[0]}`
}

/** Starts a confirmed run in the background. */
export async function startDrill(staging: Staging, args: string) {
  const options = await confirmed(staging, args)
  await staging.ada(': > ~/drill.log')
  const command = `/opt/node/node /opt/vault-drill/harness/cli.ts run ${options}`
  const ended = staging.desk(`${command} > ~/drill.log 2>&1 & echo $! > ~/drill.pid; wait $!`)
  const printed = () => staging.host('desk').script('cat /home/ada/drill.log')
  return {
    prints: (text: RegExp) =>
      expect.poll(printed, { timeout: minutes(3), interval: 200 }).toMatch(text),
    kill: () => staging.desk('kill -KILL "$(cat ~/drill.pid)"'),
    result: async () => ({ exitCode: (await ended).exitCode, output: await printed() }),
  }
}

/** Writes a variant of the team's project file, and returns the option for it. */
export async function withChanges(
  staging: Staging,
  changes: Readonly<Record<string, unknown>>,
): Promise<string> {
  const project = parseDocument(await staging.ada('cat vault-drill.yaml'))
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) project.deleteIn(key.split('.'))
    else project.setIn(key.split('.'), value)
  }
  await staging.host('desk').put([{ path: '/home/ada/team/other.yaml', content: String(project) }])
  return '--project other.yaml'
}

const ACTIVE_FAULTS = `nft list tables | grep drill; ls -d /run/vault-drill-* 2> /dev/null
  pgrep -r T -x vault > /dev/null && echo frozen
  [ ! -e /srv/vault/raft-data/vault.db ] || systemctl is-active -q vault || echo stopped
  nft list tables | grep -q 'inet team' || echo "the owner's table is gone"`

/** The guards, partitions and process faults on all hosts. Empty: there are none. */
export async function activeFaults(staging: Staging): Promise<string> {
  const all = await Promise.all(NODES.map((node) => staging.host(node).script(ACTIVE_FAULTS)))
  return all.join('').trim()
}

/** The folders of the drill's clients. */
export const secretsLeft = (staging: Staging): Promise<string> =>
  staging.ada(
    `cluster api secrets 'apps/metadata/drill?list=true' -H "X-Vault-Token: $(< ~/.vault-token)" | jq -r '.data.keys // [] | .[]'`,
  )

/** The key holders unseal all nodes. */
export const unsealAll = (staging: Staging): Promise<string> =>
  staging.ada('cluster unseal ~/keys.json kv-a kv-b kv-c; cluster wait-for-voters')

/** The first node whose `sys/health` has this status. */
export const nodeWith = (staging: Staging, status: 200 | 429): Promise<string> =>
  staging.ada(
    `for node in ${NODES.join(' ')}; do ! cluster is $node ${status} || break; done; echo $node`,
  )

/** Runs `heal`, and follows its advice for a repair that has begun. No drill can unseal, so Ada does. */
export async function healWithKeyHolders(staging: Staging): Promise<void> {
  const { exitCode, output } = await staging.desk(`
    while sleep 1; do
      for node in ${NODES.join(' ')}; do cluster give_shares ~/keys.json $node; done
    done > /dev/null 2>&1 &
    trap "kill $!" EXIT
    drill heal staging 2> ~/heal.log || { cat ~/heal.log; grep -q old-data ~/heal.log && drill heal staging --old-data; }`)
  expect(exitCode, output).toBe(0)
}
