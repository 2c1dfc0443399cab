import { join } from 'node:path'
import {
  applicationRecovery,
  hostDestroyed,
  minutes,
  rpo,
  rto,
  runbook,
  type Scenario,
  scenario,
  seconds,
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
  before: runbook('backup'),
  fault: hostDestroyed('all'),
  repair: runbook('restore-cluster'),
  objectives: [rto(), rpo(), applicationRecovery()],
  deadlineMs: minutes(8),
} satisfies Partial<Scenario>

const WITH_AFTER_RESTORE = {
  ...FULL_RESTORE,
  suites: ['weekly'],
  deadlineMs: minutes(12), // the drill waits for a broken application at three manual steps
  requires: ['logins'], // the nodes forward their audit logs
  cluster: { tools: AUDIT_TOOLS },
  procedures: { backup: {}, 'restore-cluster': {}, 'after-restore': {} },
  async before(drill) {
    await shipAuditLogs(drill)
    await drill.runProcedure('backup')
  },
  async repair(drill) {
    await drill.runProcedure('restore-cluster')
    await drill.served()
    await drill.wait('clients with a lost secret ID lock their role', seconds(30))
    await drill.runProcedure('after-restore')
  },
} satisfies Partial<Scenario>

export default {
  repaired: scenario('after-restore brings back example clients that a restore has broken', {
    ...WITH_AFTER_RESTORE,
    applications: [
      inCompose('agent-token-file'),
      { ...inCompose('agent-template'), name: 'agent-new-secret-id', deploy: example('deploy.sh') },
      // This client has a valid secret ID, but shares the role that another client locks out.
      inCompose('agent-template'),
    ],
  }),
  'after-restore': scenario(
    'Your applications work after a restore and after-restore',
    WITH_AFTER_RESTORE,
  ),
}
