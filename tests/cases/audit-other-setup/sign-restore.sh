set -e
ssh-keygen -q -t ed25519 -N '' -f key
vault-drill run full-restore
vault-drill evidence sign reports/latest --key key --operator ada@example.com

# The run is evidence for its own project, also in another folder.
mkdir moved
cp vault-drill.yaml moved
vault-drill evidence report --project moved
