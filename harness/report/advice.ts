import type { Reason, Verdict } from '../verdict/record/verdict.ts'

type Advice = {
  readonly reasons: readonly Reason[]
  readonly cause: string
  readonly action: string
}

/** What to do about an inconclusive run. `docs/inconclusive.md` is generated from this table. */
export const ADVICE: readonly Advice[] = [
  {
    reasons: ['disturbed'],
    cause: 'A time was missed while the hypervisor or other programs took the CPUs.',
    action: 'Run it again when the host is quieter. If it happens every night, see docs/noise.md.',
  },
  {
    reasons: ['few-samples'],
    cause: 'k6 completed too few requests.',
    action: 'Close other programs, or give the scenario a longer load.',
  },
  {
    reasons: ['limit-inside', 'short-watch'],
    cause: 'The result is too close to the limit, or the run ended too early.',
    action: 'Run it again with --repeat 5.',
  },
  {
    reasons: ['no-duration'],
    cause: 'A manual step has no duration, so the time that includes it is unknown.',
    action:
      'State the duration in the procedure, or in the project file below runbook.procedures.NAME: steps: { TITLE: { takes: 10min } }. 0 is allowed. If clients do not wait for the step, write after-recovery: true instead.',
  },
  {
    reasons: ['check-proves-nothing'],
    cause:
      'The health check of an application passed, but that does not prove that Vault serves it.',
    action:
      'Only a response with data counts. Let the check read a secret or lookup-self with the token of the application, or let its cache expire within objectives.application. A client with TLS certificate auth cannot be observed. See docs/applications.md.',
  },
  {
    reasons: ['no-schedule'],
    cause: 'The project has no backup schedule, so the RPO is unknown.',
    action:
      'Add your schedule to vault-drill.yaml, such as backups: { every: 30min }. Without that file, run vault-drill init --backup-every 30min.',
  },
  {
    reasons: ['too-few-requests'],
    cause: 'The limit is shorter than the time between two requests.',
    action: 'Choose a longer limit, such as 1 s.',
  },
  {
    reasons: ['few-writes', 'few-responses'],
    cause: 'The clients sent or completed too few requests.',
    action: 'Free memory and CPU, and run it again alone.',
  },
  {
    reasons: ['no-witness', 'fault-ended', 'not-healed'],
    cause: 'A fault did not take effect, ended early, or could not be healed.',
    action:
      'If the fault is a function, let its probe use what the function breaks. Otherwise remove the cause that the verdict names, or run it again alone.',
  },
  {
    reasons: ['interference', 'early-outage', 'early-election'],
    cause: 'The cluster was not steady: a person, another program or the load disturbed it.',
    action: 'Close other programs or lower the load, and run it again alone.',
  },
  {
    reasons: ['node-down', 'unexplained-outage'],
    cause: 'A server stopped or clients lost service, and no fault or step explains it.',
    action:
      'Read the logs of the nodes, and any goroutine dump beside them. If they show nothing, run it again alone.',
  },
  {
    reasons: ['input-changed', 'clock-set'],
    cause: "A file of the run, or the host's clock, changed during the run.",
    action: 'Run it again.',
  },
  {
    reasons: ['foreign-snapshot'],
    cause: 'The restored snapshot is not one that this run saved.',
    action:
      'Check which snapshot the procedure chooses. vault-drill sees only restores by vault, bao and curl.',
  },
  {
    reasons: ['not-read-back'],
    cause: 'The data could not be read back or compared.',
    action: 'Read the logs of the nodes. Often the repair was not complete.',
  },
  {
    reasons: ['not-repaired'],
    cause:
      'vault-drill healed the fault during the outage, or a procedure began during a failover.',
    action:
      'For an RTO, give the incident a "repair", or state how long its fault "lasts". For a failover, wait with "await drill.served()".',
  },
  {
    reasons: ['no-fault', 'no-objective'],
    cause: 'The scenario injects no fault or enforces no objective, so it proves nothing.',
    action: 'See docs/tutorials/scenario.md.',
  },
  {
    reasons: ['not-tested', 'doubt'],
    cause: 'An objective could not see the fault, or the run lacked a prerequisite, such as a key.',
    action: 'Change or provide what the verdict names, and run it again.',
  },
  {
    reasons: ['stopped'],
    cause: 'You or CI stopped the run.',
    action: 'Continue with vault-drill run --resume FOLDER. A snapshot test starts over.',
  },
]

/** Returns what to do about an inconclusive run, and `undefined` for any other result. */
export function findAdvice({ result, reasons: [reason], cluster }: Verdict): string | undefined {
  if (result !== 'inconclusive') return undefined
  // `ADVICE` assumes a sandbox, where a run can simply be repeated. A watch gets other advice.
  if (cluster !== undefined) return 'Before the next drill, read docs/watch.md.'
  return ADVICE.find(({ reasons }) => reasons.some((each) => each === reason))?.action
}
