about: After a correct restore, the page keeps a root token, revokes all AppRole tokens, and creates a role again.
runs:
  - command: run full-restore
    result: failed
    only: true
    fails-with: [{ check: side-effects }]
    prints:
      - added the root token from init or generate-root
      - removed the leases of auth/approle/login (2 tokens are gone)
      - changed the role auth/approle/role/shop (new role ID; 1 secret ID is gone)
  - name: corrected
    edits:
      - [restore.md, "vault lease revoke -sync -prefix auth/approle/", "vault token revoke -self"]
      - [restore.md, "vault delete auth/approle/role/shop", "export VAULT_TOKEN=<root token>"]
    command: run full-restore
    result: passed
