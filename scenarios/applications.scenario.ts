import { join } from 'node:path'
import {
  applicationRecovery,
  hostDestroyed,
  incident,
  rpo,
  rto,
  runbook,
  type ScenarioOptions,
  scenario,
  step,
  wait,
} from 'vault-drill'
import { AUDIT_TOOLS, shipAuditLogs } from './support/audit-logs.ts'

/** Returns the absolute path of a file of the example clients. */
export const example = (path: string): string => join(import.meta.dirname, 'applications', path)
export const setup = example('setup.sh')
/** Defines the example client in `applications/NAME/compose.yaml`. */
export const inCompose = (name: string) => ({
  name,
  compose: example(`${name}/compose.yaml`),
  setup,
})

export const FULL_RESTORE = {
  keywords: ['clients', 'vault agent', 'proxy', 'hvac', 'node-vault', 'approle', 'lockout'],
  steps: [
    runbook('backup'),
    incident(hostDestroyed('all'), { repair: runbook('restore-cluster') }),
  ],
  objectives: [rto(), rpo(), applicationRecovery()],
} satisfies ScenarioOptions

const WITH_AFTER_RESTORE = {
  ...FULL_RESTORE,
  suites: ['weekly'],
  requires: ['logins'], // the nodes forward their audit logs
  cluster: { tools: AUDIT_TOOLS },
  steps: [
    step('the nodes forward their audit logs', shipAuditLogs),
    runbook('backup'),
    incident(hostDestroyed('all'), {
      repair: [
        runbook('restore-cluster'),
        step('clients are served', ({ served }) => served()),
        wait('30s', 'clients with a lost secret ID lock their role'),
        runbook('after-restore'),
      ],
    }),
  ],
} satisfies ScenarioOptions

export default {
  repaired: scenario('A restore locks out example applications, and the runbook recovers them', {
    ...WITH_AFTER_RESTORE,
    applications: [
      inCompose('agent-token-file'),
      { ...inCompose('agent-template'), name: 'agent-new-secret-id', deploy: example('deploy.sh') },
      // This client has a valid secret ID, but shares the role that another client locks out.
      inCompose('agent-template'),
    ],
  }),
  'after-restore': scenario(
    'Your applications recover from a snapshot restore',
    WITH_AFTER_RESTORE,
  ),
}
