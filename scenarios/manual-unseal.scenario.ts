import { kill, minutes, noLostWrites, recovery, runbook, scenario } from 'vault-drill'

export default scenario('All servers restart sealed, and people unseal them with key shares', {
  source: 'RB 5.2',
  suites: ['nightly', 'runbook'],
  cluster: { seal: 'shamir' },
  fault: kill('all'),
  repair: runbook('unseal-nodes'),
  objectives: [
    recovery(minutes(30), { source: 'RB 1', includesManualSteps: true }),
    noLostWrites({ source: 'RB 5.2' }),
  ],
})
