objectives:
  rto: 8h
  rpo: 12h
backups:
  every: 6h
  location: s3://rc-backups/openbao/
  endpoint: https://s3.storage.northmoor.example
server:
  product: openbao
  version: 2.6.2
  seal: transit
  config: openbao.hcl
site:
  replaces-hosts: stopped
  hosts: [bao1.rc.northmoor.example, bao2.rc.northmoor.example, bao3.rc.northmoor.example]
  node-ids: [bao1, bao2, bao3]
  unit: openbao
runbook:
  tools: [python3-boto3, python3-requests]
  setup: |
    useradd -m baosnap; install -D baosnap.ini /etc/baosnap/baosnap.ini; install -D baosnap.py /opt/baosnap/baosnap.py
    ./first-run.sh
  procedures:
    backup:
      run: ./baosnap.py
    restore-cluster:
      file: RestoringOpenBao.md#*
  may-fail:
    bao status: [2]
  substitutions:
    bao login: bao login $(drill-value new-root-token)
    bao login -method=ldap username=$USER: bao login $(drill-value root-token)
    bao_YYYY-MM-DD_HHMM.snap: $(drill-value snapshot-name)
    /opt/baosnap/venv/bin/python: python3
