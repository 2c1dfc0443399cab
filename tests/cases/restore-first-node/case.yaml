about: >
  A restore talks only to the first node, and so works only while that node leads. It must fail on a
  new cluster, and on one whose first node an earlier restore has made the leader.
runs:
  - name: new-cluster
    command: run runbook:restore-in-place
    result: failed
    prints: [raft snapshot restore]
  - name: reused-cluster
    command: run full-restore runbook:restore-in-place --parallel 1
    result: failed
    prints: [uses the cluster of an earlier scenario; vault-2 leads, raft snapshot restore]
  - name: corrected
    edits:
      [[restore.md, "https://vault-1:8200", "$(vault status -format=json | jq -r .leader_address)"]]
    command: run runbook:restore-in-place
    result: passed
