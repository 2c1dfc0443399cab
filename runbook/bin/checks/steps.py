"""The guard in front of a step that can lose data (`may`), and the wait behind it (`until`).

Both note the progress of a procedure in its working directory, so that no step runs too early or twice.
"""
import os, shutil, time
from pathlib import Path

from . import backups, clients, cluster, credentials, diagnoses, infrastructure, nodes, regions, upgrades
from .cluster import IN_KUBERNETES, NODES, require, select, setting
from .command import COMMANDS, Group, command
from .progress import done, forget, has_text, is_written, listed, not_done, record
from .seal import may_renew_seal_token, seal

PROCEDURE = Path.cwd().name
RESTORES = ('restore-cluster', 'restore-in-place', 'region-failover', 'region-failback', 'monthly-drill')
FAILED_OVER = f'{setting("copies")}/failed-over'
OF_FIRST_NODE = ('loaded', 'restarted', 'leases-removed', 'unlocked')  # These stages are lost with its disk.
STAGING = os.path.expanduser('~/runbook/staging')


def may_rebuild(*gone):
    """The disks of the nodes have nothing that the restore would lose."""
    not_done('restored')
    if PROCEDURE == 'region-failover':
        infrastructure.may_fail_over()
    elif PROCEDURE == 'region-failback':
        require_primary_saved()
        nodes.is_('secondary-balancer', 'closed')
    elif PROCEDURE == 'monthly-drill':
        require_staging()
        done('staging')
    else:
        nodes.no_data(*gone)


def require_primary_saved():
    """Only the disks of the primary region have the writes that the failover has lost."""
    if not is_written('primary-disks'):
        done('primary.snap')


def require_staging():
    """The file names its cluster, so that a copy of the runbook's folder does not allow the drill elsewhere."""
    named = Path(STAGING).read_text().split() if os.path.exists(STAGING) else []
    require(setting('public_address') in named, f'{STAGING} does not name {setting("public_address")}, so this cluster must not be destroyed.')


def may_use_staging():
    require_staging()
    not_done('begun')
    # The nodes may be those of another Kubernetes context.
    ids = {cluster.get(server, 'sys/health').get('cluster_id') for server in ('balancer', cluster.wait_for_leader())}
    require(len(ids) == 1, f'the nodes are not the cluster at {setting("public_address")}.')
    record('staging')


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
        not_done(FAILED_OVER)
        return infrastructure.require_secondary_idle()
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
    credentials.may_lock()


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


def may_switch_dns(zone_id: str):
    done('restored')
    nodes.is_('balancer', 'leader')
    infrastructure.require_plain_record(zone_id)


def may_stop_secondary():
    done('restored')
    nodes.is_('balancer', 'leader')
    infrastructure.dns()
    forget(FAILED_OVER)


def may_generate_token():
    require(not has_text('result.json', '"complete": true'), 'a root token is already generated. Continue, so that it is revoked.')


def may_begin_generation():
    """The step cancels a running generation, which must be that of an earlier attempt."""
    may_generate_token()
    nonce = cluster.get(cluster.wait_for_leader(), 'sys/generate-root/attempt', cluster.own_token()).get('nonce')
    require(not nonce or has_text('attempt.json', nonce), 'somebody else is generating a root token. See "If it fails".')


def may_reject_log_host():
    # Once one node rejects the log host, that node no longer waits, but the others still need the rule.
    require(os.path.exists('blocked') or select(diagnoses.find_blocking_host), 'no node waits for a log host.')
    record('blocked')


def is_stopped_after(stage):
    """In recovery-mode, the first word of the file `damage` is the node that is repaired."""
    done(stage)
    nodes.is_(listed('damage')[0], 'unreachable')


