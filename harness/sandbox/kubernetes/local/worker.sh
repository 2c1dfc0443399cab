#!/bin/bash
# One worker host: containerd, kubelet, kube-proxy. The script runs again after a power failure.
# Addresses: $own (this host), $control (control plane), $workers (all workers). $number counts from 1.
# shellcheck disable=SC2154,SC2086 # These variables come from the environment, and are single words or lists.
set -eu
# shellcheck source=common.sh
. /opt/drill/common.sh
name=worker-$number disk=/var/lib/worker

mount -t tmpfs tmpfs /run                      # as after each boot
mkdir -p /run/log /run/settings /etc/cni/net.d
mount --make-rshared /
mount -o remount,bind,rw /sys
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  # cgroup v2 enables controllers only in a group without processes.
  mount -o remount,rw /sys/fs/cgroup
  mkdir -p /sys/fs/cgroup/worker
  # The list includes processes that have ended since. If a live process stays, the last line fails.
  xargs -rn1 < /sys/fs/cgroup/cgroup.procs > /sys/fs/cgroup/worker/cgroup.procs || true
  sed 's/ / +/g; s/^/+/' < /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
else
  # shellcheck disable=SC2013 # /proc/mounts escapes spaces.
  for place in $(awk '$3 == "cgroup" || $2 == "/sys/fs/cgroup" { print $2 }' /proc/mounts); do
    mount -o remount,bind,rw "$place"
  done
fi
# The kubelet requires these sysctls, which belong to the Docker host. Fake them and change nothing:
# with kernel.panic_on_oops=1, an oops would reboot that host.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=/run/settings/${setting//\//.}
  echo "${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
other=0
for worker in $workers; do
  [ $((++other)) = "$number" ] || ip route replace 10.88.$other.0/24 via "$worker"
done
# Procedures run commands in pods too. They must never reach anything outside the stack.
ip route flush exact 0.0.0.0/0
outside='POSTROUTING -s 10.88.0.0/16 ! -d 10.88.0.0/16 -j MASQUERADE'
iptables -t nat -C $outside 2> /dev/null || iptables -t nat -A $outside

# Mount the binaries of all releases into each container, so that images need only symlinks.
# The time zones are empty, except while the drill moves the calendar of a backup job.
mkdir -p /shared/zoneinfo
ctr oci spec | python3 -c 'import json, sys
spec = json.load(sys.stdin)
del spec["process"]["rlimits"]
for source, destination in ("/opt/programs", "/opt/programs"), ("/shared/zoneinfo", "/usr/share/zoneinfo"):
    spec["mounts"].append({"destination": destination, "source": source, "type": "bind", "options": ["rbind", "ro"]})
print(json.dumps(spec))' > /run/container-spec.json
# Pull all images from registry.py, whichever registry they name.
mkdir -p /run/registries/_default
cat > /run/registries/_default/hosts.toml <<Y
server = "http://$control:5000"
[host."http://$control:5000"] # without such a table, containerd ignores the file
Y
cat > /run/containerd.toml <<Y
version = 2
root = "$disk/containerd"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "vault-drill/pod:1"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "/run/registries"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    base_runtime_spec = "/run/container-spec.json"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
Y
# Pods are routed. On a bridge, responses from a Service would need the kernel module br_netfilter.
cat > /etc/cni/net.d/10-pods.conflist <<Y
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [
  { "type": "ptp",
    "ipam": { "type": "host-local", "ranges": [[{ "subnet": "10.88.$number.0/24" }]], "routes": [{ "dst": "0.0.0.0/0" }] } } ] }
Y
run containerd --config /run/containerd.toml
until_ok test -S /run/containerd/containerd.sock
ctr -n k8s.io images import /opt/kubernetes/pod.tar > /run/log/import.log 2>&1
until_ok test -e /shared/api-ready             # the kubelet backs off for seconds after a refusal
cat > /run/kubelet.yaml <<Y
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failSwapOn: false
protectKernelDefaults: true
clusterDNS: [$control]
clusterDomain: cluster.local
authentication: { anonymous: { enabled: false }, webhook: { enabled: true }, x509: { clientCAFile: /shared/ca.crt } }
authorization: { mode: Webhook }
evictionHard: { memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%, nodefs.inodesFree: 1% }
imageGCHighThresholdPercent: 100
containerLogMaxSize: 1Gi
Y
run kubelet --config=/run/kubelet.yaml --root-dir=$disk/kubelet --kubeconfig=/shared/$name/kubelet.conf \
  --hostname-override=$name --node-ip="$own" --node-labels=topology.kubernetes.io/zone=zone-$number \
  --housekeeping-interval=5m                   # nothing here reads cAdvisor's statistics
run_proxy $name
# The kubelet deletes a log with its pod. A hard link keeps it for the record of the run.
while sleep 3; do cp -alf /var/log/pods/. /var/log/kept || true; done 2> /dev/null &
wait
