"""Reads facts from the nodes, their hosts and AWS, for `check`. Nothing here changes them."""
# A procedure runs dozens of checks, so the slow modules are imported only where they are needed.
import base64, functools, json, os, re, socket, subprocess, sys, time, urllib.parse
from pathlib import Path

SERVING = ('leader', 'standby')
STATES = {200: 'leader', 429: 'standby', 472: 'standby', 473: 'standby', 474: 'standby',
          501: 'uninitialized', 503: 'sealed', 530: 'removed'}
CERTIFICATE_EXPIRED = 10  # OpenSSL's X509_V_ERR_CERT_HAS_EXPIRED


class Stop(Exception):
    """The operator must not continue. The message says why, and what to do."""


def setting(name):
    """Returns a variable that start.sh has exported."""
    return os.environ.get(name, '')


NODES = setting('nodes').split()
IN_KUBERNETES = setting('platform') == 'kubernetes'


def require(condition, message):
    if not condition:
        raise Stop(message)
    return condition


def note(text):
    """Prints for the operator, also when a step captures the standard output."""
    print(text, file=sys.stderr)


def for_each(ask, nodes=NODES):
    """Asks all nodes at once, so that lost hosts cost one timeout together."""
    from concurrent.futures import ThreadPoolExecutor
    with ThreadPoolExecutor(8) as pool:
        return dict(zip(nodes, pool.map(ask, nodes)))


def select(test, nodes=NODES):
    return [node for node, holds in for_each(test, nodes).items() if holds]


def poll(test, seconds):
    """Returns the first true result of `test`, or its last result after this time."""
    end = time.monotonic() + seconds
    while not (result := test()) and time.monotonic() < end:
        time.sleep(0.2)
    return result


def wait_for(what, test, seconds):
    """Polls, and stops at the limit. A large snapshot, and a node that is loading, extend the limit."""
    size = os.path.getsize('backup.snap') if os.path.exists('backup.snap') else 0
    limit = seconds * max(float(setting('slow')), size / 250e6)
    start, idle_halves = time.monotonic(), 0
    while not (result := poll(test, limit / 2)):
        waited = time.monotonic() - start
        idle_halves = 0 if waited < 3600 and select(makes_progress) else idle_halves + 1
        if idle_halves == 2:
            hints = [f' {node} gets one snapshot after the other. See raise-trailing-logs.md.'
                     for node in select(joins_endlessly)]
            return require(test(), f'waited {waited:.0f} s for {what}. The states: {describe_states()}.{"".join(hints)}')
    return result


# --- Programs ---

def run(*command):
    """Returns the output of a program, and stops if it fails."""
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors='replace')
    require(result.returncode == 0, f'{" ".join(command[:3])} has failed: {result.stderr.strip()}')
    return result.stdout


def if_possible(read, *arguments):
    """Returns an empty text for a host that does not respond."""
    try:
        return read(*arguments)
    except Stop:
        return ''


def aws(*arguments):
    return json.loads(run('aws', *arguments, '--output', 'json') or '{}')


def kubectl_get(*arguments):
    return json.loads(run('kubectl', 'get', *arguments, '--ignore-not-found', '--request-timeout=15s', '-o', 'json') or '{}')


def on(node, command):
    if IN_KUBERNETES:
        return run('kubectl', 'exec', node, '--', 'sh', '-c', command)
    return run('ssh', '-n', node, '-o', 'ConnectTimeout=5', '-o', 'StrictHostKeyChecking=accept-new', command)


# --- Vault's API ---

def url(server):
    """Returns the URL of a node, of `balancer`, of a region's load balancer, of `public`, of `transit` or of `temporary`."""
    if server == 'temporary':
        return 'http://127.0.0.1:8300'
    if server in ('public', 'transit'):
        return setting(f'{server}_address')
    if server.endswith('balancer'):
        region = setting(server.replace('-balancer', '_region'))
        host = setting('balancer') if server == 'balancer' else f'lb.{region}.{setting("zone")}'
        return setting('public_address').replace(setting('public_name'), host, 1)
    if not IN_KUBERNETES:
        return peer_url(server)
    log = Path(setting('proxy_log'))
    proxy = require(poll(lambda: re.search(r'serve on (\S+)', log.read_text()), 30), f'kubectl proxy has failed. See {log}.')
    return f'http://{proxy[1]}/api/v1/namespaces/{setting("namespace")}/pods/{setting("scheme")}:{server}:{setting("port")}/proxy'


