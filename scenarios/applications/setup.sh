#!/bin/bash
# All examples log in with one AppRole. Each instance gets the two files written below.
vault auth list | grep -q '^approle/' || vault auth enable approle
echo 'path "secret/data/*" { capabilities = ["read"] }' | vault policy write example -
vault write auth/approle/role/example token_policies=example token_ttl=1h
vault read -field=role_id auth/approle/role/example/role-id > role-id
vault write -f -field=secret_id auth/approle/role/example/secret-id > secret-id
