# 3.1: RB-09, RB-24, RB-22, RB-26
102,103s/^/export /
127s/--server-side-encryption/--sse/
128s/arn.*key\//alias\//
144s/$/ || true/

# 3.3: RB-12
193s/vault operator raft snapshot inspect/.\/open-backup.sh/

# 4.1: RB-01, RB-04, RB-03, RB-05, RB-06
227s/-key-/-recovery-/g
235s/.*/until curl -skf $VAULT_ADDR\/v1\/sys\/health; do sleep 1; done/
236,237d
241s/$/\nexport VAULT_TOKEN="<your-token>"\nuntil vault token lookup > \/dev\/null; do sleep 1; done\nsudo systemctl restart vault\nuntil vault token lookup > \/dev\/null; do sleep 1; done/
247,250d
255,257d

# 4.2: RB-21
303s/.*/until vault token lookup > \/dev\/null; do sleep 1; done/
304,305d
313s/.*/until vault operator raft autopilot state | grep 'Failure Tolerance: *1'; do sleep 1; done/

# 5.2: RB-28, RB-07
368s/.*/key=$(aws kms describe-key --key-id alias\/vault-unseal --query KeyMetadata.KeyId --output text)/
369s/.*/aws kms cancel-key-deletion --key-id $key \&\& aws kms enable-key --key-id $key/
370s/.*/for n in 1 2 3; do ssh vault-node-$n 'systemctl reset-failed vault; systemctl restart vault'; done/
371s/.*/until vault token lookup > \/dev\/null; do sleep 1; done/
380,402d

# 6.1: RB-13 is corrected in vault.hcl. The default region is down.
460s/aws /aws --region us-west-2 /

# 6.3: RB-15, RB-17, RB-18
524s/secret\//secret\/metadata\//
528s/.*/aws s3 cp <backup> \/tmp\/before.snap/
532d
535s/^/.\/open-backup.sh \/tmp\/before.snap /
538s/ \\$/ @<(jq .data.data \/tmp\/recovered-secret.json)/
539,540d
