objectives: { rto: 1h, rpo: 2h }
server: { product: vault, version: 2.0.1 }
backups: { location: s3://acme-snapshots/, every: 1h, retention: 30d }
runbook:
  procedures:
    backup:
      run: ./backup.sh
  setup: ./setup.sh
