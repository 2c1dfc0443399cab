about: A rolling restart restarts all nodes at once. The outage is shorter than the failover limit.
runs:
  - command: &command run runbook:rolling-restart
    result: failed
    fails-with: [{ check: postcondition:quorum-kept }]
  - name: corrected
    edits:
      - - restart.sh
        - "vault &"
        - 'vault; until curl -sf "https://$node:8200/v1/sys/health?standbyok=true"; do sleep 1; done; sleep 3'
    command: *command
    result: passed
