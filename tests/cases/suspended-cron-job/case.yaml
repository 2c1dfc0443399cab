about: A maintenance page pauses the backups in Kubernetes, and never resumes them.
runs:
  - command: run ./pause.scenario.ts --on kubernetes --quick
    result: failed
    only: true
    fails-with: [{ check: side-effects }]
    prints: [changed the Kubernetes object cronjob/, "suspend is true, was false"]
