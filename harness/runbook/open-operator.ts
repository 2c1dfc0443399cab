import type { Cluster } from '../cluster/cluster.ts'
import { ignoreTimeout, NotYet, until } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { EventBody } from '../verdict/record/record.ts'
import { provideRunbook } from './built-in.ts'
import { copyFiles, planCopy } from './copy.ts'
import { listFiles } from './leftovers.ts'
import { Operator, refuseInput } from './operator.ts'
import { addServiceUser, describeSite, prepareHost, replaceLostHosts } from './prepare-host.ts'
import { createContainerHost, type ProcedureHost } from './procedure-host.ts'
import { adviseOnTakenPath, toSetupRunbook } from './setup-script.ts'
import { StepFailed } from './step-failed.ts'
import type { Deployments } from './stubs/applications.ts'
import { Stubs } from './stubs/stubs.ts'
import type { UserRunbook } from './user-runbook.ts'
import { recoverOnCallToken } from './user-shell.ts'
import { addDefaults, vacatePaths } from './vault-defaults.ts'

/** Exists until `runbook.setup` has ended well, so that the next command repeats a stopped setup. */
const UNFINISHED_SETUP = '/opt/drill/unfinished-setup'

/** Creates a cluster's operator. The first call sets up its host, and needs a healthy cluster. */
export async function openOperator(
  cluster: Cluster,
  events: EventLog,
  runbook?: UserRunbook,
  deployments?: Deployments,
): Promise<Operator> {
  const shell = await cluster.operator()
  // A check quotes the log of a Job, which may print a secret of a substitution.
  cluster.secrets.push(...(runbook?.secrets ?? []))
  const stubs = new Stubs(cluster, events, deployments)
  const isNew = !(await recoverOnCallToken(shell))
  const setting = { ...describeSite(cluster), secrets: cluster.secrets, stubs }
  const builtIn = planCopy(provideRunbook({ ...setting, backupNames: runbook?.backupNames }))
  const [own] = await Promise.all([
    isNew ? prepareHost(cluster, shell, runbook) : [],
    stubs.install(shell),
  ])
  await Promise.all([shell.put(own), copyFiles(builtIn, (batch) => shell.put(batch))])
  const host = createContainerHost(() => cluster.operator(), {
    ...setting,
    present: builtIn,
    findLeader: () => cluster.waitForLeader(),
    awaitElection: (withinMs) => awaitElection(cluster, withinMs),
    replaceLostHosts: (server) => replaceLostHosts(cluster, events, server),
  })
  if (runbook?.setup && (isNew || (await shell.has(UNFINISHED_SETUP)))) {
    cluster.isReusable = false
    await shell.put([{ path: UNFINISHED_SETUP, content: '' }])
    await vacatePaths(cluster, runbook)
    await addServiceUser(cluster, shell, runbook)
    await runSetup(host, events, runbook)
    await addDefaults(cluster, runbook, 'after-setup')
    await shell.script(`rm ${UNFINISHED_SETUP}`)
  }
  return new Operator(host, events, { cluster, provisioned: await listFiles(shell) })
}

/** Runs `runbook.setup` with the root token. It is not a procedure, so its steps are not recorded. */
async function runSetup(host: ProcedureHost, events: EventLog, runbook: UserRunbook) {
  const add = (event: EventBody) => void (event.type === 'doubt' && events.add(event))
  const operator = new Operator(host, { clock: events.clock, add })
  try {
    await operator.run('setup', { runbook: toSetupRunbook(runbook) })
  } catch (cause) {
    if (!(cause instanceof StepFailed || cause instanceof WrongInput)) throw cause
    const { because, explanation = [] } = cause.reason
    const failed = { because: 'runbook.setup has failed', explanation: [because, ...explanation] }
    const hint = adviseOnTakenPath(cause.reason.output ?? '') ?? cause.reason.hint
    throw refuseInput(events, { ...cause.reason, ...failed, hint })
  }
}

/** Waits while a server is unsealed and none leads. */
async function awaitElection(cluster: Cluster, withinMs: number): Promise<void> {
  const hasEnded = async () => {
    const states = [...(await cluster.healths()).values()]
    if (states.includes('standby') && !states.includes('leader')) throw new NotYet('no node leads')
  }
  if (withinMs > 0) await until('the election ends', hasEnded, { withinMs }).catch(ignoreTimeout)
}
