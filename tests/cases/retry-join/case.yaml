about: >
  Each retry_join has http://, and the listener has TLS. The built-in procedure joins the new node by
  hand, and once hid that.
runs:
  - command: run node-replacement:standby --quick
    result: failed
    prints: [an empty node joins by retry_join, reaches no other node]
  - name: corrected
    edits:
      - [vault.hcl, "http://vault-1", "https://vault-1"]
      - [vault.hcl, "http://vault-2", "https://vault-2"]
      - [vault.hcl, "http://vault-3", "https://vault-3"]
    command: run node-replacement:standby --quick
    result: passed
