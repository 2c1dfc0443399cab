"""Checks of versions."""
from . import cluster
from .cluster import IN_KUBERNETES, for_each, require, wait_for
from .command import Node, Version, numbers
from .seal import seal
from .backups import choose_backup


def version(wanted: Version, *nodes: Node):
    """Waits until nodes run a version."""
    for node in nodes:
        wait_for(f'{node} to run {wanted}', lambda: cluster.version(node) == wanted, 120 if IN_KUBERNETES else 60)
        print(node, 'runs', wanted)


def may_upgrade(wanted: Version):
    """Checks that a version is not older, and that a manual backup was taken within 2 h of the upgrade's start."""
    versions = for_each(cluster.version).values()
    require(all(numbers(each) <= numbers(wanted) for each in versions), f'{wanted} is older than a running node. See undo-upgrade.md.')
    seal()
    choose_backup(manual=True, within_hours=None if wanted in versions else 2)


def may_downgrade(wanted: Version):
    """Checks that this is the newest version that has been the leader."""
    history = cluster.get(cluster.wait_for_leader(), 'sys/version-history?list=true', cluster.own_token())
    newest = max(require(history.get('keys'), 'the leader does not show its version history to your token.'), key=numbers)
    require(numbers(newest) <= numbers(wanted), f'{newest} has been the leader, so {wanted} may not read the data.')
    print(f'{newest} is the newest version that has been the leader')
