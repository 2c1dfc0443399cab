# The seal and the key shares.

key_state() { aws kms describe-key --key-id "$1" --query KeyMetadata.KeyState --output text; }
# A node that restarts now can be unsealed.
seal_is_ready() {
  local state
  case $seal_type in
    awskms)
      state=$(key_state $seal_key)
      [ "$state" = Enabled ] || { echo "STOP: the KMS key $seal_key is ${state:-unknown}. See restore-key.md"; return 1; } ;;
    shamir) ;;   # it depends on no service
    *) echo "STOP: seal_type=$seal_type in lib.sh is not supported"; return 1 ;;
  esac
  echo "the $seal_type seal is ready"
}

# Prints three key shares, or as many as the stored `threshold`: of AWSCURRENT, or from the time of a backup, such as generation-3.
three_shares() {
  aws secretsmanager get-secret-value --secret-id vault-recovery-keys --version-stage "$1" \
    --query SecretString --output text | jq -r '.shares[:.threshold // 3][]'
}

# Unseals a node through the API, because `vault operator unseal` reads no key from a pipe.
unseal() {
  local node=$1 share migrate
  call() { api $node sys/unseal -m 10 -X PUT -d @-; }
  migrate=$(seal_status $node '.migration // false')
  call <<< '{ "reset": true }' > /dev/null
  for share in $(three_shares AWSCURRENT); do
    jq -R "{ key: ., migrate: $migrate }" <<< "$share" | call | jq -c '.errors // .progress'
  done
}

# Prints a new root token. Uses the API, because the OpenBao CLI needs a token for this.
make_root_token() {
  local begun made share
  call() { ask_vault -m 10 -X "$1" "$VAULT_ADDR/v1/sys/generate-root/$2" -d @-; }
  call DELETE attempt < /dev/null
  begun=$(call PUT attempt <<< '{}')
  for share in $(three_shares "$1"); do
    made=$(jq -R --argjson begun "$begun" '{ key: ., nonce: $begun.nonce }' <<< "$share" | call PUT update)
  done
  [ "$(jq .complete <<< "$made")" = true ] || { jq -c .errors <<< "$made" >&2; return 1; }
  # The response is the token XOR the one-time password.
  jq -rs '.[0].encoded_token, .[1].otp' <<< "$made $begun" | python3 -c 'import base64
print("".join(chr(a ^ b) for a, b in zip(base64.b64decode(input() + "=="), input().encode())))'
}
