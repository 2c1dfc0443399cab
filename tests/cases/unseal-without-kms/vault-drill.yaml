objectives: { rto: 30min, rpo: 1h }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
  # seal
runbook:
  procedures:
    unseal-nodes:
      file: "DR.md#Unseal by hand when the KMS is down"
      steps:
        Assemble the key holders: { takes: 10min }
  substitutions:
    <key>: $(drill-value next-key-share)
