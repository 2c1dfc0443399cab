about: A step refers to another section, and one total stands for all manual time.
runs:
  - command: runbook show start-nodes
    result: passed
    prints: [systemctl start vault, "(manual-time) (manual step, 5 min)"]
  - title: the section would not run
    edits: [[vault-drill.yaml, "follow: 2 Start", ""]]
    command: runbook show start-nodes
    result: refused
    prints: ['refers to the section "2 Start"']
  - edits: [[vault-drill.yaml, "follow: 2 Start", "follow: 1 A server"]]
    command: runbook show start-nodes
    result: refused
    prints: [refers to itself]
  - edits: [[vault-drill.yaml, 15min, 9min]]
    command: runbook show start-nodes
    result: refused
    prints: ["is 9 min, but the steps state 10 min (lines 7)"]
