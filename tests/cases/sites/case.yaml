about: >-
  Each procedure passes with each seal and on each platform where its commands differ. The case
  "scenarios" has systemd with AWS KMS. sites.test.ts checks that no version is left out.
batch: true
runs:
  - name: shamir-repairs
    command: >-
      run standby-loss incident:data-owner data-file-locked out-of-memory second-init
      --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed
  - name: shamir-nodes
    command: >-
      run runbook:rolling-restart node-replacement:standby quorum-loss:disks-lost
      runbook:rotate-recovery-keys --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed
  - name: shamir-restores
    command: >-
      run deleted-secrets:tenant runbook:restore-in-place full-restore runbook:monthly-drill
      --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed
  - name: shamir-recovery-mode
    command: run incident:damaged-lease --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed
  - name: shamir-region
    command: run region:failback --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed
  - name: shamir-large
    command: run large:endless-join --project "$CHECKOUT/fixtures/projects/key-shares"
    result: passed

  - name: openbao-keys
    command: >-
      run runbook:check-readiness kms-key-compromised
      --project "$CHECKOUT/tests/scenarios" --product openbao
    result: passed

  - name: kubernetes-nodes
    command: >-
      run standby-loss runbook:rolling-restart node-replacement:standby quorum-loss:disks-lost
      --project "$CHECKOUT/tests/scenarios" --on kubernetes
    result: passed
  - name: kubernetes-restores
    command: >-
      run runbook:restore-in-place full-restore runbook:monthly-drill runbook:check-readiness
      deleted-backups --project "$CHECKOUT/tests/scenarios" --on kubernetes
    result: passed
  - name: kubernetes-upgrades
    command: >-
      run upgrade:abandoned upgrade:rolling
      --project "$CHECKOUT/tests/scenarios" --on kubernetes
    result: passed
  - name: kubernetes-transit
    command: run transit:sealed --project "$CHECKOUT/tests/scenarios" --on kubernetes
    result: passed

  - name: kubernetes-shamir-nodes
    command: >-
      run standby-loss runbook:rolling-restart node-replacement:standby quorum-loss:disks-lost
      --project "$CHECKOUT/fixtures/projects/key-shares" --on kubernetes
    result: passed
  - name: kubernetes-shamir-restores
    command: >-
      run runbook:restore-in-place full-restore runbook:monthly-drill
      --project "$CHECKOUT/fixtures/projects/key-shares" --on kubernetes
    result: passed
  - name: kubernetes-shamir-upgrades
    command: >-
      run upgrade:abandoned-shamir upgrade:shamir
      --project "$CHECKOUT/tests/scenarios" --on kubernetes
    result: passed
