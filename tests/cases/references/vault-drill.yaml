objectives: { rto: 30min, rpo: 1h }
runbook:
  procedures:
    start-nodes:
      file: DR.md#1 A server is down
      manual-time: 15min
      steps: { Follow section 2.: { follow: 2 Start } }
