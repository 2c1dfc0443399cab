# Prepares a Bash shell for a procedure. It changes nothing in the cluster.
#   . ~/runbook/start.sh                      for triage
#   . ~/runbook/start.sh NAME                 takes the lock, and enters ~/runbook/work/NAME
#   . ~/runbook/start.sh NAME no-lock         for a procedure that may run beside another one
#   . ~/runbook/start.sh NAME primary         selects a region: primary or secondary; no-lock may follow
# shellcheck disable=SC1083,SC1090,SC2034,SC2154 # settings.sh and the procedures share these variables.

set -o allexport -o pipefail
umask 077
runbook_ready=
. ~/runbook/settings.sh
PATH=~/runbook/bin:$PATH:/usr/local/bin
#{% if paths.program %}
ln -sf {{paths.program}} ~/runbook/bin/vault
#{% endif %}
mkdir -p ~/runbook/work/"${1:-triage}" "$copies"
cd ~/runbook/work/"${1:-triage}" || return

public_name=${public_address#*://} public_name=${public_name%%[:/]*}
region=$primary_region bucket=$primary_bucket nodes=$primary_nodes balancer=$public_name
#{% if systemd %}
lb=$primary_lb terraform_dir=$primary_terraform
if [[ ${2-} = primary ]]; then
  lb=lb.$region.$zone balancer=$lb
elif [[ ${2-} = secondary || -e $copies/failed-over ]]; then
  region=$secondary_region bucket=$secondary_bucket nodes=$secondary_nodes
  lb=lb.$region.$zone balancer=$lb terraform_dir=$secondary_terraform
fi
#{% endif %}

# These would send a command to another server or namespace than VAULT_ADDR, or with another token.
unset BAO_ADDR BAO_TOKEN {VAULT,BAO}_{NAMESPACE,AGENT_ADDR,PROXY_ADDR}
AWS_REGION=$region AWS_DEFAULT_REGION=$region PGCONNECT_TIMEOUT=10
VAULT_ADDR=$public_address VAULT_CLIENT_TIMEOUT=$((60 * slow))s
if [[ $scheme$public_address = *https* ]]; then VAULT_CACERT=$ca_file; else unset VAULT_CACERT; fi
exec 9>&-   # Release the lock of this shell's previous procedure.
#{% if kubernetes %}

# Pin the context and the namespace, because another terminal may switch them. This file has no credentials.
pinned=$(kubectl config view --minify --context="$context" -o json |
  jq '{ apiVersion, kind, contexts, "current-context" } | .contexts[0].context.namespace = env.namespace') || return
unset HELM_NAMESPACE HELM_KUBECONTEXT
echo "$pinned" > ~/runbook/work/.context-$$
KUBECONFIG=~/runbook/work/.context-$$:${KUBECONFIG:-~/.kube/config}
echo "Kubernetes context: $(jq -r '."current-context"' <<< "$pinned"), namespace: $namespace"

# The CLI reaches each pod through this proxy, which admits only Vault's API and ends with this shell.
proxy_log=$(mktemp)
# shellcheck disable=SC2016 # The inner shell expands them.
setsid -f sh -c 'kubectl proxy --port=0 --accept-paths="$1" --reject-paths="^\$" &
  while kill -0 $2; do sleep 2; done; kill $!; rm -f "$proxy_log" ~/runbook/work/.context-$2' \
  - "^/api/v1/namespaces/$namespace/pods/[^/]+:$port/proxy/v1/" $$ < /dev/null > "$proxy_log" 2>&1
#{% endif %}
set +o allexport

if [[ -n ${1-} && $* != *no-lock ]]; then exec 9>> ~/runbook/work/.lock; fi
check start "${1:-triage}" && export runbook_ready=yes
