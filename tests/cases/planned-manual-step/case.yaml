about: >
  A maintenance page waits 30 min for people. That time belongs to a planned outage only if the
  outage does not end by itself.
runs:
  - name: no-quorum
    command: run maintenance.scenario.ts
    result: failed
    prints: [lasted throughout the manual step]
  - name: election
    title: only the leader is stopped
    edits:
      [
        [
          grow-disks.md,
          "nodes='vault-1 vault-3'",
          "nodes=$(vault operator raft list-peers | awk '/leader/ { print $1 }')",
        ],
      ]
    command: run maintenance.scenario.ts
    result: passed