def peer_host(node):
    return f'{node}.{setting("statefulset")}-internal' if IN_KUBERNETES else node


def peer_url(node):
    return f'{setting("scheme")}://{peer_host(node)}:{setting("port")}'


@functools.cache
def load_trust(ca_file):
    import ssl
    trust = ssl.create_default_context(cafile=ca_file or None)
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Accept the certificates that the Vault CLI accepts.
    if setting('VAULT_CLIENT_CERT'):
        trust.load_cert_chain(setting('VAULT_CLIENT_CERT'), setting('VAULT_CLIENT_KEY') or None)
    return trust


def request(server, path, token='', body=None, seconds=3):
    """Returns the HTTP status and the body. Without a response, a state replaces the status."""
    import http.client, ssl
    address = urllib.parse.urlsplit(url(server))
    if address.scheme == 'https':
        trust = load_trust(setting('transit_ca' if server == 'transit' else 'VAULT_CACERT'))
        connection = http.client.HTTPSConnection(address.netloc, timeout=seconds, context=trust)
    else:
        connection = http.client.HTTPConnection(address.netloc, timeout=seconds)
    try:
        connection.request('PUT' if body else 'GET', f'{address.path}/v1/{path}', body and json.dumps(body), {'X-Vault-Token': token})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except ssl.SSLCertVerificationError as error:
        return 'expired' if error.verify_code == CERTIFICATE_EXPIRED else 'untrusted', ''
    except (OSError, http.client.HTTPException):
        return 'unreachable', ''
    finally:
        connection.close()


def get(server, path, token='', body=None, seconds=3):
    """Returns the data of a response, which is empty if there is none."""
    _, text = request(server, path, token, body, seconds)
    response = json.loads(text) if text.startswith('{') else {}
    return response.get('data') or response


def own_token():
    file = Path.home() / '.vault-token'
    return setting('VAULT_TOKEN') or (file.read_text().strip() if file.exists() else '')


def state(server):
    """Returns the state of a server. A load balancer that also uses standbys is `leader` if it reaches one."""
    for _ in range(30 if server.endswith('balancer') else 1):
        if (found := ask_state(server)) != 'standby':
            break
    return found


def ask_state(server):
    status, text = request(server, 'sys/health')
    if isinstance(status, str):
        return status
    # An Ingress or the Kubernetes API server also responds with 503, which does not mean "sealed".
    is_from_vault = re.search('"(initialized|errors)"', text) or server in NODES and not IN_KUBERNETES
    return STATES.get(status, 'failing') if is_from_vault else 'unreachable'


def describe_states():
    return ', '.join(f'{node} {found}' for node, found in for_each(state).items())


def find_leader(excluded=()):
    """Returns the leader, if any. Of two leaders, the one that is listed for replacement does not count."""
    listed = Path('to-replace').read_text().split() if Path('to-replace').exists() else []
    candidates = sorted((node for node in NODES if node not in excluded), key=lambda node: node in listed)
    return next((node for node in candidates if state(node) == 'leader'), None)


def wait_for_leader():
    return wait_for('a leader', find_leader, 60)


def version(server):
    return get(server, 'sys/seal-status').get('version', '').split('+')[0]


def applied_index(node):
    return get(node, 'sys/leader').get('raft_applied_index', 0)


def follows_leader(node, seconds=1):
    """Autopilot also calls a node healthy that is up to max_trailing_logs entries behind."""
    leader = find_leader()
    wanted = leader and applied_index(leader)
    return wanted and poll(lambda: applied_index(node) >= wanted, seconds)


def autopilot(leader):
    return get(leader, 'sys/storage/raft/autopilot/state', own_token()) if leader else {}