# The requirements of a guard come before its notes, because they raise Stop.
COMMANDS['may'] = Group('Checks that a step is safe now, and that the steps before it have succeeded.', {
    # Restores
    'select-backup': lambda: (not_done('restored'), forget('backup.json', 'version-id')),
    'download': lambda: (done('backup-name'), forget('backup.json', 'backup.snap')),
    'rebuild': may_rebuild,
    'apply': infrastructure.plan,
    'save-state': may_save_state,
    'create-token': lambda: (done('emergency-token'), not_done('loaded')),
    'use-emergency-token': lambda: done('emergency-token'),
    'block-clients': may_block_clients,
    'destroy': may_destroy,
    'start-temporary': lambda: (nodes.is_('temporary', 'unreachable'), forget('loaded')),
    'initialize': lambda server: (nodes.is_(server, 'uninitialized'), forget(*OF_FIRST_NODE)),
    'lock-database': may_lock_database,
    'restore': may_restore,
    'compare': lambda: (done('loaded'), nodes.is_('temporary', 'leader')),
    'copy-secrets': lambda: (done('loaded', 'missing'), nodes.is_('temporary', 'leader')),
    'restart': may_restart,
    'join': lambda: (done('restarted'), not_done('restored')),
    'remove-leases': lambda: credentials.require_state('locked'),
    'unlock-database': lambda: (done('loaded' if PROCEDURE == 'region-failback' else 'leases-removed'), forget('unlocked')),
    'open': lambda: done('restored', *[FAILED_OVER] * (PROCEDURE == 'region-failover')),
    'use-staging': may_use_staging,
    'report': lambda: done('restored'),
    # Regions
    'fail-over': lambda: (infrastructure.require_address(), infrastructure.may_fail_over()),
    'switch-dns': may_switch_dns,
    'fail-back': lambda: (done(FAILED_OVER), infrastructure.require_address(), regions.require_same_key(), seal()),
    'save-primary': lambda: done('closed'),
    'close-secondary': lambda: (done('closed'), require_primary_saved()),
    'save-secondary': lambda: (done('closed'), nodes.is_('secondary-balancer', 'closed'), forget('backup.json')),
    'abort-failback': lambda: (done(FAILED_OVER), nodes.is_('balancer', 'closed')),
    'stop-secondary': may_stop_secondary,
    # Raft peers
    'stop': nodes.spare,
    'remove-foreign': lambda: done('to-replace'),
    'list-survivors': lambda: not_done('peers.json'),
    'stop-survivors': may_stop_survivors,
    'install-peers': may_install_peers,
    'start-survivors': nodes.no_leader,
    'list-lost': lambda: done('elected'),
    'replace-nodes': may_replace_nodes,
    # Recovery mode
    'select-lease': lambda: not_done('copied'),
    'stop-all': lambda: (done('damage'), nodes.no_leader()),
    'enter-recovery': lambda: is_stopped_after('copied'),
    'leave-recovery': lambda: (done('copied'), nodes.no_leader()),
    'start-repaired': lambda: is_stopped_after('deleted'),
    # Keys
    'begin-generation': may_begin_generation,
    'generate-token': may_generate_token,
    'rotate-barrier-key': lambda: done('root-replaced'),
    'begin-rotation': lambda: (done(*['rotated'] * (PROCEDURE == 'rotate-kms-key')), not_done('in-force'), forget('stored')),
    'enter-old-shares': lambda: not_done('stored'),
    'enter-new-shares': lambda: done('stored'),
    'promote-shares': lambda: done('in-force'),
    'shred-shares': lambda: done('promoted', 'emergency-token'),
    # Others
    'roll': lambda: (done('old-leader'), seal()),
    'upgrade': upgrades.may_upgrade,
    'downgrade': upgrades.may_downgrade,
    'back-up': clients.may_back_up,
    'restart-balancer': clients.may_restart_balancer,
    'renew-seal-token': may_renew_seal_token,
    'reject-log-host': may_reject_log_host,
    'raise-limit': infrastructure.may_raise_limit,
})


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
    done('restarted', *['unlocked'] * bool(credentials.list_logins()))
    credentials.require_state('unlocked')
    if missing:
        nodes.wait('serving', *[node for node in NODES if node not in missing])
        cluster.wait_for_leader()
    else:
        nodes.healthy()
    record('restored')


def until_failed_over():
    """After the fence, the secondary region has the newest data, even if the primary region is back."""
    done('restored')
    if is_written(FAILED_OVER):
        return print(setting('primary_region'), 'is gone, or fenced')
    infrastructure.primary_gone()
    record(FAILED_OVER)


def until_elected():
    done('deleted' if PROCEDURE == 'recovery-mode' else 'peers.json')
    print(cluster.wait_for('a leader', cluster.find_leader, 90), 'is the leader')
    record('elected')


def until_in_force():
    require(has_text('verification', 'verification successful'), 'the server has not verified the new shares.')
    record('in-force')


COMMANDS['until'] = Group('Waits until the command before it has taken effect, and notes that the later steps may run.', {
    'closed': until_closed,
    'replaced': until_replaced,
    'loaded': until_loaded,
    'restarted': until_restarted,
    'locked': lambda: (credentials.require_state('locked'), print('all databases in db= are locked')),
    'unlocked': lambda: (credentials.require_state('unlocked'), record('unlocked'), print('no database is locked')),
    'leases-removed': lambda: (credentials.require_leases_removed(), record('leases-removed'), print('the leases are removed')),
    'restored': until_restored,
    'failed-over': until_failed_over,
    'fenced': lambda: (nodes.no_leader(), record('fenced'), print('only the survivors have their volumes')),
    'elected': until_elected,
    'settled': nodes.settled,
    'removed': nodes.removed,
    'caught-up': nodes.caught_up,
    'copied': lambda: (record('copied'), print('the data is copied')),
    'deleted': lambda: (record('deleted'), print('the lease is deleted')),
    'root-replaced': lambda: (record('root-replaced'), print('the root key is replaced')),
    'rotated': lambda: (done('root-replaced', 'old-leader'), record('rotated')),
    'in-force': until_in_force,
    'promoted': lambda: (record('promoted'), print('the escrow copy is current')),
    'installed': upgrades.version,
    'presented': infrastructure.presents,
    'resolved': infrastructure.dns,
    'job-ended': infrastructure.job,
})


FILES = ('backup-name version-id download backup.snap backup.json plan.txt planned replace.plan init.json new-token part begun closed loaded '
         'restarted leases-removed unlocked restored survivors peers.json fenced copied elected to-replace replaced damage deleted '
         'attempt.json result.json verification stored in-force promoted before blocked staging primary-disks '
         'old-key other-regions new-key old-leader root-attempt.json root-result.json root-replaced rotated').split()
KEPT = {'restore-in-place': {'bad.snap': 'bad'}, 'region-failback': {'backup.snap': 'failback', 'primary.snap': 'primary'}}


@command
def finish():
    """Checks that a procedure is complete, and deletes its working files."""
    if PROCEDURE in RESTORES:
        done('restored')
        nodes.is_('balancer', 'leader')
        if PROCEDURE == 'region-failback':
            not_done(FAILED_OVER)
        else:
            backups.note_restored()
    for file, name in KEPT.get(PROCEDURE, {}).items():
        if os.path.exists(file):
            print(file, 'is kept as', shutil.move(file, f'{setting("copies")}/{name}-{time.strftime("%Y%m%d-%H%M%S", time.gmtime())}.snap'))
    if PROCEDURE == 'monthly-drill':
        print(f'restored in {time.time() - os.path.getmtime("begun"):.0f} s')
    forget(*FILES)
    print(PROCEDURE, 'is complete')
