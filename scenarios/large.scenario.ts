/** A failure that needs a lot of data. The scenario overrides the project's synthetic data. */

import { hostDestroyed, incident, rpo, rto, runbook, scenario, syntheticData } from 'vault-drill'

export default {
  restore: scenario('Snapshot restore: all nodes are lost, with 500 MB', {
    suites: ['large'],
    keywords: ['size', 'scale'],
    cluster: { synthetic: syntheticData({ bytes: 500e6 }) },
    steps: [
      runbook('backup'),
      incident(hostDestroyed('all'), { repair: runbook('restore-cluster') }),
    ],
    objectives: [rto(), rpo()],
  }),
}
