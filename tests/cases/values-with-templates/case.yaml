about: The values of a wrapper chart have a Helm variable. `init` once went on without them.
runs:
  - command: init --helm-values values.yaml
    result: passed
    prints: ["server.seal: shamir", --on kubernetes]
  - title: Helm refuses the template
    edits: [[values.yaml, "$name :=", "$other :="]]
    command: init --helm-values values.yaml
    result: refused
    prints: [undefined variable "$name"]
