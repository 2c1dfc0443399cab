about: A restore page ends by revoking the root token. The drill's checks must not depend on that token.
runs:
  - name: declared
    command: run full-restore --quick
    result: passed
