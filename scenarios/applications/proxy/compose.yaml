services:
  proxy:
    image: vault
    command: proxy -config=proxy.hcl
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      test: curl -fsS -m 2 http://localhost:8100/v1/$DRILL_CLOCK
