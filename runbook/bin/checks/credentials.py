"""Checks of the systems in which Vault creates credentials.

A restored server treats each lease that was renewed since the backup as expired, and revokes its
credential wherever it can. A database connection is protected if the restore locks its login.
"""
import json, re, time, urllib.parse
from collections import namedtuple
from pathlib import Path

from . import cluster
from .cluster import note, poll, require, setting
from .command import COMMANDS, Group

LOCAL_ENGINES = 'agent_registry cubbyhole generic identity kv ssh system totp transform transit'.split()
# The weekly check saves the connections, because no server can list them after the loss of all nodes.
SAVED = Path(setting('copies'), 'database-connections.json')

# Vault logs in as `user`. `url` has an administrator of the same server.
Login = namedtuple('Login', 'user url')
# `path` is MOUNT/config/NAME. `databases` is empty unless it is PostgreSQL. `takes_password` is false if the URL has its own.
Connection = namedtuple('Connection', 'path user databases takes_password')


def list_logins():
    """Returns the logins in db= of settings.sh. An entry is URL, or USER=URL."""
    entries = [re.fullmatch(r'(?:([\w.@-]+)=)?(postgres(?:ql)?://\S+)', each) for each in setting('db').split()]
    require(all(entries), 'each entry of db= in settings.sh must be a URL such as postgresql://admin@db/app.')
    return [Login(each[1] or setting('db_user'), each[2]) for each in entries]


def find_databases(connection_string):
    """Returns each HOST:PORT/NAME in a connection string of PostgreSQL, which is a URL or has KEY=VALUE pairs."""
    url = re.fullmatch(r'postgres(?:ql)?://(?:[^/]*@)?([^/?]*)/?([^?]*)\??(.*)', connection_string)
    options = dict(urllib.parse.parse_qsl(url[3]) if url else re.findall(r"(\w+)\s*=\s*'?([^\s']*)", connection_string))
    hosts, name = options.get('host') or (url[1] if url else ''), options.get('dbname') or (url[2] if url else '')
    servers = [host if re.search(r':\d+$', host) else f'{host}:{options.get("port", 5432)}' for host in hosts.lower().split(',') if host]
    return [f'{server}/{name}' for server in servers]


def is_locked_by(login, connection):
    """The names must be equal, because a pooler or a proxy can lead each host name and each database to another server."""
    return connection.user == login.user and bool(connection.databases) and set(connection.databases) <= set(find_databases(login.url))


def is_covered(connection):
    return any(is_locked_by(login, connection) for login in list_logins())


def describe_login(login):
    """Leaves out the URL, which may have a password."""
    return f'{login.user} at {",".join(find_databases(login.url))}'


# --- What Vault has ---

def read(leader, path):
    """Returns the data at a path, which is empty if the path does not exist."""
    status, text = cluster.request(leader, path, cluster.own_token(), seconds=30)
    require(status != 403, f'your token may not read {path.partition("?")[0]}. An administrator adds that to oncall-policy.hcl, and writes the policy.')
    require(status in (200, 404), f'{leader} has responded with {status} for {path}.')
    return json.loads(text).get('data') or {}


def list_keys(leader, path):
    return read(leader, f'{path}?list=true').get('keys') or []


def list_mounts(leader):
    return {path: each['type'] for path, each in read(leader, 'sys/mounts').items()}


def list_connections(leader):
    def describe(path):
        config = read(leader, path)
        details = config.get('connection_details') or {}
        url = details.get('connection_url', '') if config.get('plugin_name') == 'postgresql-database-plugin' else ''
        written = re.search(r'://([^:@/{]+)(?::[^@/]*)?@|\buser=([^\s&{]+)', url)  # The URL may have a name instead of {{username}}.
        return Connection(path, (written[1] or written[2]) if written else details.get('username'), find_databases(url), '{{password}}' in url)
    mounts = [path for path, kind in list_mounts(leader).items() if kind == 'database']
    return [describe(f'{mount}config/{name}') for mount in mounts for name in list_keys(leader, f'{mount}config')]