def peers(leader):
    """Returns the Raft addresses by ID. There are none if the leader rejects the operator's token."""
    servers = get(leader, 'sys/storage/raft/configuration', own_token()).get('config', {}).get('servers', [])
    return {server['node_id']: server['address'] for server in servers}


def is_at(node, address):
    """Whether HOST:PORT, with or without a scheme, is an address of this node."""
    host = address.split('//')[-1].rsplit(':', 1)[0]
    if not re.fullmatch(r'[\d.]+', host):
        # Raft may use another domain than ssh, and nodes may differ only in theirs: vault.a.net, vault.b.net.
        others = [count_same_labels(host, other) for other in NODES if other != node]
        return count_same_labels(host, node) > max(others, default=0)
    if IN_KUBERNETES:
        return kubectl_get('pod', node).get('status', {}).get('podIP') == host
    return resolve(node) == host


def count_same_labels(host, other):
    return len(os.path.commonprefix([host.split('.'), other.split('.')]))


def resolve(host):
    try:
        return socket.gethostbyname(host)
    except OSError:
        return None


def raft_ids(node, addresses):
    """Returns the IDs that Raft has for a node: by its address, or else by the ID on its host."""
    ids = [id for id, address in addresses.items() if is_at(node, address)]
    if ids:
        return ids
    guess = if_possible(configured_id, node) or node
    if guess not in addresses:
        return []
    # The host vault-4 may have the ID vault-3, which must not be taken for that of the host vault-3.
    owners = select(lambda other: other != node and (is_at(other, addresses[guess]) or if_possible(configured_id, other) == guess))
    return [] if owners else [guess]


def read_clusters():
    """Returns the cluster ID of each node that serves, and the leaders."""
    healths = for_each(lambda node: get(node, 'sys/health', seconds=2))
    ids = {node: health['cluster_id'] for node, health in healths.items() if health.get('cluster_id')}
    return ids, [node for node in ids if not healths[node]['standby']]


def is_one_cluster():
    """A restored copy has the same cluster ID, but other peers. A former leader has the same peers."""
    ids, leaders = read_clusters()
    lists = [peers(leader).keys() for leader in leaders] if len(leaders) > 1 else []
    return len(set(ids.values())) <= 1 and all(each and each == lists[0] for each in lists)


# --- Hosts and pods ---

def log(node, lines):
    if IN_KUBERNETES:
        return run('kubectl', 'logs', node, f'--tail={lines}', '--request-timeout=5s')
    return on(node, f'timeout 10 sudo journalctl -u {setting("unit")} -n {lines}')  # The disk may hang.


def audit_log(node):
    """In Kubernetes, an audit device writes to a volume, or to the standard output."""
    if IN_KUBERNETES:
        return if_possible(log, node, -1) + if_possible(on, node, 'cat /vault/audit/*.log /openbao/audit/*.log || true')
    return if_possible(on, node, f'sudo grep -e secret/metadata/ -e secret/destroy/ {setting("audit_log")}')


def is_running(node):
    if not IN_KUBERNETES:
        return on(node, f'timeout 10 systemctl is-active {setting("unit")}')
    pod = require(kubectl_get('pod', node), f'there is no pod {node}.')
    server = pod['spec']['containers'][0]['name']
    return any(each['name'] == server and 'running' in each['state'] for each in pod['status'].get('containerStatuses', []))


def is_loading(node):
    """A node that installs a snapshot, or loads its entities, looks sealed or unreachable for minutes."""
    begins = 'post-unseal setup starting|applying snapshot|creating new snapshot|snapshot network transfer progress'
    ends = ('post-unseal setup (?:complete|failed)|Installed remote snapshot|restored user snapshot|server started'
            '|failed to (?:create|copy|receive whole|finalize|restore) snapshot')
    events = re.findall(f'({begins})|{ends}', if_possible(log, node, 500))
    return bool(events and events[-1] and if_possible(is_running, node))


def joins_endlessly(node):
    return if_possible(log, node, 5000).split('server started')[-1].count('Installed remote snapshot') >= 3


def makes_progress(node):
    return is_loading(node) and not joins_endlessly(node)


