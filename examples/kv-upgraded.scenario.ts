// After hashicorp/vault #4516: version 2 of the KV engine has other paths, so old policies fail.
import { incident, rto, runbook, scenario, step } from 'vault-drill'

const paths = ['shop/db', 'shop/data/db']
let token = ''

export default scenario('A KV mount gets versioning, and its policy no longer matches', {
  steps: [
    step('the shop reads a mount of version 1', async ({ vault }) => {
      await vault.write('sys/mounts/shop', { type: 'kv' })
      await vault.write('shop/db', { user: 'shop' })
      await vault.addPolicy({ name: 'shop', rules: 'path "shop/db" { capabilities = ["read"] }' })
      token = (await vault.tokenCreate({ policies: ['shop'] })).auth.client_token
    }),
    incident('versioning is enabled', {
      inject: ({ vault }) => vault.write('sys/mounts/shop/tune', { options: { version: '2' } }),
      probe: ({ vaultAs }) => Promise.any(paths.map((path) => vaultAs(token).read(path))),
      repair: runbook('update-policy'),
      objectives: [rto('1min')],
    }),
  ],
})
