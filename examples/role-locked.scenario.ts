// After hashicorp/vault #26164: five failed logins lock a role for all its clients.
import { incident, rto, runbook, scenario, step } from 'vault-drill'

const shop = { role_id: 'shop', secret_id: '' }

export default scenario('One pod with an old secret ID locks the shop out', {
  steps: [
    step('the shop has an AppRole', async ({ vault }) => {
      await vault.write('sys/auth/approle', { type: 'approle' })
      await vault.write('auth/approle/role/shop', { role_id: 'shop' })
      shop.secret_id = (await vault.write('auth/approle/role/shop/secret-id', {})).data.secret_id
    }),
    incident('an old pod retries its login', {
      async inject({ vault }) {
        const old = { ...shop, secret_id: 'expired' }
        for (let i = 0; i < 20; i++) await vault.write('auth/approle/login', old).catch(() => {})
      },
      probe: ({ vault }) => vault.write('auth/approle/login', shop),
      repair: runbook('unlock-role'),
      objectives: [rto('1min')],
    }),
  ],
})
