import { Secret } from '../../harness/lib/secret.ts'
import { SshCluster } from '../../harness/live/ssh/ssh-cluster.ts'
import type { LiveSession } from '../../harness/live/ssh/types.ts'
import { StopSwitch } from '../../harness/live/stop-switch.ts'

/** Returns a live cluster that has no connection to any node. Its procedures run on this host. */
export function createHostlessCluster(overrides: Partial<LiveSession> = {}): SshCluster {
  const clientsToken = new Secret('token-of-the-clients')
  const session: LiveSession = {
    data: { run: 'drill', product: 'vault', version: '', options: {}, clientsToken, awsUrl: '' },
    endpoints: {},
    faults: [],
    longestMs: 0,
    clientPath: '',
    backups: { location: '', mountId: '', listNew: async () => [], listAll: async () => [] },
    environment: process.env,
    stop: new StopSwitch(),
    checkInputs() {},
    async end() {},
    ...overrides,
  }
  return new SshCluster(session, [], async () => {})
}
