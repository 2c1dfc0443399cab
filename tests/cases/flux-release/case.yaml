about: A Flux release of OpenBao, with five replicas, and its own name and namespace.
runs:
  - command: init --helm-values release.yaml
    result: passed
    prints:
      ["product: openbao", "version: 0.28.3", "release: keys", "namespace: platform", "nodes: 5"]
  - name: restore
    title: the built-in restore also allows for the default Raft timing in Kubernetes
    command: run full-restore --on kubernetes --project project.yaml
    result: passed
    prints: [keys-openbao-4]
  - title: the project has another size
    edits: [[project.yaml, "nodes: 5", "nodes: 3"]]
    command: run full-restore --on kubernetes --project project.yaml --dry-run
    result: refused
    prints: [release.yaml results in a replica count of 5]
