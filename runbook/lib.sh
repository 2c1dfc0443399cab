# Shared by all procedures. Copy this directory to ~/runbook on the operator's host.
# The shell is bash. `vault` is the CLI of HashiCorp Vault or of OpenBao.
# A procedure sources this file with its own name, and gets the working directory ~/runbook/NAME.
# The functions are in lib/.
# shellcheck disable=SC1090,SC2034,SC2086 # The functions and the procedures read these variables.

# Site settings: change these lines.
platform=${VAULT_PLATFORM:-systemd}    # what runs the servers: systemd or kubernetes
nodes=${VAULT_NODES:-vault-1 vault-2 vault-3}
node_ids=${VAULT_NODE_IDS:-}           # where node_id is not the host name: vault-1=node1 vault-2=node2
first_nodes=$nodes second_nodes='west-1 west-2 west-3'  # with two regions
scheme=${VAULT_NODE_SCHEME:-https}     # of the nodes; http with tls_disable
port=${VAULT_NODE_PORT:-8200}
cluster_port=${VAULT_CLUSTER_PORT:-8201}
public_address=${VAULT_PUBLIC_ADDR:-https://vault.example.com:8200}
lb=${VAULT_BALANCER_HOST:-lb}          # SSH host name of the load balancer
region=us-east-1
bucket=${VAULT_BACKUP_BUCKET:-example-vault-backups}
first_bucket=$bucket second_bucket=${bucket:0:60}-dr   # with two regions
seal_type=${VAULT_SEAL:-awskms}        # awskms, transit, or shamir for key shares
seal_key=${VAULT_KMS_ALIAS:-alias/vault-unseal}   # with awskms
# With transit: the unsealing server, its CA certificate, its key, and the token role for the nodes.
transit_address=${VAULT_TRANSIT_ADDR:-https://transit.example.com:8200}
transit_ca=/etc/vault.d/transit-ca.pem
transit_mount=transit transit_key=vault-seal transit_role=vault-seal
backup_every=${VAULT_BACKUP_EVERY:-20} # minutes between two backups; alerts.yml has it too
backup_key=alias/vault-backup-key
terraform_dir=~/vault-infrastructure   # the Terraform configuration of the hosts
# Terraform resources of a node. {host} is its name, and {index} its position among all nodes, from 0.
replaced=${VAULT_TERRAFORM_ADDRESS:-'aws_instance.vault["{host}"]'}   # add its volume, if the data has its own
follows=                               # dependent resources, such as 'aws_route53_record.vault["{host}"]'
unit=${VAULT_UNIT:-vault}              # systemd service on the nodes
service_user=${VAULT_SERVICE_USER:-vault}
data=${VAULT_DATA_DIR:-/opt/vault/data}   # `path` of the storage stanza
server_config=${VAULT_SERVER_CONFIG:-/etc/vault.d/vault.hcl}
seal_token_file=$server_config         # with transit; or the environment file that has VAULT_TOKEN
cert_file=${VAULT_CERT_FILE:-/etc/vault.d/tls/cert.pem}
key_file=${VAULT_KEY_FILE:-/etc/vault.d/tls/key.pem}
audit_log=${VAULT_AUDIT_LOG:-/var/log/vault/audit.log}
program=${VAULT_PROGRAM:-}             # path of the CLI, if it is not `vault` in the PATH
gateway=http://pushgateway:9091        # the Pushgateway for the success metrics of jobs
copies=/var/vault/backups              # local copies of recent backups
copies_kept=3                          # how many; each takes the size of a snapshot
audit=/var/vault/audit                 # the audit logs that the nodes forward to this host
redeploy=${VAULT_REDEPLOY:-}           # the command that restarts all applications with new secret IDs. Empty: their owners do it
db=${db:-}                             # psql URL of the database with dynamic credentials: postgresql://admin@db/app. Empty: none
db_admin=vault                         # the database user with which Vault creates credentials
db_config=database/config/app          # Vault's connection to that database
restorers=                             # GPG recipient who may restore; empty: backups are not encrypted with GPG
export VAULT_CACERT=${VAULT_CA_FILE:-/etc/vault.d/tls/ca.pem}
zone=                                  # the Route 53 hosted zone; empty: the domain of the public address
zone_id=                               # its ID, if another zone has the same name
slow=1                                 # multiplies all timeouts; a large snapshot raises it
# Only in Kubernetes, where the nodes are the pods: vault-0 vault-1 vault-2
context=${context:-}                   # of the kubeconfig; empty: the current one, which this shell then keeps
namespace=${VAULT_NAMESPACE_K8S:-vault}
release=${VAULT_RELEASE:-vault}        # the name of the StatefulSet
helm_name=${VAULT_HELM_NAME:-$release} # the Helm release, as in `helm list`
chart=${VAULT_CHART:-hashicorp/vault}
chart_version=${VAULT_CHART_VERSION:-} # as in `helm list`. Set it: if it is empty, Helm installs the newest chart
# This file must hold all values of the release: Helm resets the others.
values=${VAULT_VALUES:-~/vault-values.yaml}   # from Git: Helm's own copy is lost with the namespace

public_name=${public_address#*://} public_name=${public_name%%[:/]*} balancer=$public_name
[ -n "$zone" ] || case $public_name in *.*.*) zone=${public_name#*.} ;; *) zone=$public_name ;; esac
[[ $scheme$public_address = *https* ]] || unset VAULT_CACERT

# An earlier procedure may have selected another region. The AWS CLI prefers AWS_REGION.
export AWS_REGION=$region AWS_DEFAULT_REGION=$region VAULT_CLIENT_TIMEOUT=$((60 * slow))s

# With two regions: selects the region for all following commands.
use_region() {
  export AWS_REGION=$1 AWS_DEFAULT_REGION=$1
  region=$1 lb=lb.$1.$zone balancer=lb.$1.$zone
  case $1 in
    us-east-1) nodes=$first_nodes bucket=$first_bucket terraform_dir=~/vault-infrastructure ;;
    us-west-2) nodes=$second_nodes bucket=$second_bucket terraform_dir=~/vault-dr ;;
  esac
}
# After a failover, procedures and jobs use the active region.
[ ! -s $copies/serving ] || use_region "$(cat $copies/serving)"

set -o pipefail
umask 077
mkdir -p ~/runbook/"${1:-shell}" $copies
[ -z "$program" ] || { mkdir -p ~/runbook/.bin && ln -sf $program ~/runbook/.bin/vault && PATH=~/runbook/.bin:$PATH; }
cd ~/runbook/"${1:-shell}" || return
find . -type f -mmin +720 -delete      # files of an earlier incident

. ~/runbook/lib/shell.sh
. ~/runbook/lib/vault.sh
. ~/runbook/lib/keys.sh
. ~/runbook/lib/transit.sh
. ~/runbook/lib/backups.sh
. ~/runbook/lib/regions.sh
. ~/runbook/lib/database.sh
. ~/runbook/lib/$platform.sh || return

# With two clusters, a procedure may act on the wrong one. So each stops here, except the way out.
# A script ends, because it would go on after a failed `. lib.sh && lock`. A person keeps the shell.
[[ ${1:-two-clusters} = two-clusters ]] || require_one_cluster || { [[ $- = *i* ]] && return 1; exit 1; }
