import {
  type DrillSetup,
  type DrillState,
  EXERCISE,
  readSecretsBack,
  START,
  VERIFY,
} from '../drill/run-scenario.ts'
import { recordTasks, type Task } from '../drill/runner.ts'
import { minutes } from '../lib/time.ts'
import { Operator } from '../runbook/operator.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { LIVE_DRILL } from './kinds.ts'
import type { SshCluster } from './ssh/ssh-cluster.ts'

/**
 * Runs one scenario on a cluster that the drill has entered, leaves the cluster, and judges the
 * record. It takes no goroutine dumps, because the consent does not cover their signal.
 */
export async function runLiveDrill(
  cluster: SshCluster,
  setup: Omit<DrillSetup, 'started' | 'signal' | 'hooks'> & { rehearsedOn?: string | undefined },
): Promise<Verdict> {
  const protectCluster: Task<DrillState> = {
    title: 'require a restricted record, and leave the cluster at the end',
    blame: 'host',
    runsAfterStop: true,
    setup({ events }) {
      if (!events.isRestricted) throw new Error('a live drill needs a restricted record')
    },
    teardown: ({ events }) => cluster.leave(events),
  }
  const tasks = [protectCluster, ...START, ...EXERCISE, READ_BACK_AFTER_STOP, ...VERIFY]
  const { verdict } = await recordTasks(tasks, {
    ...setup,
    kind: LIVE_DRILL,
    started: Promise.resolve({ cluster, rehearsedOn: setup.rehearsedOn }),
    signal: cluster.stop.signal,
    hooks: {
      checkBeforeFault: () => cluster.checkBeforeFault(),
      openOperator: async (events) => new Operator(cluster.createProcedureHost(events), events),
      followLimits: (limits) => cluster.stop.follow(limits),
    },
  })
  return verdict
}

/** Verifies the writes even after a stop: the owner must know if the cluster has lost any. */
const READ_BACK_AFTER_STOP: Task<DrillState> = {
  title: 'read the data back after a stop',
  phase: 'read-back',
  runsAfterStop: true,
  continuesOnError: true,
  when: ({ signal, reader }) => signal.aborted && reader !== undefined,
  async setup(run) {
    const signal = AbortSignal.timeout(minutes(2))
    await run.cluster.waitForLeader(signal)
    await readSecretsBack(run, run.cluster, signal)
  },
}
