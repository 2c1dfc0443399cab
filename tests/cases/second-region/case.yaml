about: KMS replicates no alias, and S3 replicates no object with SSE-KMS unless the rule opts in. A
  drill notices each omission before the region is lost.
files: checkout
runs:
  - name: second-alias-not-moved
    edits:
      - [runbook/rotate-kms-key.md, "$(cat other-regions) $region", "$region"]
    command: run region:key-replaced --product vault --project tests/scenarios
    result: failed
    fails-with:
      - { check: postcondition:kms-key-new }
    prints: [the alias in us-west-2 points to]

  - name: encrypted-backups-not-replicated
    edits:
      - - harness/cluster/aws/replication.ts
        - "SseKmsEncryptedObjects: { Status: 'Enabled' }"
        - "SseKmsEncryptedObjects: { Status: 'Disabled' }"
    command: run region:weekly-check --product vault --project tests/scenarios
    result: failed
    fails-with:
      - { procedure: check-readiness, step: 4 }
    prints: [whose replication status is not set]
