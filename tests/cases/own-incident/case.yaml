about: The examples pass. The RTO of a fault that only the probe sees can be missed.
setup: |
  cp -r "$CHECKOUT"/examples/. .
  sed '/^ *repair:/d; /^ *lasts:/d' node-id-changed.scenario.ts > node-id-changed-without-remedy.scenario.ts
runs:
  - name: examples
    command: run ./role-locked.scenario.ts ./mount-replaced.scenario.ts ./kv-upgraded.scenario.ts
    result: passed
  - name: seal-migration
    command: run ./seal-migration.scenario.ts
    result: passed
  - name: data-file-moved
    command: run ./data-file-moved.scenario.ts
    result: passed
  - name: node-id-changed
    command: run ./node-id-changed.scenario.ts
    result: passed
  - name: node-id-changed-without-remedy
    command: run ./node-id-changed-without-remedy.scenario.ts --quick
    result: failed
    prints: [probe still fails]
  - name: slow
    command: run ./role-locked.scenario.ts --limit rto=200ms
    result: failed
    fails-with: [{ objective: rto, reason: slow-recovery }]
  - name: fails-by-itself
    command: run ./fails-by-itself.scenario.ts
    result: inconclusive
    prints: [["the probe had just failed", "the probe must pass before the fault"]]
