# only: kubernetes
# For repair-logins.md. Input: the responses for all entity aliases. Prints a line for each ServiceAccount whose alias in
# the backup has another UID: its name, that alias, its UID, and the alias that a login has created since.
map(.data | select(.metadata.service_account_name and (.name | contains("/") | not)))
| map(select(.mount_path | ltrimstr("auth/") | IN($mounts | splits(" +"))))
| group_by([.mount_path, .metadata.service_account_namespace, .metadata.service_account_name])[]
| .[0].metadata as { service_account_namespace: $namespace, service_account_name: $name }
| ([$accounts[0].items[].metadata | select(.namespace == $namespace and .name == $name).uid][0]) as $uid
| (map(select(.creation_time < $restored_at)) | max_by(.creation_time)) as $old
| select($old != null and $old.name != $uid)
| ["\($namespace)/\($name)", $old.id, $uid, (.[] | select(.name == $uid).id)]
| join(" ")
