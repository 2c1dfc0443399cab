import { scenario } from 'vault-drill'
import { example, FULL_RESTORE, inCompose, setup } from '../../scenarios/applications.scenario.ts'

export default {
  resilient: scenario('Example clients recover from a restore by themselves', {
    ...FULL_RESTORE,
    cluster: { tools: ['python3-hvac'] },
    applications: [
      inCompose('hvac'),
      {
        name: 'node-vault',
        command: 'node service.js',
        url: 'http://127.0.0.1:$PORT/',
        folder: example('node-vault'),
        setup,
      },
      { ...inCompose('agent-template'), setup: example('short-tokens.sh') },
      { ...inCompose('proxy'), setup: example('short-tokens.sh') },
    ],
  }),
}
