#!/bin/bash
# Fences a lost region: closes its load balancer as soon as it is reachable. keep-closed.sh us-east-1
# shellcheck source=lib.sh
. ~/runbook/lib.sh ''   # otherwise it takes the region for the name of a procedure
use_region "$1"
until on "$lb" true && close_balancer; do sleep 0.2; done
