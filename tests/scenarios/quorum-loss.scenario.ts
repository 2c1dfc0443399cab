import builtIn from '../../scenarios/quorum-loss.scenario.ts'

export default {
  // With two survivors, recover-quorum has to handle more than one copy of the data.
  'three-of-five': { ...builtIn['disks-lost'], suites: [], cluster: { nodes: 5 } },
}
