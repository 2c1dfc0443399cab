import type { Reason, Verdict } from '../verdict/record/verdict.ts'

type Advice = {
  readonly reasons: readonly Reason[]
  readonly cause: string
  readonly action: string
}

/** What to do about an inconclusive run. `docs/reference/inconclusive.md` is generated from this table. */
export const ADVICE: readonly Advice[] = [
  {
    reasons: ['disturbed'],
    cause:
      'The hypervisor or other programs took CPU time from the drill, and a time limit was missed, or the cluster kept losing its leader.',
    action:
      'Run the scenario again when the host is less busy. If the host is busy every night, see docs/reference/noise.md.',
  },
  {
    reasons: ['few-samples'],
    cause: 'k6 has too few samples to judge an SLO or a threshold.',
    action:
      'For an SLO: close other programs, or give k6() a longer "duration". For a k6 threshold: check its metric name and tags.',
  },
  {
    reasons: ['limit-inside'],
    cause: 'The measurement is too close to the limit to tell whether the limit was met.',
    action: 'Run the scenario again with --repeat 5, to get five measurements.',
  },
  {
    reasons: ['short-watch'],
    cause: 'The run ended before a measurement was complete.',
    action:
      'For alertWithin(): give the incident a "lasts" that is as long as the limit, so that the alert can fire. For any other objective: run only this scenario again.',
  },
  {
    reasons: ['no-duration'],
    cause: 'A manual step has no stated duration, so the recovery time is unknown.',
    action: `State the total time of the procedure's manual work: add "manual-time: DURATION" to runbook.procedures.NAME in the project file. If the scenario names a page by its path, also add "file: PAGE" there, and write runbook('NAME') in the scenario.`,
  },
  {
    reasons: ['check-proves-nothing'],
    cause:
      'The health check of an application passed, but the drill did not see that application read from Vault.',
    action:
      'Change the health check so that it reads a secret from Vault with the token of the application. For applications with a cache or with TLS certificate auth, see docs/guides/applications.md.',
  },
  {
    reasons: ['no-schedule'],
    cause: 'The project has no backup schedule, so the RPO is unknown.',
    action:
      'Add your schedule to vault-drill.yaml, such as backups: { every: 30min }. If you have no vault-drill.yaml, run vault-drill init --backup-every 30min.',
  },
  {
    reasons: ['too-few-requests'],
    cause:
      'The time limit is too short to measure: it is shorter than the interval between two client requests.',
    action: 'Give the objective a longer limit, such as 1s.',
  },
  {
    reasons: ['few-writes', 'few-responses'],
    cause: 'The clients sent or completed too few requests.',
    action: 'Free up memory and CPU on the host, and run only this scenario again.',
  },
  {
    reasons: ['no-witness'],
    cause: 'The drill could not confirm that a fault or a repair took effect.',
    action:
      'For your own fault: check that its "probe" fails after "inject", and passes after the repair. For a built-in fault: look in the logs of the nodes for an unplanned restart, and run only this scenario again.',
  },
  {
    reasons: ['ends-by-itself'],
    cause:
      'In a control without the repair, the probe recovered as soon as it did with the repair.',
    action:
      'Check that the repair undoes what "inject" has done. If it does, make the damage last longer, for example with a longer lockout.',
  },
  {
    reasons: ['no-control'],
    cause: 'The drill could not repeat an incident on a new cluster, without its repair.',
    action:
      'Make the functions of the scenario repeatable: let a step create what they need, and reset their variables.',
  },
  {
    reasons: ['fault-ended'],
    cause: 'A fault ended earlier than the scenario planned.',
    action:
      'Look in the logs of the nodes for an unplanned restart, and run only this scenario again.',
  },
  {
    reasons: ['not-healed'],
    cause: 'A fault was not fully undone by the end of the run.',
    action: 'Look in the logs of the nodes for the cause, and run only this scenario again.',
  },
  {
    reasons: ['interference'],
    cause: 'A person or another program changed the sandbox cluster during the run.',
    action:
      'Run the scenario again, and make sure that nothing else changes its containers or pods.',
  },
  {
    reasons: ['early-outage', 'early-election'],
    cause: 'The cluster was already unstable before a fault was injected.',
    action:
      'Close other programs, and run only this scenario again. If it has a k6 load, lower the rate of that load.',
  },
  {
    reasons: ['raft-timing'],
    cause:
      "A server did not have the project's Raft timing at the fault, or its log did not state it.",
    action:
      'Read the lines "creating Raft" and "reloaded raft config" in the logs of the nodes, and run only this scenario again.',
  },
  {
    reasons: ['node-down', 'unexplained-outage'],
    cause: 'A server stopped or clients lost service, and no fault or step explains it.',
    action:
      'Read the logs of the nodes, and any goroutine dump beside them. If they show no cause, run only this scenario again.',
  },
  {
    reasons: ['input-changed'],
    cause: 'An input file changed during the run.',
    action: 'Repeat the run, and do not edit its input files until it ends.',
  },
  {
    reasons: ['clock-set'],
    cause: "The host's clock jumped during the run.",
    action: 'Repeat the run. Do not set the clock or suspend the host until the run ends.',
  },
  {
    reasons: ['foreign-snapshot'],
    cause: 'The restored snapshot is not one that this run saved.',
    action:
      'Check which snapshot the procedure chooses. vault-drill can identify the snapshot only if the procedure restores it with vault, bao or curl.',
  },
  {
    reasons: ['not-read-back'],
    cause: 'The data could not be read back or compared.',
    action:
      'Read the logs of the nodes, and check that the repair left each node running and unsealed.',
  },
  {
    reasons: ['not-repaired'],
    cause:
      'The recovery is not proven. For an RTO: Vault recovered only after vault-drill itself had undone the fault. For a failover: the scenario undid the fault or began a repair before the failover had finished.',
    action:
      'For an RTO: give the incident a "repair", or set "lasts" if the fault is temporary. For a failover: add "await drill.served()" after the fault, so that the scenario waits until Vault serves clients again.',
  },
  {
    reasons: ['no-fault'],
    cause: 'An objective measures from a fault or a DNS change that did not happen.',
    action:
      'Check that the code of the scenario injects each fault in its "uses". For dnsFailover(): check that the repair changes the DNS record.',
  },
  {
    reasons: ['no-objective'],
    cause: 'The scenario has no objective that the run can enforce.',
    action: 'Give the scenario an objective that is not informational, such as noOutage().',
  },
  {
    reasons: ['not-tested'],
    cause: 'A check could not be made, for example because a token or an unseal key was missing.',
    action:
      'If the check lacked something, such as a token or an unseal key, provide it. If a step or a fault had no measurable effect, or the fault ended before its repair, correct the scenario. Then repeat the run.',
  },
  {
    reasons: ['doubt'],
    cause:
      'The scenario declared itself inconclusive, k6 ended early, or a procedure called a missing program.',
    action: 'Fix the problem that the result names, and repeat the run.',
  },
  {
    reasons: ['stopped'],
    cause: 'You or CI stopped the run.',
    action:
      'For scenarios: continue with vault-drill run --resume FOLDER. For a snapshot test: repeat its command.',
  },
]

/** Returns what to do about an inconclusive run, and `undefined` for any other result. */
export function findAdvice({ result, reasons: [reason], cluster }: Verdict): string | undefined {
  if (result !== 'inconclusive') return undefined
  // `ADVICE` assumes a sandbox, where a run can simply be repeated. A watch gets other advice.
  if (cluster !== undefined)
    return 'Before you repeat the drill, read "What usually goes wrong" in docs/guides/watch.md.'
  return ADVICE.find(({ reasons }) => reasons.some((each) => each === reason))?.action
}
