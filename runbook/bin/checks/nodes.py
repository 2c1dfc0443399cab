"""Checks of the states of the nodes, and of the quorum."""
import json, os, re, sys

from . import cluster
from .cluster import IN_KUBERNETES, NODES, SERVING, Stop, for_each, note, poll, require, select, setting, state, wait_for
from .command import CLOSED, GROUPS, Node, OTHERS, Server, State, command, one_of

RETRY_JOIN_SECONDS = 5  # An empty server tries to join every 2 s.


@command
def status():
    """Prints the state of each node and of the load balancer."""
    for server, found in for_each(state, [*NODES, 'balancer']).items():
        is_loading = server in NODES and found in CLOSED and cluster.is_loading(server)
        print(server, 'loading' if is_loading else found)
    if not cluster.is_one_cluster():
        note('WARNING: the nodes belong to more than one cluster. See two-clusters.md.')


@command
def url(server: one_of('leader', *NODES, *OTHERS), *, peer: bool = False):
    """Prints the API address of a node or of the leader. With --peer, prints the one that the other nodes use."""
    print((cluster.peer_url if peer else cluster.url)(cluster.wait_for_leader() if server == 'leader' else server))


@command
def leader(*, besides: Node = None):
    """Waits for a leader, and prints its name."""
    print(wait_for('another leader' if besides else 'a leader', lambda: cluster.find_leader([besides]), 90))


def has_state(server, wanted):
    # A load balancer may send each request to another node, so one response says little.
    requests = (20 if IN_KUBERNETES else 8) if server.endswith('balancer') else 1
    return all(state(server) in GROUPS.get(wanted, [wanted]) for _ in range(requests))


def is_(server, wanted):
    """Checks the state of a node or of a load balancer now."""
    if not has_state(server, wanted):
        raise Stop(f'{server} must be {wanted} for this step, and is {state(server)}. Did you skip or repeat a step?')


@command
def wait(wanted: State, *servers: Server, seconds: int = 120):
    """Waits until nodes or a load balancer have a state."""
    for server in require(servers, 'no server is named.'):
        wait_for(f'{server} to be {wanted}', lambda: has_state(server, wanted), seconds)
        print(server, 'is', f'running ({state(server)})' if wanted == 'running' else wanted)


def is_healthy():
    found = cluster.autopilot(cluster.find_leader())
    return found.get('healthy') and found['failure_tolerance'] == (len(NODES) - 1) // 2


@command
def healthy():
    """Waits until autopilot reports the full failure tolerance. It needs your token."""
    wait_for('autopilot to report a healthy cluster to your token', is_healthy, 120)
    print(f'the cluster is healthy: {cluster.describe_states()}')


def caught_up():
    """Waits until all nodes are healthy and apply the Raft log, or one has replayed its own removal."""
    def find_result():
        removed = select(lambda node: state(node) == 'removed')
        if removed:
            return f'{" ".join(removed)} has replayed its own removal'
        return is_healthy() and select(cluster.follows_leader) == NODES and 'all nodes have caught up'
    print(wait_for('all nodes to catch up', find_result, 150))


def wait_until_loaded():
    """Waits until no node is installing a snapshot."""
    wait_for('the nodes to load their data', lambda: not select(cluster.makes_progress), 60)


@command
def needs_join(node: Node):
    """Waits for a server, and exits with 0 if it has to be joined. In Kubernetes, retry_join gets 5 s first."""
    wait_for(f'{node} to start', lambda: has_state(node, 'running'), 120)
    has_joined = poll(lambda: state(node) in (*SERVING, 'removed'), RETRY_JOIN_SECONDS if IN_KUBERNETES else 0)
    if has_joined:
        sys.exit(f'{node} needs no join')


@command
def needs_share(server: Server):
    """Waits for a server, and exits with 0 if it needs another key share."""
    def read():
        return cluster.get(server, 'sys/seal-status')
    poll(lambda: {'sealed', 'errors'} & read().keys(), 120 if IN_KUBERNETES else 30)
    # After its last share, a node that joins stays sealed until it has the leader's data.
    poll(lambda: not read().get('sealed') or read().get('progress'), 2)
    if server in NODES and read().get('sealed') and not read().get('progress'):
        poll(lambda: not read().get('sealed') or not cluster.find_leader() or not cluster.makes_progress(server), 3600)
    found = read()
    if not found.get('sealed') or not (found['type'] == 'shamir' or found.get('migration')) or state(server) == 'removed':
        sys.exit(1)
    print(f'{server} needs key share {found["progress"] + 1} of {found["t"]}.')


