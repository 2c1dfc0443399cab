#!/bin/bash
set -euo pipefail

vault secrets enable transit
vault write -f transit/keys/cards

vault secrets enable pki
vault write pki/root/generate/internal common_name=Services key_type=ec ttl=700h > /dev/null
vault write pki/roles/services allow_any_name=true key_type=ec ttl=72h
vault secrets enable -path=no-ca pki

vault auth enable approle
vault write auth/approle/role/payments role_id=payments
