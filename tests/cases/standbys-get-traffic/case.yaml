about: The runbook also works if the load balancer sends clients to standbys. OpenBao's may serve stale reads.
runs:
  - command: run leader-crash balancer-lost full-restore --product openbao
    result: passed