def require_quorum_without(stopped, leader=None):
    """Asks autopilot, because the states show no dead voter, and a node that is cut off is a standby."""
    def has_quorum():
        servers = cluster.autopilot(leader or cluster.find_leader()).get('servers')
        if not servers:
            return 2 * len(select(lambda node: node not in stopped and state(node) in SERVING)) > len(NODES)
        addresses = {id: server['address'] for id, server in servers.items()}
        # Autopilot needs 10 s to notice a lost node.
        absent = select(lambda node: node in stopped or state(node) not in SERVING)
        ids = for_each(lambda node: cluster.raft_ids(node, addresses), absent)
        voters = {id: server['healthy'] for id, server in servers.items() if server['status'] != 'non-voter'}
        # A running node whose ID is unknown may be one of the healthy voters.
        unknown = select(lambda node: not ids[node] and state(node) in SERVING, stopped) if len(voters) >= len(NODES) else []
        left = [id for id in voters if voters[id] and id not in sum(ids.values(), [])]
        return 2 * (len(left) - len(unknown)) > len(voters)
    if not poll(has_quorum, 15 * float(setting('slow'))):
        raise Stop(f'without {" ".join(stopped)}, the cluster would have no quorum. The states: {cluster.describe_states()}. '
                   'See "Unhealthy voters" in replace-node.md.')


def spare(*named: Node):
    """Checks that the cluster keeps its leader and its quorum without these nodes."""
    require(named, 'no node is selected. Go back to the step that selects it.')
    require(len(NODES) > 1, f'{NODES[0]} is the only node. See restore-cluster.md.')
    found = cluster.wait_for_leader()
    require(found not in named, f'{found} is the leader. If you do mean this node, run "vault operator step-down" first.')
    require_quorum_without(named)
    for node in select(lambda node: state(node) in SERVING, named):
        note(f'WARNING: {node} is serving. Is it the right node?')


def settled(*named):
    """Gives new pods time to start and to join, because retry_join would undo an earlier removal from Raft."""
    poll(lambda: 'unreachable' not in for_each(state, named).values(), 60 * float(setting('slow')))
    poll(lambda: 'uninitialized' not in for_each(state, named).values(), RETRY_JOIN_SECONDS)
    for node in named:
        print(node, 'is', state(node))


def find_peer_ids(named):
    peers = wait_for('the leader to accept your token', lambda: cluster.peers(cluster.wait_for_leader()), 20)
    return [id for node in named for id in cluster.raft_ids(node, peers)]


@command
def raft_ids(*named: Node):
    """Prints the IDs under which the leader lists these nodes."""
    print(*find_peer_ids(named))


def removed(*named):
    """Checks that the cluster has a leader, and that these nodes are not among its peers."""
    ids = find_peer_ids(require(named, 'no node is selected. Go back to the step that selects it.'))
    require(not ids, f'{" ".join(ids)} is a Raft peer, so its disk must be kept. Did you skip or repeat a step?')
    print('no longer a Raft peer:', *named)


def no_leader():
    """Checks that no node leads, and that no client is served."""
    require(not cluster.find_leader() and state('balancer') != 'leader', 'there is a leader. See "If it fails".')


def only_survivors(*named):
    """Checks that there is still no leader, and that the list of survivors is still true."""
    no_leader()
    for node, found in for_each(state).items():
        is_wrong = found == 'uninitialized' if node in named else found not in ('uninitialized', 'unreachable')
        require(not is_wrong, f'the list of survivors is out of date, because {node} is {found}.')


@command
def peers_json(*named: Node):
    """Prints a peers.json with the IDs and the addresses that these nodes have on their hosts."""
    def describe(node):
        own = not IN_KUBERNETES and re.fullmatch(r'https?://([\w.-]+:\d+)', cluster.find_value('cluster_addr', cluster.config(node)))
        address = own[1] if own else f'{cluster.peer_host(node)}:{setting("cluster_port")}'
        return {'id': cluster.configured_id(node), 'address': address, 'non_voter': False}
    print(json.dumps([describe(node) for node in require(named, 'no node is named.')]))


@command
def data_path(node: Node):
    """Prints the path of a node's Raft storage."""
    print(require(cluster.data_path(node), f'the configuration of {node} has no Raft storage.'))


def no_data(*gone):
    """Checks that no node has data, except from an unfinished attempt of this restore."""
    require(state('balancer') != 'leader', 'the cluster is serving clients.')
    if os.path.exists('init.json'):
        return print('WARNING: no node has data, except from your unfinished restore. Replacing the nodes starts it again.')
    if os.path.exists('begun'):  # The nodes are being replaced, so only those that respond can be judged.
        left = select(lambda node: state(node) not in ('uninitialized', 'unreachable'))
    else:
        # A new pod needs some seconds to report that it is empty.
        poll(lambda: not IN_KUBERNETES or all(state(node) != 'unreachable' for node in cluster.nodes_with_data(gone)), 120)
        left = cluster.nodes_with_data(gone) + (find_retained_volumes() if IN_KUBERNETES else [])
    require(not left, f'{" ".join(left)} may still have data, which is newer than any backup. See "If it fails".')
    print('no node has data')


def find_retained_volumes():
    def is_retained(spec, phase):
        claim = spec.get('claimRef', {})
        return (phase == 'Released' and spec['persistentVolumeReclaimPolicy'] == 'Retain'
                and claim['namespace'] == setting('namespace') and claim['name'].startswith(f'data-{setting("statefulset")}-'))
    volumes = cluster.kubectl_get('pv').get('items', [])
    return [each['metadata']['name'] for each in volumes if is_retained(each['spec'], each['status']['phase'])]
