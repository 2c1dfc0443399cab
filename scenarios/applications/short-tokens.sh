#!/bin/bash
# OpenBao's Agent and Proxy do not log in again after a 403. They notice a lost token at its renewal.
bash -e setup.sh
if vault version | grep -q OpenBao; then vault write auth/approle/role/example token_ttl=30s; fi
