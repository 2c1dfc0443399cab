"""Checks of backups and restores."""
import contextlib, hashlib, json, os, re, sys, zlib
from datetime import datetime, timezone
from pathlib import Path

from . import cluster
from .cluster import NODES, Stop, for_each, note, require, setting, state, wait_for
from .command import Server, Time, command, numbers, one_of
from .progress import done
from .nodes import is_
from .seal import key_state, seal


def list_backups():
    """Returns the S3 keys of the backups, the newest last."""
    listed = cluster.aws('s3api', 'list-objects-v2', '--bucket', setting('bucket'), '--prefix', setting('backup_prefix'))
    pattern = re.escape(setting('backup_prefix')) + r'(manual/)?vault-[a-z]+-\d{8}-\d{6}\.snap(\.gpg)?'
    keys = [each['Key'] for each in listed.get('Contents', []) if re.fullmatch(pattern, each['Key'])]
    return sorted(keys, key=time_of)


def time_of(key):
    return datetime.strptime(re.findall(r'\d{8}-\d{6}', key)[-1], '%Y%m%d-%H%M%S').replace(tzinfo=timezone.utc)


def age_minutes(key):
    return (datetime.now(timezone.utc) - time_of(key)).total_seconds() // 60


def describe_backup(key):
    hours, minutes = divmod(int(age_minutes(key)), 60)
    return f'{key} was taken at {time_of(key):%F %T} UTC, {hours} h {minutes} min ago.'


@command
def backups():
    """Lists the backups, the newest last."""
    for key in list_backups():
        print(key)


@command
def choose_backup(*, name: str = '', before: Time = None, within_hours: int = None, manual: bool = False):
    """Prints the named backup, or the newest one that meets the conditions."""
    keys = [key for key in list_backups() if name in ('', key) and (not before or time_of(key) < before) and (not manual or 'manual/' in key)]
    wanted = ' '.join(filter(None, [manual and 'manual', 'backup', name, before and f'before {before:%F %T} UTC']))
    require(keys, f'{setting("bucket")} has no {wanted}. "check backups" lists all.')
    note(describe_backup(keys[-1]))
    require(not within_hours or age_minutes(keys[-1]) < 60 * within_hours, f'the newest {wanted} is older than {within_hours} h. See backup.md.')
    print(keys[-1])


def scan(stream, patterns=()):
    """Returns the SHA-256 of a stream, and the matches of the patterns in it."""
    digest, found, tail = hashlib.sha256(), set(), b''
    while chunk := stream.read(1 << 22):
        digest.update(chunk)
        for each in patterns:
            found.update(re.findall(each, tail + chunk, re.S))
        tail = chunk[-1000:]
    return digest.hexdigest(), [each.decode() for each in found]


@command
def snapshot(file: str):
    """Checks a snapshot's checksums and its seal. Prints its seal configuration and its KMS keys as JSON."""
    import tarfile  # Most checks do not need it, and it is slow to load.
    patterns = [rb'arn:aws:kms:[a-z0-9-]+:\d+:key/(?:mrk-[0-9a-f]{32}|[0-9a-f-]{36})', rb'core/versions/\d+\.\d+\.\d+',
                rb'core/seal-config.{1,4}?(\{"type"[^}]*\})']
    try:
        with tarfile.open(file, 'r|gz') as archive:
            parts = {each.name: scan(archive.extractfile(each), patterns if each.name == 'state.bin' else [rb'[0-9a-f]{64}'])
                     for each in archive if each.size}
        is_whole = {parts['meta.json'][0], parts['state.bin'][0]} == set(parts['SHA256SUMS'][1]) and 'SHA256SUMS.sealed' in parts
    except (tarfile.TarError, zlib.error, EOFError, KeyError):
        is_whole = False
    require(is_whole, f'{file} is damaged.')
    found = parts['state.bin'][1]
    facts = next((json.loads(each) for each in found if each.startswith('{')), {})
    facts['keys'] = [each for each in found if each.startswith('arn:')]
    facts['newest_version'] = max((each.split('/')[-1] for each in found if each.startswith('core/')), key=numbers, default='')
    # A Shamir seal needs `restore -force`, with which the server does not compare the seals.
    require(facts.get('type') == setting('seal_type'), f'{file} has the seal {facts.get("type")}, and settings.sh has {setting("seal_type")}.')
    for key in facts['keys']:
        replica = re.sub(r':kms:[^:]+:(?=.*mrk-)', f':kms:{setting("region")}:', key)
        try:
            require(key_state(replica) == 'Enabled', 'The key is not enabled.')
        except Stop as why:
            raise Stop(f'{file} cannot be decrypted without the KMS key {replica}. {why}') from None
    note(f'{file} is good.')
    return facts


