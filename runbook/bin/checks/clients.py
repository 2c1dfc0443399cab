"""Measures what clients get. A test of writes uses the secret runbook-canary, as jobs/canary does."""
from . import cluster
from .cluster import Stop, poll, require, setting

WRITES = 10
FAILURES = 2  # One slow write can be chance.


def write(server, seconds):
    """Returns the HTTP status of one write, or a state such as `unreachable`."""
    return cluster.request(server, 'secret/data/runbook-canary', cluster.own_token(), {'data': {'written': 'now'}}, seconds)[0]


def send_writes(server):
    """Returns the statuses of up to ten writes. It ends early when enough of them have failed or have taken over 1 s."""
    statuses = []
    while len(statuses) < WRITES and len(statuses) - statuses.count(200) < FAILURES:
        statuses.append(write(server, float(setting('slow'))))
    return statuses


def count_outages(statuses):
    """A refusal, such as 403, comes from a server that works."""
    return sum(status == 'unreachable' or isinstance(status, int) and status >= 500 for status in statuses)


def require_outage(statuses):
    """Checks that the writes through the load balancer got no timely response, or a server error."""
    if count_outages(statuses) >= FAILURES:
        return
    refusal = next((status for status in statuses if status != 200 and not count_outages([status])), None)
    require(refusal not in ('expired', 'untrusted'), f'the certificate at the public address is {refusal}. See renew-certificate.md.')
    require(not refusal, f'a write through the load balancer got the status {refusal}, which is no outage. See "If it fails".')
    raise Stop(f'{statuses.count(200)} of {len(statuses)} writes through the load balancer were acknowledged within {setting("slow")} s. '
               'See "If it fails".')


def may_restart_balancer():
    """Checks that there is a leader, and that clients do not reach it."""
    cluster.wait_for_leader()
    require_outage(send_writes('balancer'))
    require(cluster.state('balancer') != 'leader', 'the load balancer reaches the leader, so it is not the cause. See writes-fail.md.')
    print('writes through the load balancer fail')


def may_back_up():
    """Checks that clients use these nodes. After a region failover, the old region may return with its backup job and stale data."""
    def is_same_leader():
        own, public = (cluster.get(server, 'sys/leader').get('leader_cluster_address') for server in (cluster.wait_for_leader(), 'public'))
        return own and own == public
    require(poll(is_same_leader, 15 * float(setting('slow'))),
            f'{setting("public_address")} does not lead to the leader of {setting("nodes")}, so its data may be stale. See backup.md.')
