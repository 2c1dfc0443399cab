# Shared by the control plane and the worker hosts. $control is the control plane's address.
# shellcheck disable=SC2154 # $control comes from the environment.
mkdir -p /shared/disks
ln -sfn /shared/disks /tmp/hostpath_pv         # the controller manager makes disks only there
export GOGC=400                                # trades memory for CPU time in all components
run() { "$@" > "/run/log/$(basename "$1").log" 2>&1 & }
until_ok() {
  for _ in {1..900}; do ! "$@" > /dev/null 2>&1 || return 0; sleep 0.1; done
  echo "timed out waiting for this command to succeed: $*"; exit 1
}
# Calls the API server, at a tenth of the cost of kubectl. $1: the path. Options of curl may follow.
api() {
  curl -sSf --cacert /shared/ca.crt -H "Authorization: Bearer $(< /shared/token)" "https://$control:6443$1" "${@:2}"
}
# Starts kube-proxy, so that Service addresses work on this host. $1: a Kubernetes node name.
run_proxy() {
  until_ok api "/api/v1/nodes/$1"
  cat > /run/proxy.yaml <<Y
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
hostnameOverride: $1
clusterCIDR: 10.88.0.0/16
clientConnection: { kubeconfig: $KUBECONFIG }
iptables: { localhostNodePorts: false }
conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s }
Y
  run kube-proxy --config=/run/proxy.yaml
}
