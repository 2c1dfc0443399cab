import type { OldData } from '../cluster/infrastructure.ts'
import { minutes, seconds } from '../lib/time.ts'
import { lastSeen, until } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { clusterEntryOf } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { infrastructureOf } from '../targets/index.ts'
import { ignoreFailure } from '../watch/access.ts'
import { type Connection, connect } from '../watch/preflight.ts'
import { readClaims } from './preflight.ts'
import { isAlive, listVisits, removeSecrets } from './secrets.ts'

type Options = {
  /** Data that was moved aside is put back, even if a repair has begun. */
  readonly oldData: boolean
  readonly say: (line: string) => void
}

/**
 * Puts back what a drill has left on one of the user's clusters, and ends the faults of one that still
 * runs. It touches only what a drill has marked as its own, so it needs no consent: the cluster may be
 * down.
 * @throws unless the cluster is healthy afterwards; the message says what is left to do
 */
export async function heal(name: string, project: Project, options: Options): Promise<void> {
  const { say } = options
  const entry = clusterEntryOf(name, project)
  const infrastructure = infrastructureOf(name, project)
  const waitFor = (check: (connection: Connection) => Promise<unknown>, withinMs: number) => {
    const probe = async () => {
      const connection = await connect(name, project)
      await check(connection)
      return connection
    }
    return until(`${name} serves`, probe, { withinMs, everyMs: seconds(2) })
  }
  await infrastructure.undoFaults(say)
  const old = await infrastructure.findOldData()
  if (old.length > 0) {
    // Only this cluster's data has the token. The wait covers an election.
    const hasToken = ({ locate }: Connection) => locate(entry.path)
    const isServing =
      !options.oldData && (await waitFor(hasToken, seconds(20)).catch(ignoreFailure))
    await (isServing ? startEmpty(old, options) : putBack(old, options))
  }
  const connection = await waitFor((each) => readClaims(each, entry), minutes(1)).catch((cause) => {
    throw new Error(
      `no fault of a drill is active, but ${name} is not healthy: ${lastSeen(cause)}\nA node may need its key holders, or may have to join. Repair it with your runbook, and run this again`,
      { cause },
    )
  })
  for (const { node, folder, close } of await infrastructure.findOldData()) {
    await close()
    say(`${node}: its old data stays in ${folder}`)
  }
  await removeAllSecrets(connection, entry.path, options)
  say(`${name} is healthy, and no fault of a drill is active`)
}

/** The cluster has gone on without these nodes, and may have removed them as peers. */
async function startEmpty(old: readonly OldData[], { say }: Options): Promise<void> {
  for (const { node, start } of old.filter(({ hasSuccessor }) => !hasSuccessor)) {
    await start()
    say(`${node}: the cluster serves, so this server is started empty, to join it`)
  }
}

async function putBack(old: readonly OldData[], { oldData, say }: Options): Promise<void> {
  const begun = old.filter(({ hasSuccessor }) => hasSuccessor).map(({ node }) => node)
  if (begun.length > 0 && !oldData) {
    throw new WrongInput(
      `a repair has begun on ${begun.join(', ')}, and the cluster does not serve. Finish it by hand, and run this again. Or add --old-data, to go back to the data from before the fault`,
    )
  }
  // No node with old data may meet one with new data.
  for (const step of ['halt', 'putBack', 'start'] as const) {
    await Promise.all(old.map((each) => each[step]()))
  }
  for (const { node, folder, hasSuccessor } of old) {
    const newer = hasSuccessor ? `; the data of the repair is in ${folder}.newer` : ''
    say(`${node}: its server is started with a copy of ${folder}${newer}`)
  }
}

async function removeAllSecrets(connection: Connection, path: string, { say }: Options) {
  const folder = await connection.locate(path)
  const api = connection.api.withToken(connection.token.current)
  const visits = await listVisits(api, folder)
  const alive = await Promise.all(visits.map((id) => isAlive(api, folder, id)))
  for (const id of visits.filter((_, i) => !alive[i])) {
    say(`removed ${await removeSecrets(api, folder, id)} secrets of ${id}`)
  }
  const running = visits.find((_, i) => alive[i])
  if (running !== undefined)
    throw new Error(`${running} has not ended; wait for it, or stop it with Ctrl-C`)
}
