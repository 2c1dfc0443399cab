#!/bin/bash
# The control plane of Kubernetes as ordinary processes: etcd, API server, controller manager, scheduler,
# name server. It runs no pods. $own is its address, $workers are those of the worker hosts.
# Each of $pod_ports leads to one of Vault's pods in $namespace, from the address $observer.
# shellcheck disable=SC2154,SC2086 # These variables come from the environment, and are single words or lists.
set -eu
# shellcheck source=common.sh
. /opt/drill/common.sh
pki=/etc/kubernetes/pki config=/run/kubeadm.yaml
mkdir -p /run/log

# kubeadm makes the certificates. It needs no images for that.
for name in control $(seq -f worker-%g "$(wc -w <<< "$workers")"); do
  cat > $config <<Y
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: $own, bindPort: 6443 }
nodeRegistration: { name: $name }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$version
networking: { serviceSubnet: 10.96.0.0/16, podSubnet: 10.88.0.0/16 }
Y
  if [ $name = control ]; then
    kubeadm init phase certs all --config $config > /run/log/kubeadm.log 2>&1
    for part in super-admin controller-manager scheduler; do
      kubeadm init phase kubeconfig $part --config $config >> /run/log/kubeadm.log 2>&1
    done
  else
    kubeadm init phase kubeconfig kubelet --config $config --kubeconfig-dir /shared/$name >> /run/log/kubeadm.log 2>&1
  fi
done
cp $pki/ca.crt "$KUBECONFIG" /shared/
kubectl config set-context --current --namespace=$namespace --kubeconfig=/shared/super-admin.conf > /dev/null
touch /shared/certified

run python3 /opt/drill/registry.py
run etcd --data-dir /var/lib/etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 \
  --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
run kube-apiserver --advertise-address="$own" --secure-port=6443 --allow-privileged=true \
  --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
  --etcd-servers=http://127.0.0.1:2379 --client-ca-file=$pki/ca.crt \
  --tls-cert-file=$pki/apiserver.crt --tls-private-key-file=$pki/apiserver.key \
  --kubelet-client-certificate=$pki/apiserver-kubelet-client.crt --kubelet-client-key=$pki/apiserver-kubelet-client.key \
  --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=https://kubernetes.default.svc.cluster.local \
  --service-account-key-file=$pki/sa.pub --service-account-signing-key-file=$pki/sa.key \
  --service-cluster-ip-range=10.96.0.0/16
until_ok kubectl get --raw=/readyz
run kube-controller-manager --kubeconfig=/etc/kubernetes/controller-manager.conf \
  --use-service-account-credentials=true --service-account-private-key-file=$pki/sa.key --root-ca-file=$pki/ca.crt \
  --leader-elect=false --enable-hostpath-provisioner=true
run kube-scheduler --kubeconfig=/etc/kubernetes/scheduler.conf --leader-elect=false
cat > /run/Corefile <<Y
.:53 {
  bind $own
  errors
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG $(kubectl config current-context)
    ttl 5
  }
  forward . 127.0.0.11
}
Y
run coredns -conf /run/Corefile
# The API server's own client of the kubelets belongs to this group.
kubectl create clusterrolebinding kubeadm:cluster-admins --clusterrole=cluster-admin --group=kubeadm:cluster-admins > /dev/null
kubectl apply -f - > /dev/null <<'Y'
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: disks, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
provisioner: kubernetes.io/host-path
Y
# fsGroup is not applied to hostPath volumes, and the chart's server is not root.
while sleep 0.1; do
  kubectl get pv --watch --output name | while read -r _; do chmod 777 /shared/disks/*; done || true
done 2> /dev/null &

# Logs which pods are behind the clients' Service, and which of them are ready.
while sleep 1; do
  kubectl get endpointslices --all-namespaces --watch --no-headers \
    --selector='kubernetes.io/service-name in (vault-active, openbao-active)' \
    --output='custom-columns=N:.endpoints[*].targetRef.name,R:.endpoints[*].conditions.ready' |
    while read -r nodes ready; do echo "$(date -u +%FT%TZ) it leads to $nodes, ready: $ready"; done || true
done > /run/log/service.log 2> /dev/null &

# Leads one port to each pod. A Service would go with its namespace. The source is an address of its
# own, so that a fault can cut off the clients and not the harness. Without a pod, the port is closed.
reach_pods() {
  local ports port event index ip
  read -ra ports <<< "$pod_ports"
  ip address add "$observer/32" dev eth0
  iptables -t nat -N PODS
  iptables -t nat -A PREROUTING -d "$own" -j PODS
  for port in "${ports[@]}"; do
    iptables -t nat -A PODS
    iptables -t nat -A POSTROUTING -p tcp -m conntrack --ctstate DNAT --ctorigdstport $port -j SNAT --to-source "$observer"
  done
  while true; do
    kubectl get pods --namespace=$namespace --watch --output-watch-events \
      --selector='component=server, apps.kubernetes.io/pod-index in (0, 1, 2)' \
      --output='jsonpath={.type} {.object.metadata.labels.apps\.kubernetes\.io/pod-index} {.object.status.podIP}{"\n"}' |
      while read -r event index ip; do
        [ $event != DELETED ] || ip=
        iptables -t nat -R PODS $((index + 1)) ${ip:+-p tcp --dport ${ports[index]} -j DNAT --to-destination $ip:8200}
      done || true
    sleep 0.2
  done
}
run reach_pods

# External clients reach Services here, so they survive the loss of any worker. The routes lead to pods.
number=0
for worker in $workers; do ip route replace 10.88.$((++number)).0/24 via "$worker"; done
until_ok kubectl get node worker-1
run_proxy worker-1
# shellcheck disable=SC2016 # The inner shell expands it at each attempt.
until_ok sh -c '[ "$(kubectl get nodes --no-headers | grep -cw Ready)" = '$number' ]'
until_ok kubectl -n default get serviceaccount default
kubectl create serviceaccount drill > /dev/null
kubectl create clusterrolebinding drill --clusterrole=cluster-admin --serviceaccount=default:drill > /dev/null
kubectl create token drill --duration=8760h > /run/new
mv /run/new /run/token                         # everything is ready
wait
