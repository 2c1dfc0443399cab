/** Cluster options for a test that measures no failover. They save about 20 s at each start. */
export const TUNED_CLUSTER = { raftMultiplier: 1, autopilotMs: 500 }
