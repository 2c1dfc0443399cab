import { kill, noLostWrites, rto, runbook, scenario } from 'vault-drill'

export default scenario('Shamir unseal: all servers restart sealed, and key holders unseal them', {
  keywords: ['unseal', 'key shares'],
  suites: ['nightly'],
  cluster: { seal: 'shamir' },
  fault: kill('all'),
  repair: runbook('unseal-nodes'),
  objectives: [rto(), noLostWrites()],
})
