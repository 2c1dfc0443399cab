import { minutes, seconds } from '../lib/time.ts'
import { describeLastSeen, getErrorMessage, pause, until } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { getClusterEntry } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { computeCode, confirmPlan } from './confirmation.ts'
import { type HealStep, listNodes, planHeal } from './heal-plan.ts'
import { isAlive, listSessions, removeSecrets } from './secrets.ts'
import { type HealVerb, SshHosts } from './ssh/hosts.ts'
import type { HostState } from './ssh/types.ts'
import { connect } from './watch/preflight.ts'

type Options = {
  /** `--old-data`: allows a rollback to the pre-fault data, unless the cluster has a leader. */
  readonly oldData?: true
  readonly say: (...lines: readonly string[]) => void
  /** The code that confirms the plan. Without it, a person at the terminal is asked. */
  readonly yes?: string
}

const ELECTION_MS = seconds(10)

const STEPS: Readonly<Record<HealVerb, string>> = {
  undo_leftovers: 'end any running drill or repair, and undo its faults',
  copy_old_data: 'copy the old data',
  halt_sealed_server: 'stop the server, unless it is unsealed',
  keep_newer_data:
    'move the data of the repair aside; the cluster loses all writes since the repair began',
  install_old_data: 'move the copy into the data folder',
  start_server: 'start the server',
  close_aside: 'mark the old data as no longer needed; it is not deleted',
}

const CLEAN_UP =
  "when all nodes serve: remove the drill's secrets, and mark any old data as no longer needed"

/**
 * Undoes what a drill has left on one of the user's clusters. It observes the hosts, shows a plan, asks,
 * and applies the plan, until nothing is left to do. It needs no consent, because the cluster may be
 * down, and it needs the token only to remove the drill's secrets.
 * @throws unless all nodes serve afterwards; the message says what a person has to do
 */
export async function heal(name: string, project: Project, options: Options): Promise<void> {
  const { say, yes } = options
  const confirm = (steps: readonly string[], code: string) => {
    say('', 'Plan', ...steps.map((step, i) => `  ${i + 1}. ${step}`), '')
    return confirmPlan(name, code, yes)
  }
  const infrastructure = new SshHosts(name, project)
  const observe = async () => {
    const observed = await infrastructure.observe()
    const plan = planHeal(observed, options.oldData === true)
    return { ...observed, ...plan, code: identifyPlan(plan.steps) }
  }
  const applied = new Set<string>()
  /** Waits while a node may still come back by itself. */
  const settle = async (withinMs: number) => {
    const deadline = performance.now() + withinMs
    let seen = await observe()
    const mayRecover = () => seen.manual.length > 0 && seen.hosts.some(mayBeStarting)
    while (mayRecover() && performance.now() < deadline) {
      await pause(seconds(1))
      seen = await observe()
    }
    say(...seen.hosts.map(describeHost))
    return seen
  }
  let plan = await settle(ELECTION_MS)
  if (options.oldData && plan.hosts.some(({ health }) => health === 'leader')) {
    say('--old-data has no effect, because a cluster that has a leader is never rolled back')
  }
  while (plan.steps.length > 0 && !applied.has(plan.code)) {
    const { steps, code } = plan
    await confirm([...steps.map(describeStep), CLEAN_UP], code)
    for (const [i, step] of steps.entries()) {
      // Somebody may have repaired the cluster during the prompt, or while the data was copied.
      const mayBeStale = i === 0 || step.verb === 'halt_sealed_server'
      if (mayBeStale && (await observe()).code !== code) {
        throw new WrongInput(
          `the state of ${name} has changed, so the plan was abandoned. Run "vault-drill heal ${name}" again`,
        )
      }
      say(describeStep(step))
      await applyStep(infrastructure, step)
    }
    applied.add(code)
    say('waiting up to 1 min for the nodes; with a Shamir seal, unseal them now')
    await pause(seconds(2)) // systemd starts the servers in the background
    plan = await settle(minutes(1))
  }
  const failed = plan.steps.map(
    (step) =>
      `This step had no lasting effect. Read the journal of the host: ${describeStep(step)}`,
  )
  const manual = [...plan.manual, ...failed].map((line) => `\n  ${line}`).join('')
  if (manual)
    throw new Error(
      `${name} needs manual steps:${manual}\nThen run "vault-drill heal ${name}" again`,
    )

  const secrets = await findLeftoverSecrets(name, project)
  const close = { verb: 'close_aside', hosts: plan.hosts.filter(({ oldData }) => oldData) } as const
  if (applied.size === 0 && secrets.sessions.length + close.hosts.length > 0) {
    const removals = secrets.sessions.map((id) => `remove the secrets of ${id}`)
    const steps = [...removals, ...(close.hosts.length > 0 ? [describeStep(close)] : [])]
    await confirm(steps, computeCode([secrets.sessions, identifyPlan([close])]))
  }
  for (const id of secrets.sessions) say(`removed ${await secrets.remove(id)} secrets of ${id}`)
  for (const host of close.hosts) {
    await infrastructure.apply(close.verb, host)
    say(`${host.node}: its old data stays in ${host.oldData?.folder}, until you remove it`)
  }
  say(`all nodes of ${name} serve, and no fault of a drill is active`)
}

