about: The check is `A && B || C`, and A fails. The text handles that.
setup: node "$CHECKOUT/tests/support/save-snapshot.ts"
runs:
  - command: snapshot test backup.snap --shares-fd 3 3< keys
    result: passed
    prints: [check-backup.md 1. Our check]
