about: The project changes after a signed restore.
setup: sh sign-restore.sh
runs:
  - command: evidence report --project later.yaml
    result: failed
    prints: [seal was awskms, nodes was 3 and is now 5, procedure restore-cluster]
