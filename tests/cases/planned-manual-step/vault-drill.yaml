objectives: { rto: 1h, rpo: 1h, failover: 1min }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 1s }
# For some seconds, the load balancer routes to both the former and the new leader.
site: { health-check: { fall: 5 } }
runbook: { logged-in: true }
