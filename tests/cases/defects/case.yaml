about: These scenarios contain a defect of the cluster, which the run must find.
files: checkout
runs:
  - name: latency
    command: run twins:latency --project tests/scenarios --product vault
    result: failed
    fails-with: [{ objective: p99, reason: slow-requests }]
  - name: pauses
    command: run twins:pauses --project tests/scenarios --product vault
    result: failed
    fails-with: [{ objective: p99, reason: slow-requests }]
  - name: spins
    command: run twins:spins --project tests/scenarios --product vault
    result: failed
    prints: [AGAIN twins:spins]
    fails-with: [{ objective: p99, reason: slow-requests }]
  - name: hangs-once
    title: the leader's own load makes the host busy, so the scenario runs again
    command: run twins:hangs-once --project tests/scenarios --product vault
    alone: true
    result: passed
    prints: [FLAKY twins:hangs-once, in the first attempt]
  - name: failover
    command: run twins:failover --project tests/scenarios --product vault
    result: failed
    fails-with: [{ objective: failover, reason: slow-recovery }]
  - name: old-disk-vault
    command: run old-disk --project tests/scenarios --product vault
    alone: true
    result: failed
    # The node has other data than its peers, or it never applies their writes.
    prints: &diverged [[have different data on disk, all nodes have applied the same writes]]
  - name: old-disk-openbao
    command: run old-disk --project tests/scenarios --product openbao
    alone: true
    result: failed
    prints: *diverged
