about: >-
  Without its isolation, the temporary server of recover-secrets drops a database user that is in
  use. The scenario "lease" shows that it does not with the isolation.
files: checkout
runs:
  - edits: [[runbook/bin/temporary-server, "user=user, group=group", "user=user, group=own_group"]]
    command: run lease --project tests/scenarios --product vault
    result: failed
    fails-with: [{ check: user-kept }]
