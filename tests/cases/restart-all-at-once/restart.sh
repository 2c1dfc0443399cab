#!/bin/bash
set -e
for node in vault-1 vault-2 vault-3; do
  ssh -n "$node" sudo systemctl restart vault &
done
wait
