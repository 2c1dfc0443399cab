"""`check nodes KIND` prints the nodes on which a step acts, and stops if acting on them is not safe."""
import re
from pathlib import Path

from . import clients, cluster
from .cluster import IN_KUBERNETES, NODES, SERVING, for_each, note, poll, require, select, setting, state, wait_for
from .command import COMMANDS, Group, Node, Version
from .diagnoses import find_blocking_host, find_rejecting_quotas
from .nodes import no_leader, require_quorum_without, spare


def those(summary, holds):
    """Returns a kind that tests each node alone."""
    def kind(*, logged: str = None, not_version: Version = None, besides: str = ''):
        def matches(node):
            return (node not in besides.split() and holds(node)
                    and (not logged or logged in cluster.if_possible(cluster.log, node, 200))
                    and (not not_version or cluster.version(node) != not_version))
        for node in select(matches):
            print(node)
    kind.__doc__ = f'Prints the nodes {summary}.'
    return kind


def down():
    """Prints the nodes that need a restart."""
    for folder in {file.parent for file in Path('..').glob('*/copied*')}:
        require((folder / 'replaced').exists() or (folder / 'fenced').exists(),
                f'{folder.name}.md is unfinished, so nodes with their old data would form a second cluster.')
    found = select(is_down)
    if found and not cluster.find_leader() and is_leader_served():
        require(cluster.find_leader(), f'clients reach a leader, but this host does not: {cluster.describe_states()}. '
                'A restart could hit serving nodes. Check the names, the port and the scheme in settings.sh, and your firewall.')
        found = select(is_down)
    for node in found:
        print(node)


def is_leader_served():
    """Asks with the Vault CLI, which may have a setting that this program lacks."""
    status = cluster.if_possible(cluster.run, 'timeout', '2', 'vault', 'status', '-format=json', f'-address={cluster.url("balancer")}')
    return re.search(r'"is_self":\s*true', status)


def is_down(node):
    if state(node) not in ('unreachable', 'sealed'):
        return False
    if cluster.is_loading(node):
        return note(f'{node} is loading its data, and must not be restarted.')
    # It may have finished loading meanwhile. A sealed Shamir node needs only key shares.
    return state(node) == 'unreachable' or state(node) == 'sealed' and setting('seal_type') != 'shamir'


def lost(*named: Node):
    """Prints the named nodes, or else those that neither serve nor load data, if the cluster can spare them."""
    cluster.wait_for_leader()
    fine = (*SERVING, 'uninitialized') if IN_KUBERNETES else SERVING  # An empty pod only has to join.
    found = named or select(lambda node: state(node) not in fine and not cluster.makes_progress(node) and state(node) not in fine)
    if not found:
        return note('nothing to replace')
    spare(*found)
    note(f'{cluster.describe_states()}\nto replace: {" ".join(found)}')
    print(*found)


def survivors(*gone: Node):
    """Prints the nodes that still have their data, if they are too few for a quorum."""
    # A leader needs some seconds to notice the loss, and a new pod to report that it is empty.
    poll(lambda: not cluster.find_leader(), 30 * float(setting('slow')))
    poll(lambda: not IN_KUBERNETES or 2 * len(cluster.nodes_with_data(gone)) < len(NODES), 60 * float(setting('slow')))
    no_leader()
    left = require(cluster.nodes_with_data(gone), 'no node has its data. See restore-cluster.md.')
    require(2 * len(left) < len(NODES) or has_dead_voters(left), 'most nodes still have their data. See start-nodes.md.')
    note(f'{cluster.describe_states()}\nwith data: {" ".join(left)}')
    print(*left)


def has_dead_voters(left):
    """All nodes with data are running, and ask for the vote of a peer that is none of the nodes."""
    logs = ''.join(cluster.if_possible(cluster.log, node, 100) for node in left)
    asked = set(re.findall(r'failed to make requestVote.*target[^{]*\{[^}]*?([\w.-]+:\d+)"?\}', logs))
    dead = [address for address in asked if not any(cluster.is_at(node, address) for node in NODES)]
    for address in dead:
        note(f'dead voter: {address}')
    return dead and all(state(node) == 'standby' for node in left)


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


def slow_leader():
    """Prints the leader, if writes fail and a failover can help. Most nodes name it, because it may be too busy to respond."""
    named = list(filter(None, for_each(lambda node: cluster.get(node, 'sys/leader').get('leader_address')).values()))
    address = max(require(named, 'no node knows a leader. See start-nodes.md.'), key=named.count)
    node = require(select(lambda node: cluster.is_at(node, address)), f'the leader {address} is none of the nodes in settings.sh.')[0]
    probes = [find_blocking_host, cluster.is_loading, find_rejecting_quotas, clients.send_writes, lambda _: clients.send_writes('balancer')]
    host, is_loading, names, direct, of_clients = for_each(lambda probe: probe(node), probes).values()
    require(not host, f'{node} waits for the log host {host}, and the next leader would too. See audit-blocked.md.')
    require(not is_loading, f'{node} is loading its data. Wait for it, because the next leader would take as long.')
    require(not names, f'a quota rejects requests: {" ".join(names)}. See lift-rate-limit.md.')
    clients.require_outage(of_clients)
    require(clients.count_outages(direct) >= clients.FAILURES, f'{node} responds to writes that bypass the load balancer. See "If it fails".')
    require_quorum_without([node], node)
    note(f'slow: {node}')
    print(node)


def behind():
    """Prints the standbys that do not apply the last write within 10 s, if the cluster can spare them."""
    serving = select(lambda node: state(node) in SERVING and not cluster.makes_progress(node))
    found = select(lambda node: not cluster.follows_leader(node, 10 * float(setting('slow'))), serving)
    note(f'behind: {" ".join(found) or "none"}')
    if found:
        require(2 * (len(serving) - len(found)) > len(NODES), f'the quorum needs {" ".join(found)}. Stop nothing.')
        require_quorum_without(found)
    print(*found)


def unhealthy():
    """Prints the pod that autopilot reports as unhealthy."""
    def find():
        servers = cluster.autopilot(cluster.find_leader()).get('servers', {}).values()
        found = [server['address'].split('.')[0] for server in servers if not server['healthy']]
        return 2 * len(found) < len(servers) and found  # A new leader first reports all others as unhealthy.
    print(wait_for('one unhealthy pod', find, 90)[0])


def stranded(wanted: Version):
    """Prints one standby with the old version, if an interrupted upgrade has left no leader."""
    is_stranded = not poll(cluster.find_leader, 30)
    found = select(lambda node: is_stranded and state(node) == 'standby' and cluster.version(node) != wanted)[:1]
    note(f'stranded: {" ".join(found) or "none"}')
    print(*found)


COMMANDS['nodes'] = Group('Prints the nodes of a kind, and stops if a step must not act on them.', {
    'all': those('of this region', lambda node: True),
    'standby': those('that are standbys', lambda node: state(node) == 'standby'),
    'not-serving': those('that do not serve', lambda node: state(node) not in SERVING),
    'not-empty': those('that may have data', lambda node: state(node) != 'uninitialized'),
    'rejected': those('whose certificate clients reject', lambda node: state(node) in ('expired', 'untrusted')),
    'locked': those('that have just failed to lock their data file',
                    lambda node: 'failed to open bolt file: timeout' in cluster.if_possible(cluster.log, node, 15)),
    'endless-join': those('that get one snapshot after the other',
                          lambda node: cluster.joins_endlessly(node) and not cluster.follows_leader(node)),
    **{each.__name__.replace('_', '-'): each for each in (down, lost, survivors, foreign, slow_leader, behind, unhealthy, stranded)},
})
