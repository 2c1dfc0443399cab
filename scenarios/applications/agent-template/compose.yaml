services:
  agent:
    image: vault
    command: agent -config=agent.hcl
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      # The file still exists during an outage, so check the age of its value.
      test: test $$(($$(date +%s) - $$(cat now))) -lt 10
