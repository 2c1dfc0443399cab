# Two regions.

# No node and no load balancer of a region responds, not even with an invalid certificate.
is_gone() (
  use_region "$1"
  known=$(getent hosts $nodes $balancer) ||
    { echo "STOP: write the addresses of $nodes $balancer into /etc/hosts. This host knows only these:" $known; return 1; }
  alive=$(for node in $nodes $balancer; do ! api $node sys/health -k -o /dev/null || echo $node & done; wait)
  [ -z "$alive" ] && echo "$1 is gone" || { echo "STOP: $1 is alive:" $alive; return 1; }
)
address_of() {
  dig +short +time=2 +tries=2 "$1" | grep -E '^[0-9.]+$' || { echo "STOP: DNS has no address of $1"; return 1; }
}
# Points the public DNS record at this region, with a TTL of $1 seconds.
point_dns_here() {
  local address id
  address=$(address_of $balancer) || { echo "$address"; return 1; }
  id=${zone_id:-$(aws route53 list-hosted-zones-by-name --dns-name $zone --query "HostedZones[?Name=='$zone.'].Id" --output text)} || return
  [ "$(wc -w <<< "$id")" = 1 ] ||
    { echo "STOP: Route 53 has these zones $zone: ${id:-none}. Set zone_id= to the one that clients use, and repeat the step"; return 1; }
  aws route53 change-resource-record-sets --hosted-zone-id "$id" --change-batch '{ "Changes": [{
      "Action": "UPSERT", "ResourceRecordSet": { "Name": "'$public_name'", "Type": "A", "TTL": '$1',
        "ResourceRecords": [{ "Value": "'$address'" }] } }] }' > /dev/null &&
    wait_for 120 resolves_to "$address" && echo "$public_name resolves to $region"
}
resolves_to() { [ "$(address_of $public_name)" = "$1" ]; }
# Replaces all hosts of this region, and restores backup.snap. This destroys their disks.
rebuild_nodes() {
  local first others node
  read -r first others <<< "$nodes"
  replace_hosts $nodes && use_node $first && init_server &&
    wait_for 60 is $first leader && nodes_can_read && restore_snapshot $first &&
    wait_for 60 logged_in && restart_node $first && use_leader || return
  for node in $others; do wait_for 60 join_node $node || return; done
  wait_for 120 healthy && rm init.json && echo "$region has the data of the backup"
}