def find_unprotected(connections):
    """Returns the connections that db= does not cover, and that the team has not accepted."""
    return [f'{each.path} ({each.user or "no user"} at {",".join(each.databases)})' if each.databases else each.path
            for each in connections if not is_covered(each) and each.path not in setting('unprotected').split()]


def require_protected(names, hint=''):
    require(not names, f'a restore would revoke the credentials of {", ".join(names)}. See "If it fails".{hint}')


def require_used(connections, hint=''):
    """A login that no connection has may belong to an application, which the lock would shut out."""
    for login in list_logins():
        require(any(is_locked_by(login, each) for each in connections),
                f'no connection of Vault logs in as {describe_login(login)}. Correct db= and db_user= in settings.sh.{hint}')


# --- The weekly check ---

def require_all_protected():
    """Checks that the team has covered or accepted each connection, mount and namespace, and that the protection would work."""
    leader = cluster.wait_for_leader()
    connections = list_connections(leader)
    SAVED.write_text(json.dumps(connections))
    others = {path: kind for path, kind in list_mounts(leader).items() if may_revoke(leader, path, kind)}
    others.update({path: 'a namespace, whose mounts are unknown' for path in list_keys(leader, 'sys/namespaces')})
    accepted = [*setting('unprotected').split(), setting('VAULT_SANDBOX_NAMESPACE')]  # A drill of OpenBao creates a namespace of its own.
    require_protected(find_unprotected(connections) + [f'{path} ({kind})' for path, kind in others.items() if path not in accepted])
    require_used(connections)
    require_state('reachable')
    for each in connections:
        if is_covered(each):
            require(each.takes_password, f'a restore could not give {each.path} its new password. Write {{{{password}}}} into its connection_url.')
            require_capabilities(leader, each.path)
        elif each.databases and each.user in [login.user for login in list_logins()]:
            note(f'NOTE: if {each.path} leads to a server in db=, it cannot log in after a restore, because {each.user} gets a new password.')
    for login in list_logins():
        require(query(login, MAY_LOCK) == 't', f'the administrator in db= is unable to lock {describe_login(login)}. It needs CREATEROLE, '
                'the ADMIN option on that user, and pg_signal_backend. Only a superuser can lock a superuser.')


MAY_LOCK = """SELECT own.rolsuper OR own.rolcreaterole AND NOT other.rolsuper AND pg_has_role('pg_signal_backend', 'USAGE')
    AND (current_setting('server_version_num')::int < 160000 OR pg_has_role(other.oid, 'MEMBER WITH ADMIN OPTION'))
    FROM pg_roles own, pg_roles other WHERE own.rolname = current_user AND other.rolname = '{user}'"""


def may_revoke(leader, path, kind):
    """Whether a restore could revoke credentials of a mount. A certificate has a lease only with generate_lease."""
    if kind == 'pki':
        return bool(list_keys(leader, f'sys/leases/lookup/{path.rstrip("/")}'))
    return kind not in (*LOCAL_ENGINES, 'database')


def require_capabilities(leader, connection):
    """A missing right would stop the restore while the database is locked."""
    mount = connection.rpartition('config/')[0]
    wanted = {connection: 'update', f'{mount}roles/any': 'read', f'sys/leases/lookup/{mount}creds/': 'sudo',
              f'sys/leases/revoke-force/{mount}creds/any': 'sudo'}
    granted = cluster.get(leader, 'sys/capabilities-self', cluster.own_token(), {'paths': list(wanted)})
    missing = [path.removesuffix('any') for path, right in wanted.items() if not {right, 'root'} & set(granted.get(path) or [])]
    require(not missing, f'your token may not use {", ".join(missing)}. An administrator adds that to oncall-policy.hcl, and writes the policy.')


# --- The steps of a restore ---

def query(login, statement):
    return cluster.run('psql', '-AXqt', '-w', login.url, '-c', statement.format(user=login.user)).strip()


