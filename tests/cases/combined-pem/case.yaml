about: One file has the certificate and its key. renew-certificate once overwrote the certificate with the key.
runs:
  - command: run certificate:renewed
    result: passed
