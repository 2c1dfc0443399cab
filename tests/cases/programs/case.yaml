about: A script stores encrypted backups, and a playbook restores one through the API, where no wrapper sees it.
runs:
  - name: correct
    command: run full-restore
    result: passed
    prints: ["./backup.sh, restore.yml", 5 min assumed, replaced the lost hosts]
  - title: nobody provides hosts
    edits: [[vault-drill.yaml, "replaces-hosts: true", "replaces-hosts: UNANSWERED"]]
    command: run full-restore --dry-run
    result: refused
    prints: [no step provisions new ones]
  - title: Ansible is not declared
    edits: [[vault-drill.yaml, "[ansible-core]", "[]"]]
    command: run full-restore --dry-run
    result: refused
    prints: ["tools: [ ansible-core ]"]
  - title: a script is named as a page
    edits: [[vault-drill.yaml, "{ run: ./backup.sh }", backup.sh]]
    command: run full-restore --dry-run
    result: refused
    prints: ['write { run: "./backup.sh" }']
  - command: runbook import restore.yml --as restore-in-place --write
    result: passed
    prints: [ansible-playbook -i INVENTORY restore.yml]
