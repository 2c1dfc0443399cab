"""The guard in front of a step that can lose data (`may`), and the wait behind it (`until`).

Both note the progress of a procedure in its working directory, so that no step runs too early or twice.
"""
import os, shutil, time
from pathlib import Path

from . import backups, cluster, infrastructure, nodes
from .cluster import IN_KUBERNETES, NODES, require, setting
from .command import Server, command, one_of
from .progress import done, forget, not_done, record

PROCEDURE = Path.cwd().name
RESTORES = ('restore-cluster', 'restore-in-place', 'region-failover', 'region-failback', 'monthly-drill')
FAILED_OVER = f'{setting("copies")}/failed-over'
OF_FIRST_NODE = ('loaded', 'restarted', 'orphaned')  # These stages are lost with its disk.
STAGING = os.path.expanduser('~/runbook/staging')


def listed(file):
    done(file)
    return Path(file).read_text().split()


def may_rebuild(*gone):
    """The disks of the nodes have nothing that the restore would lose."""
    not_done('restored')
    if PROCEDURE == 'region-failover':
        infrastructure.may_fail_over()
    elif PROCEDURE == 'region-failback':
        nodes.is_('secondary-balancer', 'closed')
    elif PROCEDURE == 'monthly-drill':
        done(STAGING)
    else:
        nodes.no_data(*gone)


def may_save_state():
    done('backup.json')
    # Even after a failed wait, the cluster may have the restored data already.
    require(not os.path.exists('closed'), 'clients were blocked, so bad.snap must not be replaced. Continue with the next step.')


def may_block_clients(*gone):
    not_done('restored')
    if PROCEDURE == 'region-failback':
        return done(FAILED_OVER)
    done('backup.json')
    if PROCEDURE == 'restore-in-place':
        return done('bad.snap', 'new-token')
    if PROCEDURE == 'region-failover':
        return not_done(FAILED_OVER)
    may_rebuild(*gone)
    if IN_KUBERNETES:
        record('begun')  # The same step removes pods.


def may_destroy(*gone):
    done('backup.json', 'closed')
    may_rebuild(*gone)
    if IN_KUBERNETES:
        return forget(*OF_FIRST_NODE)
    infrastructure.plan(*NODES)
    record('begun')


def may_replace_nodes():
    nodes.removed(*listed('to-replace'))
    if not IN_KUBERNETES:
        infrastructure.plan(*listed('to-replace'))


def may_lock_database():
    done('closed')
    not_done('restored')
    if PROCEDURE == 'region-failover':
        infrastructure.primary_gone()
    backups.database('reachable')


def may_restore(server):
    if PROCEDURE == 'restore-in-place':
        done('closed', 'emergency-token')
    backups.may_restore(server)


def may_restart():
    done('loaded')
    not_done('restarted')
    if PROCEDURE == 'restore-in-place':
        nodes.wait_until_loaded()


def may_stop_survivors():
    done('peers.json')
    nodes.only_survivors(*listed('survivors'))


def may_install_peers():
    done('peers.json', *['fenced'] * IN_KUBERNETES)
    nodes.no_leader()
    for node in [] if IN_KUBERNETES else listed('survivors'):
        nodes.is_(node, 'unreachable')
    record('copied')


