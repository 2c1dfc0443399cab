services:
  service:
    image: vault # this image has Python and hvac too
    command: python3 service.py
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      test: curl -fsS http://localhost:8080/
