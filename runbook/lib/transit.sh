# The transit seal. Another Vault, the unsealing server, decrypts the root key for the nodes.

# An API request to the unsealing server. Options of curl may follow.
ask_transit() { curl -s -m 10 ${transit_ca:+--cacert "$transit_ca"} "$transit_address/v1/$1" "${@:2}"; }
# Writes standard input to the path $2, with the token $1. No process has the token in its arguments.
write_transit() { ask_transit "$2" -X PUT -H @<(echo "X-Vault-Token: $1") -d @-; }

# unsealed, sealed, unreachable or failing.
transit_state() {
  case $(ask_transit 'sys/health?standbyok=true' -o /dev/null -w '%{http_code}') in
    200) echo unsealed ;; 503) echo sealed ;; 000) echo unreachable ;; *) echo failing ;;
  esac
}
transit_is() { [ "$(transit_state)" = "$1" ]; }
transit_serves() {
  local state; state=$(transit_state)
  [ $state = unsealed ] || { echo "STOP: the unsealing server $transit_address is $state. See unseal-transit.md"; return 1; }
}

# The token $1 encrypts and decrypts with the key of the seal. $2 says whose it is.
token_works() {
  local response
  [ -n "$1" ] || { echo "STOP: the seal token of $2 was not found. See the notes of renew-seal-token.md"; return 1; }
  response=$(write_transit "$1" $transit_mount/encrypt/$transit_key <<< '{ "plaintext": "dGVzdA==" }')
  [[ $response != *ciphertext* ]] ||
    response=$(jq '.data | { ciphertext }' <<< "$response" | write_transit "$1" $transit_mount/decrypt/$transit_key)
  [[ $response = *dGVzdA==* ]] ||
    { echo "STOP: the seal token of $2 does not work: $(jq -c .errors <<< "$response"). See renew-seal-token.md"; return 1; }
}

# The unsealing server accepts the token of each host. If no host is left, that for new hosts counts.
transit_is_ready() {
  local node token found=
  transit_serves || return
  for node in $nodes; do
    token=$(seal_token $node 2> /dev/null) || continue
    token_works "$token" $node && found=yes || return
  done
  [ -n "$found" ] || transit_unseals_new_hosts
}
# New hosts get the stored token, whichever the old ones have.
transit_unseals_new_hosts() {
  [ $seal_type != transit ] || { transit_serves && token_works "$(read_secret vault-transit-token)" 'new hosts'; }
}

read_secret() { aws secretsmanager get-secret-value --secret-id "$1" --query SecretString --output text; }

# Gives the unsealing server its own key shares, until it has enough.
unseal_transit() {
  local shares share
  shares=$(read_secret vault-transit-access | jq -r '.shares[]') || return
  ask_transit sys/unseal -X PUT -d '{ "reset": true }' > /dev/null
  for share in $shares; do
    transit_is sealed || break
    jq -R '{ key: . }' <<< "$share" | ask_transit sys/unseal -X PUT -d @- | jq -c '.errors // .progress'
  done
}

# Creates a periodic token for the nodes, and stores it for new hosts.
issue_seal_token() {
  local issuer response token
  issuer=$(read_secret vault-transit-access | jq -r .token) &&
    response=$(write_transit "$issuer" auth/token/create/$transit_role <<< '{}') || return
  token=$(jq -er .auth.client_token <<< "$response") ||
    { echo "STOP: the unsealing server issues no token: $(jq -c .errors <<< "$response")"; return 1; }
  token_works "$token" "the role $transit_role" || return
  printf %s "$token" > new-token
  aws secretsmanager put-secret-value --secret-id vault-transit-token --secret-string file://new-token > /dev/null ||
    { rm new-token; return 1; }
  rm new-token && echo 'the new token is stored'
}

# Replaces the seal token of a host with the stored one. The file keeps its owner and its mode.
install_seal_token() {
  local file=$seal_token_file text old new
  new=$(read_secret vault-transit-token) && text=$(on $1 sudo cat $file) && old=$(find_seal_token <<< "$text") || return
  [ -n "$old" ] || { echo "STOP: $file on $1 has no seal token"; return 1; }
  # shellcheck disable=SC2029 # This host knows the path.
  ssh $1 "sudo cp -p $file $file.new && sudo tee $file.new > /dev/null && sudo mv $file.new $file" <<< "${text//"$old"/"$new"}"
}

# Filters for a server configuration. The first prints the token of the seal, also from an environment file.
find_seal_token() { sed -nE -e '/^seal +"transit"/,/^\}/ s/^\s*token\s*=\s*"([^"]*)".*/\1/p' -e 's/^(VAULT|BAO)_TOKEN="?([^"]*)"?$/\2/p'; }
hide_tokens() { sed -E 's/^(\s*)token\s*=.*/\1# The token is not shown./'; }
