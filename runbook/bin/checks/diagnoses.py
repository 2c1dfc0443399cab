"""Checks that find the cause of one kind of incident."""
import re

from audit_log import Entry

from . import cluster
from .cluster import IN_KUBERNETES, NODES, SERVING, for_each, note, poll, require, select, setting, state, wait_for
from .command import Node, command, input_
from .nodes import KINDS, no_leader, require_quorum_without


@command
def foreign(*real: Node):
    """Prints the nodes that do not belong to the real cluster. Name its leader only as two-clusters.md says."""
    require(not cluster.is_one_cluster(), 'the nodes that serve belong to one cluster.')
    ids, leaders = cluster.read_clusters()
    accepting = select(cluster.peers, [node for node in leaders if node in (real or NODES)])
    require(len(accepting) == 1, f'exactly one leader must accept your token. These do: {" ".join(accepting) or "none"}.')
    [own] = accepting
    strangers = select(lambda node: not cluster.raft_ids(node, cluster.peers(own)), list(ids))
    # The standbys of a copy have the same cluster ID, so only the peer list shows them.
    found = [node for node in ids if node != own and (ids[node] != ids[own] or node in leaders or real and node in strangers)]
    for node in [] if real else found:
        require(2 * len(found) < len(NODES), f'most nodes do not belong to the cluster of {own}.')
        require(ids[node] != ids[own], f'{node} and {own} are copies of one cluster.')
        # The real cluster still lists the lost node. A new cluster has never known the old nodes.
        require(node not in strangers, f'{node} is no Raft peer of {own}, so {own} may be the foreign one.')
    note(f'real: {own}, to replace: {" ".join(found)}')
    print(*found)


def find_blocking_host(node):
    """The log may name a log host that has recovered, so the connection is tested."""
    named = re.findall(r'audit.*dial tcp ([\d.]+):(\d+): (?:i/o timeout|operation was canceled)', cluster.if_possible(cluster.log, node, 200))
    for host, port in named[-1:]:
        connect = f'nc -z {host} {port}' if IN_KUBERNETES else f"bash -c '< /dev/tcp/{host}/{port}'"
        if cluster.on(node, f'timeout 2 {connect}; echo $?').strip() in ('124', '143'):  # GNU and BusyBox
            return f'{host} {port}'


@command
def log_host():
    """Prints the address and the port of the log host on which an audit device blocks."""
    print(require(next(filter(None, for_each(find_blocking_host).values()), None), 'no node waits for a log host.'))


def find_rejecting_quotas(node):
    def count():
        _, metrics = cluster.request(node, 'sys/metrics?format=prometheus', cluster.own_token())
        return set(re.findall(r'^\w+_quota_rate_limit_violation\{.*\bname="([^"]+)".* (\S+)$', metrics, re.M))
    before = count()
    return sorted({name for name, _ in before and poll(lambda: count() - before, 1)})


@command
def quotas():
    """Prints the rate limit quotas that reject a request within a second."""
    for name in find_rejecting_quotas(cluster.wait_for_leader()):
        print(name)


@command
def slow_leader():
    """Prints the leader, if a failover can help. Most nodes name it, because it may be too busy to respond."""
    named = list(filter(None, for_each(lambda node: cluster.get(node, 'sys/leader').get('leader_address')).values()))
    address = max(require(named, 'no node knows a leader. See start-nodes.md.'), key=named.count)
    node = require(select(lambda node: cluster.is_at(node, address)), f'the leader {address} is none of the nodes in settings.sh.')[0]
    host, is_loading, names = for_each(lambda find: find(node), [find_blocking_host, cluster.is_loading, find_rejecting_quotas]).values()
    require(not host, f'{node} waits for the log host {host}, and the next leader would too. See audit-blocked.md.')
    require(not is_loading, f'{node} is loading its data. Wait for it, because the next leader would take as long.')
    require(not names, f'a quota rejects requests: {" ".join(names)}. See lift-rate-limit.md.')
    require_quorum_without([node], node)
    note(f'slow: {node}')
    print(node)


@command
def behind():
    """Prints the standbys that do not apply the last write within 10 s, if the cluster can spare them."""
    serving = select(lambda node: state(node) in SERVING and not cluster.makes_progress(node))
    found = select(lambda node: not cluster.follows_leader(node, 10 * float(setting('slow'))), serving)
    note(f'behind: {" ".join(found) or "none"}')
    if found:
        require(2 * (len(serving) - len(found)) > len(NODES), f'the quorum needs {" ".join(found)}. Stop nothing.')
        require_quorum_without(found)
    print(*found)


