# The seal and the key shares.

key_state() { aws kms describe-key --key-id "$1" --query KeyMetadata.KeyState --output text; }
# A node that restarts now can be unsealed.
seal_is_ready() {
  local state
  case $seal_type in
    awskms)
      state=$(key_state $seal_key)
      [ "$state" = Enabled ] || { echo "STOP: the KMS key $seal_key is ${state:-unknown}. See restore-key.md"; return 1; } ;;
    transit) transit_is_ready || return ;;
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

# The generations of key shares that are stored, the oldest first.
list_generations() {
  aws secretsmanager list-secret-version-ids --secret-id vault-recovery-keys --query 'Versions[].VersionStages[]' --output text |
    tr '\t' '\n' | grep '^generation-' | sort -V
}

# With a Shamir seal: waits for these servers, and unseals the sealed ones. In this order, because
# Kubernetes may create a pod only when the one before it is unsealed.
unseal_nodes() {
  local node status=0
  [ $seal_type = shamir ] || return 0
  for node; do
    wait_for 60 is $node 'sealed|standby|leader|uninitialized' && { ! is $node sealed || unseal $node; } || status=1
  done
  return $status
}
unseal() { VAULT_ADDR=$(url_of $1) unseal_server; }

held_shares=   # fetched once for all nodes
# Unseals the server at $VAULT_ADDR. Restored data needs the shares from the time of its backup, so
# older generations are tried too. Wrong shares do no harm.
unseal_server() {
  local stage
  [ -n "$held_shares" ] || held_shares=$(three_shares AWSCURRENT) || return
  ! give_shares $held_shares || return 0
  for stage in $(list_generations | tac); do
    held_shares=$(three_shares $stage) && give_shares $held_shares && echo "the shares of $stage fit" && return
  done
  held_shares=
  echo "no stored key shares unseal $VAULT_ADDR"; return 1
}
# Uses the API, because `vault operator unseal` reads no key from a pipe.
give_shares() {
  local share migrate response errors
  call() { ask_vault -m 10 -X PUT "$VAULT_ADDR/v1/sys/unseal" -d @-; }
  migrate=$(ask_vault -m 3 "$VAULT_ADDR/v1/sys/seal-status" | jq '.migration // false') || return
  call <<< '{ "reset": true }' > /dev/null
  for share; do
    response=$(jq -R "{ key: ., migrate: $migrate }" <<< "$share" | call) &&
      errors=$(jq -r '.errors[]?' <<< "$response") && [ -z "$errors" ] || { echo "$errors"; return 1; }
  done
  # Too few shares are no error.
  [ "$(jq .progress <<< "$response")" = 0 ] || { echo "$VAULT_ADDR needs more than $# key shares"; return 1; }
}

# --- A restore of backup.snap into the empty server at $VAULT_ADDR ---

# The seal of the snapshot as JSON, with type, secret_shares and secret_threshold. It is not encrypted.
seal_of_backup() { tar -xzOf backup.snap state.bin | LC_ALL=C grep -aoP 'core/seal-config.{1,4}?\K\{"type"[^}]*\}'; }
# A Shamir seal needs `restore -force`, with which the server does not compare the seals. So check
# first what can be checked without a server.
shares_are_ready() {
  local seal needed stored stage
  [ $seal_type = shamir ] || return 0
  seal=$(seal_of_backup) && needed=$(jq -e 'select(.type == "shamir").secret_threshold' <<< "$seal") ||
    { echo "STOP: the nodes have a Shamir seal, and the backup has the seal $(jq -r .type <<< "$seal")"; return 1; }
  are_enough() { stored=$(three_shares $1) && [ "$(wc -w <<< "$stored")" -ge "$needed" ] && held_shares=$stored; }
  ! are_enough AWSCURRENT || return 0
  for stage in $(list_generations | tac); do ! are_enough $stage || return 0; done
  echo "STOP: the backup needs $needed key shares, and Secrets Manager in $region has none, or too few"; return 1
}

