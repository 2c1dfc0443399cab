# Control plane and machines of a throw-away Kubernetes; harness/sandbox/kubernetes/ has the scripts that start them.
ARG BASE=base
FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends \
    busybox-static conntrack containerd containernetworking-plugins etcd-server mount runc \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY packages pod-image.sh /tmp/
RUN conda-programs /opt/kubernetes < /tmp/packages \
 && rm /opt/kubernetes/kube-aggregator /opt/kubernetes/kubectl-convert && sh /tmp/pod-image.sh
ENTRYPOINT ["/usr/bin/sleep", "infinity"]
