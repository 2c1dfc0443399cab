about: A backup job works today, with credentials that run out.
runs:
  - name: not-periodic
    title: the token has a maximum TTL, and the job also hides its failure
    edits: [[backup.sh, "snapshot save /var/tmp/v.snap", "snapshot save /var/tmp/v.snap || true"]]
    command: &command run ./job.scenario.ts --quick
    result: failed
    fails-with: [{ check: token-expires }, { check: "postcondition:fails-safely" }]
    prints: [expires at its maximum TTL, it ended without an error]
  - name: token-role
    title: a token role makes the token periodic
    edits:
      - - setup.sh
        - vault token create -field=token -orphan -policy=b -ttl=720h
        - |-
          vault write auth/token/roles/b allowed_policies=b token_period=24h orphan=true
          vault token create -field=token -role=b
    command: *command
    result: passed
  - name: secret-id
    title: the job logs in with a secret ID that has a TTL
    edits:
      - - setup.sh
        - vault token create -field=token -orphan -policy=b -ttl=720h
        - |-
          vault auth enable approle
          vault write auth/approle/role/b role_id=b token_policies=b secret_id_ttl=24h
          vault write -f -field=secret_id auth/approle/role/b/secret-id
      - - backup.sh
        - cat /etc/backup-token
        - vault write -field=token auth/approle/login role_id=b secret_id=@/etc/backup-token
    command: *command
    result: failed
    fails-with: [{ check: token-expires }]
    only: true
    prints: [secret ID of the backup job expires in 24 h]
