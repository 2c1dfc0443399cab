about: A smoke test checks with "!" that a token without rights cannot write.
runs:
  - name: correct
    command: &command run standby-loss
    result: passed
    prints: [negated with !]
  - name: ignored
    edits:
      - [start-nodes.md, "! VAULT_TOKEN", VAULT_TOKEN]
      - [start-nodes.md, data=x, data=x || true]
    command: *command
    result: failed
    fails-with: [{ check: postcondition:no-write-refused }]
