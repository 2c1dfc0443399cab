#!/bin/bash
set -euo pipefail
vault kv put secret/shop/db password=example
echo 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }' | vault policy write backup -
vault auth enable aws
vault write auth/aws/role/backup token_policies=backup \
  bound_iam_principal_arn=arn:aws:iam::444455556666:role/vault
echo 'path "secret/data/shop/*" { capabilities = ["read"] }' | vault policy write shop -
vault token create -orphan -policy=shop -period=720h -display-name=shop > /dev/null