/** Computes a plan's confirmation code from its steps, hosts and data, but not from server health. */
const identifyPlan = (steps: readonly HealStep[]): string =>
  computeCode(
    steps.map(({ verb, hosts }) => [
      verb,
      hosts.map(({ key, runningDrill, oldData }) => [key, runningDrill ?? oldData?.folder]),
    ]),
  )

const mayBeStarting = ({ health }: HostState): boolean => !['stopped', 'leader'].includes(health)

function describeHost({ node, health, data, oldData, runningDrill }: HostState): string {
  const present = { none: 'no data', old: 'a copy of its old data', other: 'the data of a repair' }
  return [
    `${node}: ${health}`,
    ...(runningDrill ? [`${runningDrill} is running`] : []),
    ...(oldData ? [`it has ${present[data]}`, `its old data is in ${oldData.folder}.open`] : []),
  ].join('; ')
}

const describeStep = ({ verb, hosts }: HealStep): string => `${listNodes(hosts)}: ${STEPS[verb]}`

/** Runs a step on all its hosts, and waits for all of them. @throws if any has failed */
async function applyStep(infrastructure: SshHosts, step: HealStep): Promise<void> {
  const all = step.hosts.map((host) => infrastructure.apply(step.verb, host))
  await Promise.allSettled(all)
  await Promise.all(all).catch((cause) => {
    throw new Error(
      `${getErrorMessage(cause)}\nNo data was deleted. Correct that, and run this command again`,
      { cause },
    )
  })
}

/** Finds the secrets of drills that have ended. @throws if the token is refused, or a drill still runs */
async function findLeftoverSecrets(name: string, project: Project) {
  const refuse = (cause: unknown): never => {
    throw new WrongInput(
      `all nodes of ${name} serve, but the drill's secrets cannot be removed: ${describeLastSeen(cause)}\nCorrect that, and run "vault-drill heal ${name}" again`,
      { cause },
    )
  }
  // The load balancer needs a moment to find a new leader.
  const wait = { withinMs: seconds(20), everyMs: seconds(2) }
  const connection = await until(`${name} serves`, () => connect(name, project), wait).catch(refuse)
  const folder = await connection.locate(getClusterEntry(name, project).path).catch(refuse)
  const api = connection.api.withToken(connection.token.current)
  const sessions = await listSessions(api, folder).catch(refuse)
  const alive = await Promise.all(sessions.map((id) => isAlive(api, folder, id)))
  const running = sessions.find((_, i) => alive[i])
  if (running !== undefined) refuse(`${running} has not ended; wait for it, or stop it with Ctrl-C`)
  return { sessions, remove: (id: string) => removeSecrets(api, folder, id) }
}
