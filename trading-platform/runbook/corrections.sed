# Our corrections of RB 1.0, by line number. ../README.md explains each ID.

3s/1\.0/1.1 (proposed)/
732s/APPROVED/DRAFT/
716a\
| 1.1 | | | Corrections from the drills of vault-drill |

# 2: RB-32, RB-33, RB-13, HLD-08, RB-10
74a\
- **Failover in 5 s**: needs `performance_multiplier = 1` in `storage "raft"`, and these HAProxy settings: `inter 500ms fastinter 200ms downinter 200ms fall 2 rise 1 on-marked-down shutdown-sessions`, with `timeout check 900ms`\
- **Platform**: EC2 hosts with systemd. Sections 3 to 6 do not apply to a cluster in Kubernetes.
80a\
- **Snapshots in S3**: encrypted with SSE-KMS. Do not add GPG, because no restore in this runbook decrypts it.
81s/daily snapshots/a snapshot every 20 minutes/

# 3.1: RB-10, RB-09, RB-11, RB-24, RB-22, RB-26, RB-34
87s/Daily //
89s/Daily.*/Every 20 minutes, so that the RPO holds even if the newest snapshot is damaged/
102s/^/export /
103a\
export VAULT_TOKEN\
vault token renew > /dev/null
114s/$/; rm -f "${BACKUP_DIR}\/${SNAPSHOT_FILE}"/
120s/$/; rm -f "${BACKUP_DIR}\/${SNAPSHOT_FILE}"/
127s/--server-side-encryption/--sse/
128s/arn.*key\//alias\//
136s/7 days/1 day, because there are now 72 a day/
137s/-mtime +7/-mtime +0/
144s/$/ || echo "The backup is stored, but Pushgateway is unreachable"/
150s/daily.*/backup every 20 minutes/
151s/^0 2/*\/20 */

# 3.2: RB-31, RB-11, RB-25
165,179c\
# 2. Run the script of 3.1, so that a restore finds this snapshot too\
sudo /opt/vault/scripts/backup.sh

# 3.3: RB-12
189c\
# Restores the newest backup into an isolated server. "inspect" accepts a backup whose KMS key is lost.\
# Run it on the operator's host, and not on a Vault node.\
set -euo pipefail
193s/vault operator raft snapshot inspect/\/opt\/vault\/scripts\/open-backup.sh/

# 4.1: RB-02, RB-25, RB-01, RB-28, RB-04, RB-03, RB-06, RB-05, RB-19
209s/$/, the KMS key of the backup, and a token that was valid at the time of the backup and has not expired. The token must read the secrets and `sys\/storage\/raft\/*`. Without such a token, generate a root token in step 4, with the recovery keys from the time of the backup./
216a\
# All three nodes must be uninitialized. If any node still has its data, do not use this procedure.\
# Each node needs the seal stanza of 5.1 before its first start.\
# Keep clients away from the new nodes until step 8.
218a\
# Run all commands in one shell on the operator's host. If a loop keeps printing an error, press Ctrl-C.\
# After a corruption, set LATEST_BACKUP to a snapshot from before it.\
FIRST_NODE=vault-node-1\
OTHER_NODES="vault-node-2 vault-node-3"
226,237c\
# The node unseals itself. The restore replaces these keys and this token, so do not store them.\
export VAULT_ADDR="https://$FIRST_NODE:8200"\
INIT_TOKEN=$(vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json | jq -r .root_token)\
until curl -fsS ${VAULT_CACERT:+--cacert "$VAULT_CACERT"} "$VAULT_ADDR/v1/sys/health"; do sleep 1; done
240,241c\
# Do not add -force: it only hides a wrong KMS key.\
VAULT_TOKEN=${INIT_TOKEN:?init has failed, so this node may have data} vault operator raft snapshot restore /tmp/vault-restore.snap\
\
# The command returns early. The data is loaded when the node accepts a token from before the backup.\
export VAULT_TOKEN="<your-token>"\
until vault token lookup > /dev/null; do sleep 1; done\
\
# No node can join until this one has been restarted.\
ssh "$FIRST_NODE" sudo systemctl restart vault\
until vault token lookup > /dev/null; do sleep 1; done
244,257c\
# If the nodes do not trust their CA system-wide, add -leader-ca-cert=@FILE.\
for node in $OTHER_NODES; do\
    VAULT_ADDR="https://$node:8200" vault operator raft join "https://$FIRST_NODE:8200"\
done\
until vault operator raft autopilot state | grep 'Failure Tolerance: *1'; do sleep 1; done
271s/binance\/api_key/exchanges\/binance\/trading/
273,276d
277s/9/8/
280s/10/9/
282a\
# Install the backup job of 3.1 again, and run it once.\
# Revoke again each credential that was revoked after the backup.

# 4.2: RB-21
296a\
# Give it the seal stanza of 5.1. In its shell, export VAULT_ADDR and VAULT_TOKEN.
302s/Unseal.*/Wait until the node has unsealed itself ===/
303,305c\
until vault token lookup > /dev/null; do sleep 1; done
312,313c\
# The node has caught up when the cluster can lose a node again.\
until vault operator raft autopilot state | grep 'Failure Tolerance: *1'; do sleep 1; done

# 5.1: RB-22, RB-13
330s/arn.*key"/alias\/alphapulse-vault-unseal" # a multi-Region key; see 6.1/
341s/vault-unseal-key/alias\/alphapulse-vault-unseal/
351c\
# If the key is disabled or pending deletion, follow 5.2.

