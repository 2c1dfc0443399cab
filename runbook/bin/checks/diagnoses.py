"""Finds the cause of an incident in the logs and the metrics of the nodes."""
import re

from audit_log import Entry

from . import cluster
from .cluster import IN_KUBERNETES, for_each, note, poll, require
from .command import SecretPath, command
from .nodes import no_leader


def find_blocking_host(node):
    """The log may name a log host that has recovered, so the connection is tested."""
    named = re.findall(r'audit.*dial tcp ([\d.]+):(\d+): (?:i/o timeout|operation was canceled)', cluster.if_possible(cluster.log, node, 200))
    for host, port in named[-1:]:
        connect = f'nc -z {host} {port}' if IN_KUBERNETES else f"bash -c '< /dev/tcp/{host}/{port}'"
        if cluster.on(node, f'timeout 2 {connect}; echo $?').strip() in ('124', '143'):  # GNU and BusyBox
            return f'{host} {port}'


def find_rejecting_quotas(node):
    def count():
        _, metrics = cluster.request(node, 'sys/metrics?format=prometheus', cluster.own_token())
        return set(re.findall(r'^\w+_quota_rate_limit_violation\{.*\bname="([^"]+)".* (\S+)$', metrics, re.M))
    before = count()
    return sorted({name for name, _ in before and poll(lambda: count() - before, 1)})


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
def deletion(path: SecretPath):
    """Prints the time of the first permanent deletion of a secret, or below a folder, from the audit logs."""
    times = []
    for line in '\n'.join(for_each(cluster.audit_log).values()).split('\n'):
        try:
            entry = Entry(line)
        except ValueError:
            continue  # A killed server leaves half a line, and the output of a pod has other lines too.
        endpoint = {'delete': 'metadata', 'update': 'destroy', 'create': 'destroy'}.get(entry.operation)
        wanted = f'secret/{endpoint}/{path}'
        is_wanted = entry.path.startswith(wanted) if path.endswith('/') else entry.path == wanted
        if endpoint and is_wanted and entry.has_succeeded and not entry.namespace:
            times.append(entry.time)
    first = min(require(times, f'the audit logs have no deletion of {path} in the mount secret/. Leave out the mount, and end a folder with a slash.'))
    note(f'The first deletion was at {first:%F %T %Z}.')
    print(first.isoformat())
