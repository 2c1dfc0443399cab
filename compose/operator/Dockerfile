# The programs that procedures call, and that an operator finds on a node.
ARG BASE=base
FROM ${BASE}
# cron wants a program that systemd has. The small package has it too.
# redis-server and the packages for Python are for scenarios that run a client application.
RUN echo 'path-exclude=/usr/lib/python3/dist-packages/awscli/examples/*' > /etc/dpkg/dpkg.cfg.d/awscli \
 && apt-get update && apt-get install -y --no-install-recommends \
    awscli bind9-dnsutils cron curl gpg gpg-agent iputils-ping jq less netcat-openbsd \
    openssh-client openssh-sftp-server rsync sudo \
    python3-cachetools python3-hvac python3-loguru python3-pytest python3-redis redis-server \
    rsyslog-relp systemd-standalone-sysusers unzip \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
# Stubs take the place of these programs in /usr/bin, and call them here.
RUN mkdir -p /opt/drill/real && cd /usr/bin && cp aws curl /opt/drill/real/
ENV PATH=/opt/drill/real:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ENTRYPOINT ["/usr/bin/sleep", "infinity"]