def config(node):
    if not IN_KUBERNETES:
        return on(node, f'sudo cat {setting("server_config")}')
    found = require(kubectl_get('configmap', f'{setting("statefulset")}-config'), 'the release has no ConfigMap.')
    return found['data']['extraconfig-from-values.hcl'].replace('HOSTNAME', node)


def find_value(name, text):
    """Returns the first value of a key in HCL, JSON or an environment file. Comments do not count."""
    found = re.search(rf'^(?!\s*//)[^#\n]*?\b{name}"?\s*[=:]\s*"?([^\s",]+)', text, re.M)
    return found[1] if found else ''


def data_path(node):
    return find_value('path', re.split(r'storage\s+"?raft', config(node))[-1]) if IN_KUBERNETES else setting('data')


def configured_id(node):
    """Returns the ID with which a node starts. The sources have the precedence that the server gives them."""
    sudo = '' if IN_KUBERNETES else 'sudo '
    unit = setting('unit').removesuffix('.service') + '.service'
    units = f'/etc/systemd/system/{unit}.d/*.conf /etc/systemd/system/{unit} /lib/systemd/system/{unit}'
    # Only the files that the unit names count. A leftover copy, or another unit, may have another ID.
    files = f"$(grep -hs ^EnvironmentFile= {units} | sed 's/^[^/]*//') {units}"
    environment = on(node, 'env' if IN_KUBERNETES else f'sudo grep -hs _RAFT_NODE_ID= {files} || true')
    return (find_value('(?:VAULT|BAO)_RAFT_NODE_ID', environment) or find_value('node_id', config(node))
            or on(node, f'{sudo}cat {data_path(node)}/node-id').strip())


def nodes_with_data(gone):
    """An unreachable node has lost its data only if its instance or its PVC is gone, or if it is in `gone`."""
    states = for_each(state)
    silent = [node for node in NODES if states[node] == 'unreachable']
    kept = (find_kept_volumes if IN_KUBERNETES else find_kept_disks)([node for node in silent if node not in gone])
    return [node for node in NODES if node in kept or node not in silent and states[node] != 'uninitialized']


def list_instances():
    """Returns the name and the state of each EC2 instance that has the name of a node."""
    return aws('ec2', 'describe-instances', '--filters', f'Name=tag:Name,Values={",".join(NODES)}',
               '--query', 'Reservations[].Instances[].[Tags[?Key==`Name`]|[0].Value,State.Name]')


def find_kept_disks(nodes):
    listed = list_instances()
    unknown = ' '.join(node for node in nodes if node not in dict(listed))
    require(not unknown, f'AWS does not list {unknown}. Is this the right account, region and Name tag? '
            f"If these instances are terminated, set gone='{unknown}' and repeat the step.")
    return [node for node, found in listed if node in nodes and found not in ('terminated', 'shutting-down')]


def find_kept_volumes(nodes):
    claims = [each['metadata']['name'] for each in kubectl_get('pvc').get('items', []) if each['status']['phase'] == 'Bound']
    pods = [claim.removeprefix('data-') for claim in claims if re.fullmatch(rf'data-{setting("statefulset")}-\d+', claim)]
    for pod in pods:
        require(pod in NODES, f'the PVC data-{pod} may have data, and settings.sh does not list its pod.')
    return [pod for pod in pods if pod in nodes]


def seal_token(node):
    """Returns the token of the transit seal with which a node starts."""
    text = config(node) if IN_KUBERNETES else on(node, f'sudo cat {setting("seal_token_file")}')
    token = find_value('(?:token|VAULT_TOKEN|BAO_TOKEN)', re.split(r'seal\s+"transit"', text)[-1])
    if token or not IN_KUBERNETES:
        return token
    pod = require(kubectl_get('statefulset', setting('statefulset')), 'there is no StatefulSet.')['spec']['template']['spec']
    variable = next((each for each in pod['containers'][0]['env'] if each['name'] in ('VAULT_TOKEN', 'BAO_TOKEN')), {})
    source = variable.get('valueFrom', {}).get('secretKeyRef')
    return base64.b64decode(kubectl_get('secret', source['name'])['data'][source['key']]).decode() if source else variable.get('value', '')
