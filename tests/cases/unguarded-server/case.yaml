about: >-
  Without its guard, the temporary server of recover-secrets drops a database user that is in use.
  The scenario "lease" shows that it does not with the guard.
files: checkout
runs:
  - edits:
      [
        [
          runbook/bin/checks/backups.py,
          "not any(map(accepts_connections",
          "True or any(map(accepts_connections",
        ],
      ]
    command: run lease --project tests/scenarios --product vault
    result: failed
    fails-with: [{ check: user-kept }]
