import { incident, rto, scenario, step } from 'vault-drill'

const CA = { common_name: 'shop', key_type: 'ec' }
let bundle = ''

export default scenario('The PKI mount is deleted, and its CA is imported again', {
  steps: [
    step('the shop has a CA', async ({ vault }) => {
      await vault.write('sys/mounts/pki', { type: 'pki' })
      const { data } = await vault.write('pki/root/generate/exported', CA)
      bundle = `${data.private_key}\n${data.certificate}`
    }),
    incident('the mount is deleted', {
      inject: ({ vault }) => vault.delete('sys/mounts/pki'),
      probe: ({ vault }) => vault.read('pki/issuer/default'),
      async repair({ vault }) {
        await vault.write('sys/mounts/pki', { type: 'pki' })
        await vault.write('pki/config/ca', { pem_bundle: bundle })
      },
      objectives: [rto('1min')],
    }),
  ],
})