@command
def changed_ids():
    """Prints each standby whose ID has changed, with the ID that Raft has for it."""
    changed = []
    for node in select(KINDS['standby']):
        # Without a leader, only the log of the last start lists the peers.
        lines = re.findall('initial configuration.*', cluster.log(node, 5000))
        for id, address in re.findall(r'ID:(\S+) Address:([^\s}]+)', ''.join(lines[-1:])):
            if cluster.is_at(node, address) and id != cluster.configured_id(node):
                # The ID becomes a part of a command on the node, and a log can quote a client's text.
                require(re.fullmatch(r'\w[\w.:@-]*', id, re.ASCII), f'the log of {node} has the unusual ID {ascii(id)}. Nothing is listed.')
                changed.append(f'{node} {id}')
    print(*require(changed, 'no standby has a changed ID.'), sep='\n')


@command
def damaged_lease():
    """Prints the node that has led last, and the lease that it could not decode."""
    no_leader()
    logs = for_each(lambda node: cluster.log(node, 5000))
    terms = {node: max(map(int, re.findall(r'election won.*term"?[=:](\d+)', text)), default=0) for node, text in logs.items()}
    node = max(terms, key=terms.get)
    leases = re.findall(r'failed to (?:decode|read) lease entry ([\w./=@-]+):', ''.join([*logs.values(), logs[node]]))
    require(leases and terms[node], 'the logs name no damaged lease, or no election.')
    # The CLI resolves "..", so such a name would delete another storage entry.
    require('..' not in leases[-1].split('/'), f'the log names {ascii(leases[-1])}, which is not a lease.')
    note(f'{node} has led last. The damaged lease is {leases[-1]}.')
    print(node, leases[-1])


@command
def deletion(folder: str):
    """Prints the time of the first permanent deletion below a folder, from the audit logs."""
    input_('folder', folder)
    times = []
    for line in '\n'.join(for_each(cluster.audit_log).values()).split('\n'):
        try:
            entry = Entry(line)
        except ValueError:
            continue  # A killed server leaves half a line, and the output of a pod has other lines too.
        endpoint = {'delete': 'metadata', 'update': 'destroy', 'create': 'destroy'}.get(entry.operation)
        if endpoint and entry.path.startswith(f'secret/{endpoint}/{folder}') and entry.has_succeeded and not entry.namespace:
            times.append(entry.time)
    first = min(require(times, f'the audit logs have no deletion below {folder}.'))
    note(f'The first deletion was at {first:%F %T %Z}.')
    print(first.isoformat())


@command
def certificate(node: Node, file: str, key: str):
    """Checks that clients accept a certificate for a node, and that a key belongs to it."""
    for name in node, setting('public_name'):
        cluster.run('openssl', 'verify', '-CAfile', setting('ca_file'), '-untrusted', file, '-verify_hostname', name, file)
    public = cluster.run('openssl', 'x509', '-in', file, '-noout', '-pubkey')
    require(public == cluster.run('openssl', 'pkey', '-in', key, '-pubout'), f'{key} does not belong to {file}.')
    print('the certificate is valid, and the key matches')


@command
def presents(node: Node, file: str):
    """Waits until a node presents a certificate to new connections."""
    import ssl
    wanted = cluster.run('openssl', 'x509', '-in', file)
    wait_for('the new certificate', lambda: ssl.get_server_certificate((node, int(setting('port')))) == wanted, 10)
    print(node, 'presents', file)


@command
def locked_node(*named: Node):
    """Prints the first node whose server has just failed to lock its data file."""
    found = select(lambda node: 'failed to open bolt file: timeout' in cluster.if_possible(cluster.log, node, 15), named or NODES)
    print(require(found, 'the log does not end with "failed to open bolt file: timeout".')[0])


def find_lock_holders(node):
    files = rf'\( -samefile {setting("data")}/vault.db -o -samefile {setting("data")}/raft/raft.db \)'
    opened = cluster.on(node, f"sudo find -L /proc/[0-9]*/fd -maxdepth 1 {files} -printf '%hinfo/%f ' || true")
    locked = opened and cluster.on(node, f'sudo grep -ls ^lock: {opened} || true')
    return sorted(set(re.findall(r'/proc/(\d+)', locked)))


@command
def lock_holders(node: Node):
    """Prints the IDs of the processes that have locked a data file of a node."""
    print(*require(find_lock_holders(node), 'no process holds the lock.'), sep='\n')


@command
def unlocked(node: Node):
    """Waits until no process holds the lock on a data file of a node."""
    wait_for('the processes to end', lambda: not find_lock_holders(node), 30)
    print(node, 'is unlocked')


@command
def memory_limit(node: Node, limit: str):
    """Checks that a new MemoryMax is higher than the present one."""
    input_('size', limit)
    old = cluster.on(node, f'systemctl show -p MemoryMax --value {setting("unit")}').strip()
    require(old != 'infinity', f'{node} has no limit, so its host is out of memory.')
    total = int(cluster.on(node, 'grep MemTotal /proc/meminfo').split()[1]) * 1024
    new = int(limit[:-1]) * (total // 100 if limit.endswith('%') else 1024 ** ' KMGT'.index(limit[-1]))
    require(new > int(old), f'{node} may already use {old} bytes. Set a higher limit.')
    print(f'{node}: from {old} bytes to {new}')
