ARG BASE=base
FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends nftables \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
ENTRYPOINT ["/usr/bin/sleep", "infinity"]
