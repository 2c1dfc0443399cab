about: A repair leaves a quota, a root token, and a role with a misspelled policy.
runs:
  - command: &command run standby-loss
    result: failed
    only: true
    prints: [sys/quotas/rate-limit/recovery, added the root token, auth/apps/role/shop]
    fails-with: [{ check: side-effects }]
  - name: corrected
    title: an EXIT trap revokes the token
    edits:
      - [start-nodes.md, interval=1h, "interval=1h\nvault delete sys/quotas/rate-limit/recovery"]
      - [
          start-nodes.md,
          "-field=token > /dev/null",
          "-field=token > token\ntrap 'vault token revoke $(cat token)' EXIT",
        ]
      - [start-nodes.md, shpo, shop]
    command: *command
    result: passed
