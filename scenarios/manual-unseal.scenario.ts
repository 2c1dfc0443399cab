import {
  crash,
  type Drill,
  kmsKeyPendingDeletion,
  noLostWrites,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { waitUntilSealed } from './support/sealed.ts'

export default scenario('Shamir unseal: all servers restart sealed, and key holders unseal them', {
  keywords: ['unseal', 'key shares'],
  suites: ['nightly'],
  cluster: { seal: 'shamir' },
  objectives: [rto(), noLostWrites()],
  steps: [
    step('all servers crash, and are unsealed', crashAndUnseal, {
      uses: [crash('all'), kmsKeyPendingDeletion(), runbook('unseal-nodes')],
    }),
  ],
})

async function crashAndUnseal(drill: Drill): Promise<void> {
  // With KMS auto-unseal, only a procedure of the user runs here, while the key is lost.
  const hasKms = drill.cluster.setup.seal === 'awskms'
  await drill.inject(...(hasKms ? [kmsKeyPendingDeletion()] : []), crash('all'))
  // The unseal procedure expects running servers, so start them if no service manager does.
  if (drill.cluster.names.service.restart === 'no') await drill.heal({ only: 'crash' })
  await waitUntilSealed(drill)
  await drill.runProcedure('unseal-nodes')
  await drill.served()
}
