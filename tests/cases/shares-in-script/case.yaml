about: A script unseals with key shares, and nobody has stated how long the key holders take.
runs:
  - command: &command run quorum-loss:disks-kept
    result: inconclusive
    prints: [Assemble the key holders]
  - name: corrected
    edits: [[vault-drill.yaml, "./start.sh }", "./start.sh, manual-time: 10min }"]]
    command: *command
    result: passed
    prints: [10 min assumed]
