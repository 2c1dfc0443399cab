import { expect } from 'vitest'
import { parseDocument } from 'yaml'
import { minutes } from '../../harness/lib/time.ts'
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

/** Runs `heal`, and confirms each plan. No drill can unseal, so Ada does that meanwhile. */
export async function confirmHeal(staging: Staging, options = '') {
  const run = (more: string) =>
    staging.desk(`
      (until grep -qs 'unseal them now' ~/heal.log; do sleep 0.2; done; ${GIVE_SHARES}) > /dev/null 2>&1 &
      trap "kill $! 2> /dev/null; cat ~/heal.log; rm ~/heal.log" EXIT
      drill heal staging ${options} ${more} > ~/heal.log 2>&1`)
  let result = await run('')
  // Undoing the faults may lead to a second plan, for the data.
  for (let plans = 0; plans < 2; plans++) {
    const [yes] = /--yes \w+/.exec(result.output) ?? []
    if (yes !== undefined) result = await run(yes)
  }
  return result
}

const GIVE_SHARES = `for node in ${NODES.join(' ')}; do
  cluster retry is $node '[1-9]' && cluster retry give_shares ~/keys.json $node
done`

/** Runs `heal`, and does only what it tells a person to do, until it reports a serving cluster. */
export async function healAsTold(staging: Staging): Promise<void> {
  let { exitCode, output } = await confirmHeal(staging)
  for (let round = 0; round < 3 && exitCode !== 0; round++) {
    const onEach = async (advice: RegExp, script: string) => {
      const nodes = output.match(advice)?.join().match(/kv-./g) ?? []
      await staging.ada(`for node in ${nodes.join(' ')}; do ${script}; done`)
    }
    await onEach(/stop the server on .* yourself/g, 'ssh -n $node sudo systemctl stop vault')
    await onEach(/kv-. is stopped/g, 'cluster start $node')
    await onEach(/kv-. is (sealed|uninitialized)/g, 'cluster unseal ~/keys.json $node')
    ;({ exitCode, output } = await confirmHeal(
      staging,
      output.includes('add --old-data') ? '--old-data' : '',
    ))
  }
  expect(exitCode, output).toBe(0)
  await staging.ada('cluster wait-for-voters')
}
