about: A job uploads to the team's own S3 address, with a client that is not the AWS CLI.
runs:
  - name: endpoint
    command: run runbook:backup
    result: passed
