set -e
drill() { node "$CHECKOUT/harness/cli.ts" "$@"; }
ssh-keygen -q -t ed25519 -N '' -f key
drill run full-restore
drill evidence sign reports/latest --key key --operator ada@example.com

# The run is evidence for its own project, also in another folder.
mkdir moved
cp vault-drill.yaml moved
drill evidence report --project moved
