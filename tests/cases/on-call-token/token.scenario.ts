import { type Drill, runbook, scenario, step } from 'vault-drill'

/** Runs commands on the operator's host. */
const run = async ({ cluster }: Drill, commands: string) =>
  (await cluster.operator()).script(`bash -ec '. ~/runbook/start.sh; ${commands}'`, 60_000)

export default scenario('The key holders generate a root token twice', {
  objectives: [],
  steps: [
    step('the on-call token has the policy on-call', async (drill) => {
      const rules = await run(drill, 'cat ~/runbook/oncall-policy.hcl')
      await drill.vault.addPolicy({ name: 'on-call', rules })
      const { auth } = await drill.vault.tokenCreateOrphan({ policies: ['on-call'] })
      const content = auth.client_token
      await (await drill.cluster.operator()).put([{ path: '/tmp/token', content, mode: 0o600 }])
      await run(drill, 'cp /tmp/token ~/.vault-token')
    }),
    runbook('generate-root-token'),
    step('the token is kept, and is then revoked', (drill) =>
      run(drill, 'cmp /tmp/token ~/.vault-token; vault token revoke -self'),
    ),
    runbook('generate-root-token'),
    step('a new token works, and the old token has a copy', (drill) =>
      run(drill, 'vault operator raft list-peers; cmp /tmp/token ~/.vault-token.~1~'),
    ),
  ],
})
