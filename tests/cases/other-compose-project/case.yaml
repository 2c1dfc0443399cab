about: The procedure starts the Compose project of a proxy, and nothing starts Vault.
runs:
  - command: run ./down.scenario.ts --quick
    result: refused
    prints: ["compose-file: PATH"]
  - name: declared
    edits:
      - &declared
        - vault-drill.yaml
        - "container: vault"
        - "container: { name: vault, service: vault, compose-file: /srv/stacks/vault/compose.yaml }"
    command: run ./down.scenario.ts --quick
    result: refused
    prints: [and not /srv/stacks/proxy/compose.yaml]
  - name: corrected
    edits: [*declared, [start.sh, stacks/proxy, stacks/vault]]
    command: run ./down.scenario.ts --quick
    result: passed
