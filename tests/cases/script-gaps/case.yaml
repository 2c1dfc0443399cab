about: A correct script needs what the sandbox lacks, and hides each error. That is never a failure.
setup: echo BUCKET=real > .env
runs:
  - name: foreseen
    edits: [[backup.sh, ". ./.env", ". ./.env; restic version"]]
    command: run runbook:backup --dry-run
    result: passed
    prints: ["names .env, which is not copied", 'calls "restic"']
  - name: hidden-file
    command: &command run runbook:backup
    result: refused
    prints: ["names .env, which is not copied"]
  - name: host
    edits:
      - &env [vault-drill.yaml, "runbook:", "runbook:\n  setup: echo BUCKET=acme-snapshots > .env"]
      - [
          backup.sh,
          ". ./.env",
          ". ./.env; curl -sf https://ping.example.net 2> /dev/null || exit 1",
        ]
    command: *command
    result: refused
    prints: [the sandbox has no host ping.example.net]
  - name: program
    edits: [*env, [backup.sh, ". ./.env", ". ./.env; restic version > /dev/null 2>&1 || true"]]
    command: *command
    result: refused
    prints: ['the sandbox has no "restic"']
  - name: own-ca
    edits:
      - *env
      - - backup.sh
        - ". ./.env"
        - |-
          openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=acme -keyout /tmp/key -out /tmp/ca 2> /dev/null
          curl -sf --cacert /tmp/ca "$VAULT_ADDR/v1/sys/health" || exit 1
    command: *command
    result: refused
    prints: [a TLS handshake failed]
  - name: corrected
    title: the host trusts the CA, and the script goes on without its ping
    edits:
      - *env
      - - backup.sh
        - ". ./.env"
        - . ./.env; curl -sf "$VAULT_ADDR/v1/sys/health"; curl -sf https://ping.example.net || true
    command: *command
    result: passed
    prints: [ping.example.net was not checked]
  - name: mistake
    edits: [*env, [backup.sh, "save /tmp/now.snap", "save /tmp/new.snap"]]
    command: *command
    result: failed
    fails-with: [{ procedure: backup, step: 1 }]
  - name: login
    edits:
      - *env
      - [
          backup.sh,
          ". ./.env",
          &login ". ./.env; vault write auth/jobs/login role_id=a &> /dev/null || exit 1",
        ]
    command: *command
    result: refused
    prints: [the sandbox has no auth method auth/jobs/]
  - name: login-provided
    edits:
      - - vault-drill.yaml
        - "runbook:"
        - |-
          runbook:
            setup: |
              echo BUCKET=acme-snapshots > .env
              vault auth enable -path=jobs approle
              vault write auth/jobs/role/a role_id=a bind_secret_id=false token_bound_cidrs=0.0.0.0/0
      - [backup.sh, ". ./.env", *login]
    command: *command
    result: passed
  - name: meant-for-a-node
    edits: [*env, [backup.sh, ". ./.env", ". ./.env; export VAULT_ADDR=https://127.0.0.1:8200"]]
    command: *command
    result: refused
    prints: ['add "hosts: leader"']
