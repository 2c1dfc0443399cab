server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
  secrets:
    secret/payments/db: { user: payments }
    legacy/billing: { user: billing }
objectives: { rto: 30min, rpo: 1h }
runbook:
  folder: .
  logged-in: true
