import { kill, noLostWrites, rto, runbook, scenario } from 'vault-drill'

export default scenario('All servers restart sealed, and people unseal them with key shares', {
  suites: ['nightly'],
  cluster: { seal: 'shamir' },
  fault: kill('all'),
  repair: runbook('unseal-nodes'),
  objectives: [rto(), noLostWrites()],
})
