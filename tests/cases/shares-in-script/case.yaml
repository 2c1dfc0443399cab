about: A script unseals with key shares, and nobody has stated how long the key holders take.
runs:
  - command: run quorum-loss:disks-kept
    result: inconclusive
    prints: [Assemble the key holders]