# 5.2: RB-07, RB-28
354s/Manual.*/Restore the KMS Key/
356c\
Recovery keys cannot unseal a node. While the KMS is unavailable, **restart no node that is still unsealed**. If the region is down, follow 6.1. If the IAM role of the nodes has lost its access to the key, restore that access first. After the key's deletion, no backup can be restored.
360c\
- The permissions `kms:CancelKeyDeletion` and `kms:EnableKey`
366,402c\
# === STEP 1: Enable the key ===\
KEY=$(aws kms describe-key --key-id alias/alphapulse-vault-unseal --query KeyMetadata.KeyId --output text)\
if [ "$(aws kms describe-key --key-id "$KEY" --query KeyMetadata.KeyState --output text)" = PendingDeletion ]; then\
    aws kms cancel-key-deletion --key-id "$KEY"\
fi\
aws kms enable-key --key-id "$KEY"\
until [ "$(aws kms describe-key --key-id "$KEY" --query KeyMetadata.KeyState --output text)" = Enabled ]; do sleep 1; done\
\
# === STEP 2: Restart each node that is sealed or down ===\
for node in vault-node-1 vault-node-2 vault-node-3; do\
    if vault status -address="https://$node:8200" | grep 'Sealed *true' || ! ssh "$node" systemctl is-active vault; then\
        ssh "$node" 'sudo systemctl reset-failed vault && sudo systemctl restart vault'\
    fi\
done\
until vault token lookup > /dev/null; do sleep 1; done
404s/4/3/

# 5.3: RB-08
415c\
# Generate new recovery keys. From Vault 2.0 on, this needs a token.
416s/-init/-target=recovery -init/
418c\
# Each key holder runs this, and enters a current recovery key.\
vault operator rekey -target=recovery
419c\
# Store the new keys as a new version of the secret in 9.1. Keep the old version for old backups.
422c\
vault operator rekey -target=recovery -status

# 6.1: RB-13
436a\
- The unseal key is a multi-Region KMS key. Its replica in `us-west-2` has the same alias, and the DR nodes name that region in their seal stanza. A single-Region key cannot be converted: migrate the seal first, and keep the old key as long as its backups.\
- The replication rule includes objects with SSE-KMS, and names a key in `us-west-2`. By default, S3 does not replicate them.\
- A Route 53 health check can move the record. The API for changes is in `us-east-1`, and may be down too.\
- Somebody keeps clients away from the old cluster when its region returns.
451a\
export AWS_DEFAULT_REGION=us-west-2 AWS_REGION=us-west-2\
FIRST_NODE=<dr-node-1>\
OTHER_NODES="<dr-node-2> <dr-node-3>"
453s/vault-dr-restore/vault-restore/
455,456c\
# === STEP 4: Restore the cluster ===\
# Run steps 3 to 7 of section 4.1 in this shell.\
# Afterwards, install the backup job of 3.1 with the bucket and the key of this region.

# 6.2: RB-14
497s/grep .*/jq 'select(.error)'/
499,501c\
# A damaged node logs one of these messages.\
journalctl -u vault | grep -E 'invalid database|panic|message authentication failed'

# 6.3: RB-15, RB-30, RB-17, RB-18, RB-19
523s/$/, on each node. Run the other steps on the operator's host./
524s/grep "secret/grep -E "secret\/(meta)?data/
527,528c\
# If "vault kv metadata get" still lists the version as not destroyed, "vault kv undelete" is enough.\
# Otherwise choose the newest snapshot from before the deletion.\
aws s3 ls s3://alphapulse-vault-backups/\
aws s3 cp <snapshot-url> /tmp/before-deletion.snap
530,535c\
# === STEP 3: Read the secret from the backup ===\
# Never run "snapshot restore" here: this shell points at production, and all tenants would be rolled back.\
# The script starts an isolated server. Your token must be older than the snapshot.\
SECRET=secret/tenants/<tenant-id>/exchanges/binance/trading\
RECOVERED=$(/opt/vault/scripts/open-backup.sh /tmp/before-deletion.snap vault kv get -format=json "$SECRET")
537s/5/4/
538,540c\
# This writes a new version, so first check that the tenant has not entered a new key.\
DATA=$(jq -e .data.data <<< "$RECOVERED") && vault kv put "$SECRET" - <<< "$DATA"
542s/6/5/

# 7: RB-20, RB-10
562s/0 (sealed)/0 or absent/
563s/last_contact/lastContact/
564s/>25 hours/>25 minutes, or absent/
565s/sys_gc/gc/
596s/expr: .*/expr: up{job="vault"} unless on (instance) vault_core_unsealed == 1/
602s/".*(MTTR/"Follow 5.1 and 5.2 (MTTR/
605s/86400/1500 or absent(vault_backup_success_timestamp)/
610s/24 hours/25 minutes/
614s/expr: .*/expr: vault_core_handle_request{quantile="0.99"} > 100/

# 8.1: RB-23
647c\
# - No manual work beyond the steps of 4.1

# 9: RB-10, RB-22
692a\
\
# Opens a backup in an isolated server, for 3.3 and 6.3\
/opt/vault/scripts/open-backup.sh
706s/Daily snapshots/Snapshots/
708s/key\/vault-unseal-key/alias\/alphapulse-vault-unseal/
709s/key\/vault/alias\/vault/
