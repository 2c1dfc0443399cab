services:
  agent:
    image: vault
    command: agent -config=agent.hcl
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      test: 'curl -fsS -m 2 -H "X-Vault-Token: $$(cat token)" $VAULT_ADDR/v1/$DRILL_CLOCK'
