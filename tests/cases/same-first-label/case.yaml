about: >
  The host names differ only in their domain. two-clusters once compared only the first label, and
  removed the real leader from Raft.
runs:
  - command: run second-init
    result: passed
