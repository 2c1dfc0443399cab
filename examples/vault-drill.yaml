objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min }
server: { raft: { performance-multiplier: 1 } }
runbook:
  folder: runbook
  logged-in: true
  side-effects:
    # The fault does not touch this policy, so the change has to be declared.
    update-policy: [changes policies shop]
    # A migration stores the keys and the configuration of another seal.
    migrate-seal: [changes settings core/*, removes entries core/*]
