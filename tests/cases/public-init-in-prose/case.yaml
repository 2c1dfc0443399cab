about: >
  The shape of HashiCorp's restore page: the initialization is only a sentence. The comments are the
  answers that the import proposes. The page never unseals the restored data; whole.md does.
runs:
  - command: run full-restore --quick
    result: failed
    prints: [vault-1 is sealed, 'the step "Prepare the cluster" not checked']
    fails-with: [{ check: "postcondition:all-nodes-vote" }]
  - name: whole
    title: the page also unseals and joins the nodes
    edits: [[vault-drill.yaml, restore.md, whole.md]]
    command: run full-restore --quick
    result: passed
    prints: ['the step "Add the others" not checked']
