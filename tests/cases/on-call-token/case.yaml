about: >
  generate-root-token keeps a valid token whose policy has another name, because only that token may
  be older than the backups. It replaces a revoked token, and keeps a copy.
runs:
  - command: run token.scenario.ts
    result: passed
