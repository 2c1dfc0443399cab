services:
  service:
    image: vault # it has Python, and hvac if runbook.tools lists python3-hvac
    command: python3 service.py
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      test: curl -fsS http://localhost:8080/