# Initializes it with temporary keys and a temporary token, in init.json.
init_server() {
  local options
  [ $seal_type = shamir ] ||
    { vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > init.json; return; }
  # After the restore, the server still asks for as many shares as it was initialized with.
  options=$(seal_of_backup | jq -r '"-key-shares=\(.secret_shares) -key-threshold=\(.secret_threshold)"') &&
    vault operator init $options -format=json > init.json &&
    give_shares $(jq -r '.unseal_keys_b64[:.unseal_threshold][]' init.json)
}
# With a Shamir seal, the server then seals itself. Only the shares of the backup unseal it.
# $1 is its node, which a slow upload restarts. Until the restore, the temporary keys unseal that.
restore_snapshot() {
  local token; token=$(jq -r .root_token init.json) || return
  [ $seal_type = shamir ] || { VAULT_TOKEN=$token upload_snapshot "$1"; return; }
  VAULT_TOKEN=$token held_shares=$(jq -r '.unseal_keys_b64[:.unseal_threshold][]' init.json) upload_snapshot "$1" -force &&
    wait_for 60 backup_is_unsealed
}
# Needs several attempts: a server discards the shares that it gets while it is sealing.
backup_is_unsealed() {
  [ "$(ask_vault -m 3 "$VAULT_ADDR/v1/sys/seal-status" | jq .sealed)" != true ] || unseal_server || return
  unknown "$(jq -r .root_token init.json)"
}

# An API request with a token, which stays out of the process list: call_as TOKEN PUT sys/rotate < body
call_as() { ask_vault -m 10 -H @<(echo "X-Vault-Token: $1") -X "$2" "$VAULT_ADDR/v1/$3" -d @- "${@:4}"; }

# Prints a new root token, from the key shares of the generation $1. Uses the API, because the OpenBao CLI
# needs a token for this. By default, newer servers accept the shares only with a token: that is $2.
make_root_token() {
  local begun made share token=$2 path=sys/generate-root
  call() { call_as "$token" "$1" "$path/$2" | jq '.data // .'; }
  [[ -z $token || $(call GET attempt < /dev/null) != *unsupported* ]] || path=sys/generate-root-token   # OpenBao
  call DELETE attempt < /dev/null > /dev/null
  begun=$(call PUT attempt <<< '{}')
  for share in $(three_shares "$1"); do
    made=$(jq -R --argjson begun "$begun" '{ key: ., nonce: $begun.nonce }' <<< "$share" | call PUT update)
  done
  [ "$(jq .complete <<< "$made")" = true ] || { jq -c .errors <<< "$made" >&2; return 1; }
  # The response is the token XOR the one-time password.
  jq -rs '.[0].encoded_token, .[1].otp' <<< "$made $begun" | python3 -c 'import base64
print("".join(chr(a ^ b) for a, b in zip(base64.b64decode(input() + "=="), input().encode())))'
}

# --- Emergency access: the policy emergency/NAME.hcl, for one run of the procedure NAME ---

# Runs a command with the emergency token. Without that token, the command must not fall back to yours.
elevated() { local token; token=$(cat emergency-token) && VAULT_TOKEN=$token "$@"; }

# Stores a token for two hours in emergency-token, unless an administrator or an earlier attempt has.
# Restored data needs the key shares from the time of its backup, so older generations are tried too.
begin_emergency() {
  local root stage status own=${VAULT_TOKEN:-$(cat ~/.vault-token)}
  ! elevated vault token lookup -format=json 2> /dev/null | jq -en 'input.data.ttl > 1800' &> /dev/null || return 0
  root=$(make_root_token AWSCURRENT "$own") ||
    for stage in $(list_generations | tac); do ! root=$(make_root_token $stage "$own") || break; done
  [ -n "$root" ] || { echo 'STOP: the key shares generated no root token. See "Emergency access" in README.md'; return 1; }
  issue_emergency_token "$root"
  status=$?
  wait_for 60 revoke_root && return $status
}
# Writes the policy and creates its token, with the administrator's token $1. The policy may delete itself.
issue_emergency_token() {
  local name=emergency-${PWD##*/}
  { cat ~/runbook/emergency/"${PWD##*/}".hcl && echo "path \"sys/policies/acl/$name\" { capabilities = [\"delete\"] }"; } |
    jq -Rs '{ policy: . }' | call_as "$1" PUT sys/policies/acl/$name -fS > /dev/null &&
    jq -n --arg name $name '{ policies: [$name], display_name: $name, ttl: "2h", explicit_max_ttl: "2h" }' |
    call_as "$1" POST auth/token/create-orphan -fS | jq -er .auth.client_token > emergency-token
}
revoke_root() { call_as "$root" POST auth/token/revoke-self -f < /dev/null || unknown "$root"; }

# Deletes the policy, and revokes its token. A restore may have removed both.
end_emergency() {
  local token
  [ -e emergency-token ] || return 0
  token=$(cat emergency-token) && rm emergency-token || return
  { call_as "$token" DELETE sys/policies/acl/emergency-${PWD##*/} -f && call_as "$token" POST auth/token/revoke-self -f; } < /dev/null ||
    unknown "$token" || { echo 'STOP: the emergency token stays valid until it expires'; return 1; }
}
