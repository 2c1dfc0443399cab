import {
  hostDestroyed,
  hours,
  lossWindow,
  minutes,
  recovery,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'

export default scenario('All nodes are lost with their disks, and come back from the backup', {
  source: 'RB 4.1',
  suites: ['smoke', 'nightly', 'runbook'],
  before: runbook('backup'),
  fault: hostDestroyed('all'),
  repair: runbook('restore-cluster'),
  objectives: [
    recovery(minutes(15), { source: 'HLD, complete cluster loss', includesManualSteps: true }),
    // Three times what it takes on two cores, so that a slow restore is seen.
    recovery(seconds(90), { id: 'machines', source: 'ours' }),
    lossWindow(hours(1), { source: 'RB 1' }),
    // The job of the document runs once a day.
    lossWindow(hours(1), {
      id: 'daily-job',
      source: 'RB 3.1',
      isInformational: true,
      backupEveryMs: hours(24),
    }),
  ],
  deadlineMs: minutes(8),
})
