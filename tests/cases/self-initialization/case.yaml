about: OpenBao's "initialize" block can start a second cluster, which the sandbox cannot show.
runs:
  - command: run node-replacement:standby --dry-run
    result: passed
    prints: ["vault.hcl:32: ", start a second cluster]
