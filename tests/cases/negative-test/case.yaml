about: A smoke test checks with "!" that a token without rights cannot write.
runs:
  - name: correct
    command: run standby-loss
    result: passed
    prints: [negated with !]
