about: With "hosts", Terraform would run on the host that it has to create.
runs:
  - command: run full-restore --dry-run
    result: refused
    prints: [runs on a host that is lost, "hosts: operator"]
  - name: corrected
    edits:
      [
        [
          vault-drill.yaml,
          "hosts: down,",
          "hosts: down, steps: { Order a new machine: { hosts: operator } },",
        ],
      ]
    command: run full-restore --dry-run
    result: passed