# The requirements of a guard come before its notes, because they raise Stop.
GUARDS = {
    'select-backup': lambda: (not_done('restored'), forget('backup.json')),
    'download': lambda: (done('backup-name'), forget('backup.json', 'backup.snap')),
    'rebuild': may_rebuild,
    'save-state': may_save_state,
    'create-token': lambda: (done('emergency-token'), not_done('loaded')),
    'use-emergency-token': lambda: done('emergency-token'),
    'block-clients': may_block_clients,
    'destroy': may_destroy,
    'start-temporary': lambda: (nodes.is_('temporary', 'unreachable'), backups.require_isolation()),
    'initialize': lambda server: (nodes.is_(server, 'uninitialized'), forget(*OF_FIRST_NODE)),
    'lock-database': may_lock_database,
    'restore': may_restore,
    'compare': lambda: done('loaded'),
    'copy-secrets': lambda: done('missing'),
    'restart': may_restart,
    'join': lambda: (done('restarted'), not_done('restored')),
    'remove-leases': lambda: backups.database('locked'),
    'unlock-database': lambda: done('loaded' if PROCEDURE == 'region-failback' else 'orphaned'),
    'open': lambda: done('restored', *[FAILED_OVER] * (PROCEDURE == 'region-failover')),
    'switch-dns': lambda: (done('restored'), nodes.is_('balancer', 'leader')),
    'list-survivors': lambda: not_done('peers.json'),
    'stop-survivors': may_stop_survivors,
    'install-peers': may_install_peers,
    'list-lost': lambda: done('elected'),
    'replace-nodes': may_replace_nodes,
}


@command
def may(action: one_of(*GUARDS), *servers: Server):
    """Checks that a step is safe now, and that the steps before it have succeeded."""
    GUARDS[action](*servers)


def until_closed():
    Path('closed').write_text('')
    nodes.wait('closed', 'balancer')
    record('closed')


def until_replaced():
    named = NODES if PROCEDURE in RESTORES else listed('to-replace')
    forget(*OF_FIRST_NODE)
    record('replaced')
    if not IN_KUBERNETES:
        nodes.wait('running', *named, seconds=300)


def until_loaded(server):
    backups.wait_for_data(server, 'new-token' if PROCEDURE == 'restore-in-place' else 'init.json')
    record('loaded')
    if PROCEDURE == 'restore-in-place':
        forget('emergency-token')  # The restore has revoked it.
    backups.wait_for_service(server)
    print('the snapshot is loaded')


def until_restarted():
    record('restarted')
    nodes.wait('running', NODES[0])


def until_restored(*missing):
    """`missing` names the nodes that will be replaced after the restore."""
    done('restarted')
    backups.database('unlocked')
    if missing:
        nodes.wait('serving', *[node for node in NODES if node not in missing])
        cluster.wait_for_leader()
    else:
        nodes.healthy()
    record('restored')


def until_elected():
    done('peers.json')
    print(cluster.wait_for('a leader', cluster.find_leader, 90), 'is the leader')
    record('elected')


STAGES = {
    'closed': until_closed,
    'replaced': until_replaced,
    'loaded': until_loaded,
    'restarted': until_restarted,
    'restored': until_restored,
    'failed-over': lambda: (done('restored'), infrastructure.primary_gone(), record(FAILED_OVER)),
    'fenced': lambda: (nodes.no_leader(), record('fenced'), print('only the survivors have their volumes')),
    'elected': until_elected,
}


@command
def until(stage: one_of(*STAGES), *servers: Server):
    """Waits until the command before it has taken effect, and notes that the later steps may run."""
    STAGES[stage](*servers)


FILES = ('backup-name download backup.snap backup.json plan.txt replace.plan init.json new-token part begun closed loaded '
         'restarted orphaned restored survivors peers.json fenced copied elected to-replace replaced').split()
KEPT = {'restore-in-place': ('bad.snap', 'bad'), 'region-failback': ('backup.snap', 'failback')}


@command
def finish():
    """Checks that a procedure is complete, and deletes its working files."""
    if PROCEDURE in RESTORES:
        done('restored')
        nodes.is_('balancer', 'leader')
        if PROCEDURE == 'region-failover':
            infrastructure.dns()
        if PROCEDURE == 'region-failback':
            not_done(FAILED_OVER)
        else:
            shutil.copy('backup-name', f'{setting("copies")}/restored')  # after-restore reads it.
    if PROCEDURE in KEPT and os.path.exists(KEPT[PROCEDURE][0]):
        file, name = KEPT[PROCEDURE]
        print(file, 'is kept as', shutil.move(file, f'{setting("copies")}/{name}-{time.strftime("%Y%m%d-%H%M%S", time.gmtime())}.snap'))
    forget(*FILES)
    print(PROCEDURE, 'is complete')
