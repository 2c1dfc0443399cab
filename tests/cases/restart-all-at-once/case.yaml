about: A rolling restart restarts all nodes at once. The outage is shorter than the failover limit.
runs:
  - command: run runbook:rolling-restart
    result: failed
    fails-with: [{ check: postcondition:quorum-kept }]
