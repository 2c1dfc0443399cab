about: The procedure enters key shares when the KMS is down. It once passed on a Shamir cluster.
runs:
  - command: runbook import "DR.md#Unseal by hand when the KMS is down" --write
    result: passed
    prints: [Which seal do your servers have]
  - command: run manual-unseal --dry-run
    result: refused
    prints: [needs to know the seal]
  - name: kms
    edits: [[vault-drill.yaml, "# seal", "seal: awskms"]]
    command: run manual-unseal
    result: failed
    prints: [vault operator unseal]
