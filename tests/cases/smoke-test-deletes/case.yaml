about: The smoke test of a repair overwrites one of the team's secrets, and deletes another.
runs:
  - command: run standby-loss
    result: failed
    prints: [changed the secret legacy/billing, removed the secret secret/payments/db]
    fails-with: [{ check: side-effects }]
  - name: corrected
    title: the smoke test uses its own secrets
    edits:
      - [start-nodes.md, legacy/billing, legacy/smoke-test]
      - [start-nodes.md, secret/payments/db, secret/smoke-test]
    command: run standby-loss
    result: passed
