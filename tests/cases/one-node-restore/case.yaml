about: >
  A single node has no health check. The load balancer once kept it down after the runbook had
  admitted the clients again.
runs:
  - command: run full-restore
    result: passed
