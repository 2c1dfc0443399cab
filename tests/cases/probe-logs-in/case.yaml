about: The probe logs in and then reads, as an application does. The repair forgets the policy.
runs:
  - command: run ./login.scenario.ts
    alone: false # a probe that never passes is a miss on any host
    result: failed
    prints:
      - the drill waits up to 5 s for the probe
      - not recovered
      - balancer returned 403 for GET secret/data/shop/db
    fails-with: [{ objective: rto, reason: not-repaired }]
  - name: corrected
    title: the repair also writes the policy
    edits:
      - - restore-login.md
        - vault write auth
        - |-
          echo 'path "secret/data/shop/db" { capabilities = ["read"] }' | vault policy write shop -
          vault write auth
    command: run ./login.scenario.ts
    result: passed
