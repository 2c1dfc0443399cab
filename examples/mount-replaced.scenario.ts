// After hashicorp/terraform-provider-vault #442: a plan replaces a mount, and so empties it.
import { incident, rpo, rto, runbook, scenario, step } from 'vault-drill'

export default scenario('Terraform replaces the mount of the shop', {
  steps: [
    step('the shop has a secret', async ({ vault }) => {
      await vault.write('sys/mounts/shop', { type: 'kv' })
      await vault.write('shop/db', { user: 'shop' })
    }),
    runbook('backup'),
    incident('the mount is replaced', {
      async inject({ vault }) {
        await vault.delete('sys/mounts/shop')
        await vault.write('sys/mounts/shop', { type: 'kv' })
      },
      probe: ({ vault }) => vault.read('shop/db'),
      repair: runbook('restore-in-place'),
      objectives: [rto(), rpo()],
    }),
  ],
})
