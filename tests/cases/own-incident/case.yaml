about: The examples pass. The RTO of a fault that only the probe sees can be missed.
setup: cp -r "$CHECKOUT"/examples/. .
runs:
  - name: examples
    command: run ./role-locked.scenario.ts ./mount-replaced.scenario.ts ./kv-upgraded.scenario.ts
    result: passed
  - name: slow
    command: run ./role-locked.scenario.ts --limit rto=200ms
    result: failed
    fails-with: [{ objective: rto, reason: slow-recovery }]