@command
def backup(key: str):
    """Checks that the files download and backup.snap are this backup, and can be restored. Prints its facts as JSON."""
    done('download', 'backup.snap')
    stored = cluster.aws('s3api', 'head-object', '--bucket', setting('bucket'), '--key', key)['Metadata']
    with open('download', 'rb') as file:
        require(scan(file)[0] == stored.get('sha256'), f'the download of {key} is not the file that was saved.')
    if setting('seal_type') == 'transit':
        with contextlib.redirect_stdout(sys.stderr):
            seal()
    facts = {**snapshot('backup.snap'), 'version': stored.get('version', '')}
    require_readable(facts, NODES)
    note(describe_backup(key))
    return facts


def require_readable(facts, servers):
    """A server that is older than the snapshot may report a successful restore, and then never lead."""
    for server, found in for_each(cluster.version, servers).items():
        if found and facts.get('version'):
            require(numbers(found) >= numbers(facts['version']), f'version {facts["version"]} wrote the backup, and {server} has only {found}.')
        elif found and numbers(found) < numbers(facts['newest_version']):
            note(f'WARNING: {facts["newest_version"]} may have written the backup, and {server} has {found}. If no node leads afterwards, install it.')


@command
def may_restore(server: Server):
    """Checks the version of a server, and that clients and the database are locked out of the cluster."""
    done('verified')
    require_readable(json.loads(Path('verified').read_text()), [server])
    if server in NODES:
        is_('balancer', 'closed')
        database('locked')


@command
def cut_off(log: str):
    """Checks that an upload has failed only because the server ended the connection."""
    seconds = os.path.getmtime(log) - os.path.getmtime('upload-began')
    require(seconds >= 29 and re.search('timeout|reset|broken pipe|closed network|EOF', Path(log).read_text()), 'no upload was interrupted, so a longer timeout does not help.')
    print('the upload was cut off')


@command
def restored(server: Server, token_file: str):
    """Waits until a server rejects a token that is newer than the snapshot, and accepts yours."""
    def responds(token, wanted):
        return all(cluster.request(server, 'auth/token/lookup-self', token)[0] == wanted for _ in range(8))
    done(token_file)
    text = Path(token_file).read_text().strip()
    newer = json.loads(text)['root_token'] if text.startswith('{') else text
    wait_for(f'{server} to load the snapshot', lambda: responds(newer, 403), 120)
    if server in NODES:
        wait_for('the restored data to accept your token', lambda: responds(cluster.own_token(), 200), 60)
    else:
        wait_for(f'{server} to serve', lambda: state(server) == 'leader' and responds(newer, 403), 60)
    print('the snapshot is loaded')


@command
def database(wanted: one_of('locked', 'unlocked', 'reachable')):
    """Checks whether Vault may log in to the database, if settings.sh names one."""
    if not setting('db'):
        return
    query = f"SELECT current_user, rolcanlogin FROM pg_roles WHERE rolname = '{setting('db_user')}'"
    user, _, may_log_in = cluster.run('psql', '-AXqt', '-w', setting('db'), '-c', query).strip().partition('|')
    require(user, f'the database has no user {setting("db_user")}. Correct db_user= in settings.sh.')
    require(user != setting('db_user'), f'db= in settings.sh needs another user than {user}.')
    require(wanted in ('reachable', 'unlocked' if may_log_in == 't' else 'locked'), f'the database must be {wanted} for this step. Did you skip or repeat a step?')


@command
def temporary_config():
    """Prints the configuration of a server on this host, with the seal of the nodes. It may contain the seal's token."""
    node = cluster.wait_for_leader()
    stanzas = '\n'.join(re.findall(r'^plugin_directory[^\n]*|^(?:seal|plugin) (?:[^\n]*\}$|.*?^\})', cluster.config(node), re.M | re.S))
    if setting('seal_type') == 'transit' and not cluster.find_value('token', stanzas):
        stanzas = re.sub(r'seal\s+"transit"\s*\{', rf'\g<0>\n  token = "{cluster.seal_token(node)}"', stanzas)
    print((Path(__file__).parents[2] / 'temporary-server.hcl').read_text() + stanzas)
