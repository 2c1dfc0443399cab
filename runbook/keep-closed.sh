#!/bin/bash
# Closes the balancer of a lost region as soon as it answers again: keep-closed.sh us-east-1
# shellcheck source=lib.sh
. ~/runbook/lib.sh
use_region "$1"
until on "$lb" true && close_balancer; do sleep 0.2; done
