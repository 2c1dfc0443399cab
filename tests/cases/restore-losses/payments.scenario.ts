import { hostDestroyed, incident, rpo, rto, runbook, scenario, step } from 'vault-drill'

let [serial_number, ciphertext, secret_id] = ['', '', '']

const succeeds = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  )

export default scenario('What payments loses when all nodes are lost', {
  steps: [
    step('a certificate is issued', async ({ vault }) => {
      const { data } = await vault.write('pki/issue/services', { common_name: 'payments' })
      serial_number = data.serial_number
    }),
    runbook('backup'),
    step('the hour after the backup', async ({ vault }) => {
      await vault.write('transit/keys/cards/rotate', {})
      const encrypted = await vault.write('transit/encrypt/cards', { plaintext: btoa('a card') })
      ciphertext = encrypted.data.ciphertext
      await vault.write('pki/revoke', { serial_number })
      secret_id = (await vault.write('auth/approle/role/payments/secret-id', {})).data.secret_id
    }),
    incident(hostDestroyed('all'), {
      repair: runbook('restore-cluster'),
      objectives: [rto(), rpo()],
    }),
    step('the server confirms each loss', async ({ vault, check }) => {
      await check('the card can be decrypted', false, () =>
        succeeds(vault.write('transit/decrypt/cards', { ciphertext })),
      )
      await check('the time of the revocation', 0, async () => {
        return (await vault.read(`pki/cert/${serial_number}`)).data.revocation_time
      })
      await check('the secret ID logs in', false, () =>
        succeeds(vault.write('auth/approle/login', { role_id: 'payments', secret_id })),
      )
    }),
  ],
})
