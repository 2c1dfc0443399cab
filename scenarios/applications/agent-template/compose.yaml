services:
  agent:
    image: vault
    command: agent -config=agent.hcl
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      # The file stays during an outage, so the check asks how old its value is.
      test: test $$(($$(date +%s) - $$(cat now))) -lt 10
