/** Cluster options for a test that measures no failover. They save about 20 s at each start. */
export const TUNED_CLUSTER = {
  raftMultiplier: 1,
  autopilotMs: 500,
  healthCheck: {
    intervalMs: 500,
    timeoutMs: 900,
    fall: 2,
    rise: 1,
    closesConnections: true,
    standbys: false,
  },
}