def require_state(wanted):
    """Checks that each login is `locked` or `unlocked`, or only that its server is `reachable`."""
    for login in list_logins():
        user, _, may_log_in = query(login, "SELECT current_user, rolcanlogin FROM pg_roles WHERE rolname = '{user}'").partition('|')
        require(user, f'the database has no user {describe_login(login)}. Correct db_user= in settings.sh.')
        require(user != login.user, f'db= in settings.sh needs another user than {user}.')
        require(wanted in ('reachable', 'unlocked' if may_log_in == 't' else 'locked'),
                f'{describe_login(login)} must be {wanted} for this step. Did you skip or repeat a step?')
        if wanted == 'locked':  # A pooler would hand an open session to the restored server.
            require(poll(lambda: query(login, "SELECT count(*) FROM pg_stat_activity WHERE usename = '{user}'") == '0', 10),
                    f'{describe_login(login)} still has sessions. Repeat the step that locks it, with an administrator who may end them.')


def may_lock():
    """Uses the connections of the last weekly check, and those of the cluster if it still has its data."""
    leader, known, hint = cluster.find_leader(), [], ''
    if SAVED.exists():
        known = [Connection(*each) for each in json.loads(SAVED.read_text())]
        day = time.strftime('%F', time.gmtime(SAVED.stat().st_mtime))
        hint = f' If the connections have changed since the weekly check of {day}, keep db= as it is, and delete {SAVED}.'
    known += list_connections(leader) if leader and cluster.peers(leader) else []
    if known:
        require_protected(list(dict.fromkeys(find_unprotected(known))), hint)
        require_used(known, hint)
    elif list_logins():
        note('WARNING: no weekly check on this host has found a connection, so it is unknown whether db= covers all.')
    require_state('reachable')


def logins():
    """Prints the user of Vault and the URL of an administrator, for each entry of db=."""
    if not list_logins():
        note('db= is empty')
    for login in list_logins():
        print(*login)


def connections():
    """Prints the same for each server, followed by the paths of the connections that share that login."""
    known = list_connections(cluster.wait_for_leader()) if list_logins() else []
    require_used(known)
    by_server = {}
    for login in list_logins():
        # A user belongs to the whole server, so it has one password for all databases. The start time identifies the server.
        server = query(login, 'SELECT extract(epoch FROM pg_postmaster_start_time())')
        by_server.setdefault((server, login.user), [*login]).extend(each.path for each in known if is_locked_by(login, each))
    for words in by_server.values():
        print(*words)


def find_locked_leases():
    """Returns the prefixes of the leases that belong to a locked connection, and those of all other database leases."""
    require_state('locked')
    leader = cluster.wait_for_leader()
    is_locked = {each.path: is_covered(each) for each in list_connections(leader)}
    locked, others = [], []
    for mount in sorted({path.rpartition('config/')[0] for path in is_locked}):
        for role in list_keys(leader, f'sys/leases/lookup/{mount}creds'):
            # Vault revokes a lease through the connection of its role. After the role was deleted, that may be any.
            name = read(leader, f'{mount}roles/{role.rstrip("/")}').get('db_name')
            paths = [f'{mount}config/{name}'] if name else [path for path in is_locked if path.startswith(f'{mount}config/')]
            (locked if all(map(is_locked.get, paths)) else others).append(f'{mount}creds/{role}')
    return locked, others


def leases():
    """Prints the prefixes of the leases whose connection is locked, so that a revocation cannot reach the database."""
    locked, others = find_locked_leases() if list_logins() else ([], [])
    if others:
        note(f'WARNING: {" ".join(others)} may belong to a connection that is not locked. Vault keeps these leases, '
             'and drops each user when its lease from the backup ends. Tell the owner of that database.')
    for prefix in locked:
        print(prefix)


def require_leases_removed():
    left = list_logins() and find_locked_leases()[0]
    require(not left, f'Vault still has leases below {" ".join(left)}. Repeat this step.')


COMMANDS['database'] = Group('Prints what the steps for a database act on.', {each.__name__: each for each in (logins, connections, leases)})
