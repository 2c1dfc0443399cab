import { incident, rto, runbook, scenario, step } from 'vault-drill'

const rules = 'path "secret/data/shop/*" { capabilities = ["read"] }'
let token = ''

export default scenario('The shop loses its policy', {
  steps: [
    step('the shop has a secret, a policy and a token', async ({ vault }) => {
      await vault.write('secret/data/shop/db', { data: { user: 'shop' } })
      await vault.addPolicy({ name: 'shop', rules })
      token = (await vault.tokenCreate({ policies: ['shop'] })).auth.client_token
    }),
    incident('the policy is deleted', {
      inject: ({ vault }) => vault.removePolicy({ name: 'shop' }),
      probe: ({ vaultAs }) => vaultAs(token).read('secret/data/shop/db'),
      repair: runbook('./restore-policy.md'),
      objectives: [rto('1min')],
    }),
  ],
})
