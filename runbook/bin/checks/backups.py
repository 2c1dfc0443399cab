"""Checks of backups and restores."""
import contextlib, hashlib, json, os, re, sys, zlib
from datetime import datetime, timedelta, timezone
from pathlib import Path

from . import cluster, credentials, infrastructure
from .cluster import NODES, Stop, for_each, note, require, setting, wait_for
from .command import Time, command, numbers
from .progress import done
from .nodes import is_
from .seal import key_state, seal

CLOCK_SKEW = timedelta(minutes=5)  # between the host of the backup job and S3


def list_backups():
    """Returns the S3 keys of the backups, the newest last. It names each object that it skips for its date."""
    listed = cluster.aws('s3api', 'list-objects-v2', '--bucket', setting('bucket'), '--prefix', setting('backup_prefix'))
    pattern = re.escape(setting('backup_prefix')) + r'(manual/)?vault-[a-z]+-\d{8}-\d{6}\.snap(\.gpg)?'
    problems = {each['Key']: find_date_problem(each) for each in listed.get('Contents', []) if re.fullmatch(pattern, each['Key'])}
    for key, problem in problems.items():
        if problem:
            note(f'WARNING: {key} is skipped, because {problem}. If it is a backup, check the clocks, or copy it to a name with its true time.')
    return sorted((key for key, problem in problems.items() if not problem), key=time_of)


def find_date_problem(stored):
    """A wrong date stays wrong when that day has come, so it is also compared with the time of the upload."""
    try:
        named = time_of(stored['Key'])
    except ValueError:
        return 'its name has no valid date'
    if named > datetime.now(timezone.utc):
        return 'its date is in the future'
    uploaded = stored.get('LastModified')
    if uploaded and named > datetime.fromisoformat(uploaded.replace('Z', '+00:00')) + CLOCK_SKEW:
        return f'its date is later than its upload at {uploaded}'


def time_of(key):
    return datetime.strptime(re.findall(r'\d{8}-\d{6}', key)[-1], '%Y%m%d-%H%M%S').replace(tzinfo=timezone.utc)


def age_minutes(key):
    return (datetime.now(timezone.utc) - time_of(key)).total_seconds() // 60


def describe_backup(key):
    hours, minutes = divmod(int(age_minutes(key)), 60)
    return f'{key} was taken at {time_of(key):%F %T} UTC, {hours} h {minutes} min ago.'


@command
def choose_backup(*, name: str = '', before: Time = None, within_hours: int = None, manual: bool = False):
    """Prints the named backup, or the newest one that meets the conditions."""
    keys = [key for key in list_backups() if name in ('', key) and (not before or time_of(key) < before) and (not manual or 'manual/' in key)]
    wanted = ' '.join(filter(None, [manual and 'manual', 'backup', name, before and f'before {before:%F %T} UTC']))
    require(keys, f'{setting("bucket")} has no {wanted}. "aws s3 ls --recursive s3://$bucket/$backup_prefix" lists all.')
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
def snapshot(file: str, *, stored_as: str = None):
    """Checks a snapshot's checksums and its seal, and prints its facts as JSON. --stored-as also compares it with that S3 key."""
    return read_snapshot(file) if stored_as is None else read_backup(file, stored_as)


def read_snapshot(file):
    """Returns the seal configuration, the KMS keys and the newest version of a snapshot."""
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


def read_backup(file, key):
    """The file `download` has the stored bytes, which may be encrypted."""
    done('download', file)
    stored = cluster.aws('s3api', 'head-object', '--bucket', setting('bucket'), '--key', key)['Metadata']
    owner = stored.get('cluster', setting('cluster_name'))
    require(owner == setting('cluster_name'), f'{key} is a backup of the cluster {ascii(owner)}, and cluster_name= in settings.sh is '
            f'{setting("cluster_name")}. Select another backup. Each cluster needs its own backup_prefix=.')
    with open('download', 'rb') as download:
        require(scan(download)[0] == stored.get('sha256'), f'the download of {key} is not the file that was saved.')
    if setting('seal_type') == 'transit':
        with contextlib.redirect_stdout(sys.stderr):
            seal()
    facts = {**read_snapshot(file), 'version': stored.get('version', '')}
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


def may_restore(server):
    """Checks the version of a server, and that it can harm neither clients nor a database."""
    done('backup.json')
    require_readable(json.loads(Path('backup.json').read_text()), [server])
    if server in NODES:
        is_('balancer', 'closed')
        credentials.require_state('locked')


def responds(server, token, wanted):
    return all(cluster.request(server, 'auth/token/lookup-self', token)[0] == wanted for _ in range(8))


def wait_for_data(server, token_file):
    """Waits until a server rejects a token that is newer than the snapshot."""
    done(token_file)
    text = Path(token_file).read_text().strip()
    newer = json.loads(text)['root_token'] if text.startswith('{') else text
    wait_for(f'{server} to load the snapshot', lambda: responds(server, newer, 403), 120)


def wait_for_service(server):
    wait_for('the restored data to accept your token', lambda: responds(server, cluster.own_token(), 200), 60)


@command
def ready():
    """Checks what a restore of the selected backup needs, and what cannot be provided during an incident."""
    done('backup.json')
    token = cluster.get(cluster.wait_for_leader(), 'auth/token/lookup-self', cluster.own_token())
    is_older = token.get('creation_time', float('inf')) <= time_of(Path('backup-name').read_text()).timestamp()
    require(is_older, 'your token is invalid, or newer than the backup. Take a backup now.')
    seal()
    credentials.require_all_protected()
    infrastructure.require_settings()
    if not any(Path(setting('audit')).glob('*')):
        note(f'WARNING: {setting("audit")} has no audit logs, so after-restore cannot repeat revocations.')
    for node in cluster.select(lambda node: not cluster.find_value('http_read_timeout', cluster.config(node))):
        problem = f'{node} ends an upload after 30 s. Add http_read_timeout = "1h" to its listener, and to that of new hosts.'
        require(os.path.getsize('backup.snap') < 100e6, problem)
        note(f'WARNING: {problem}')
    print('a restore has what it needs')
