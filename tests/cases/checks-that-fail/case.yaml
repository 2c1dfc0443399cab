about: The snapshot has no mount `payments/`, so the team's checks of it fail.
setup: node "$CHECKOUT/tests/support/save-snapshot.ts"
runs:
  - command: snapshot test backup.snap --shares-fd 3 3< keys
    result: failed
    prints: [The password of the payment database is there, preflight capability check returned 403]
