about: >
  Each node has a leftover environment file with another Raft ID. recover-quorum once wrote that ID
  into peers.json, and the only survivor could not lead.
runs:
  - command: run quorum-loss:disks-lost
    result: passed
