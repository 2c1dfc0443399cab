about: A listener that also accepts TLS 1.2, as Vault's default does, passes the renewal of a certificate.
runs:
  - command: run certificate:renewed
    result: passed
