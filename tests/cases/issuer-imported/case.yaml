about: A PKI mount is lost, and the repair imports its CA again. Vault gives the issuer and its key new IDs.
runs:
  - command: run ./ca.scenario.ts --quick
    result: passed
  - name: new-ca
    title: the repair generates another CA
    edits:
      - [
          ca.scenario.ts,
          "'pki/config/ca', { pem_bundle: bundle }",
          "'pki/root/generate/internal', CA",
        ]
    command: run ./ca.scenario.ts --quick
    result: failed
    prints: [pki/issuers/, is missing]
