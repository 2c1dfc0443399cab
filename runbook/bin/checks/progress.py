"""Checks of the progress of a procedure, which its files record."""
import fcntl, json, os, time
from pathlib import Path

from . import cluster
from .cluster import Stop, note, poll, require, setting
from .command import command


LOCK = 9  # the file descriptor that start.sh opens


@command
def start(procedure: str):
    """Checks that a procedure may begin, and lists the files of an earlier attempt. start.sh runs it."""
    if procedure not in ('triage', 'two-clusters'):
        require(poll(cluster.is_one_cluster, 5 * float(setting('slow'))), 'the nodes belong to more than one cluster. See two-clusters.md.')
    unfinished = {file.parent.name for name in ('closed', 'copied*') for file in Path('..').glob(f'*/{name}')}
    for other in unfinished - {procedure}:
        note(f'WARNING: {other}.md is unfinished. Paste its first block to continue it.')
    if not os.path.exists(f'/dev/fd/{LOCK}'):
        return
    try:
        fcntl.flock(LOCK, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Stop(f'another terminal is changing the cluster: {Path("../.lock").read_text()}. If nobody uses it, close it, or run "kill -HUP PROCESS".') from None
    Path('../.lock').write_text(f'{procedure} since {time.strftime("%R")}, process {os.getppid()}')
    files = sorted(filter(is_written, os.listdir()))
    hours = (time.time() - max(map(os.path.getmtime, files), default=time.time())) / 3600
    require(hours < 12, f'{Path.cwd()} has the files of an attempt that is {hours:.0f} h old. To resume it, run "touch *". '
            f'For a new incident, run "mv $PWD ~/{procedure}-{time.strftime("%F")}". Then paste this block again.')
    if cluster.IN_KUBERNETES:
        keep_context(procedure, is_resumed=bool(files))
    print('files of an earlier attempt:', *files or ['none'])


def keep_context(procedure, is_resumed):
    """A new terminal may have another current context, and the files of an attempt would let a step destroy that cluster."""
    file, current = Path(f'../.{procedure}.context'), json.loads(setting('pinned'))['current-context']
    began = file.read_text() if is_resumed and file.exists() else current
    require(began == current, f'this attempt began in the Kubernetes context {began}, and this shell has {current}. '
            f'Set context= in settings.sh. For a new incident, run "mv $PWD ~/{procedure}-{time.strftime("%F")}".')
    file.write_text(current)


def is_written(file):
    """A step that fails may leave an empty file."""
    return os.path.exists(file) and os.path.getsize(file) > 0


def listed(file):
    done(file)
    return Path(file).read_text().split()


def has_text(file, text):
    return is_written(file) and text in Path(file).read_text()


def record(file):
    Path(file).write_text(time.strftime('%F %T %z\n'))


def forget(*files):
    for file in files:
        Path(file).unlink(missing_ok=True)


STEPS = {
    'staging': 'writes the test secrets',
    'backup-name': 'selects the backup',
    'backup.json': 'verifies the backup',
    'planned': 'plans the replacement of the hosts',
    'closed': 'blocks client traffic',
    'loaded': 'restores the snapshot',
    'restarted': 'restarts the restored server',
    'leases-removed': 'removes the leases of the locked connections',
    'unlocked': 'lets Vault into the databases again',
    'restored': 'checks the restored cluster',
    'primary.snap': 'saves the data of the primary region',
    'failed-over': 'fences the primary region',
    'fenced': 'deletes the other volumes',
    'elected': 'waits for the election',
    'copied': 'copies the data',
    'deleted': 'deletes the lease',
    'root-replaced': 'replaces the root key',
    'rotated': 'checks that a snapshot uses the new key',
    'stored': 'stores the escrow copy',
    'in-force': 'verifies the new shares',
    'promoted': 'marks the escrow copy as current',
}


def name_step(file):
    return 'the step that ' + STEPS.get(os.path.basename(file), f'writes the file "{file}"')


def done(*files):
    """Checks that earlier steps have written these files."""
    for file in files:
        require(is_written(file), f'{name_step(file)} has not succeeded. Go back to it. '
                f'This shell is prepared for {Path.cwd().name}; after another page, paste your first block again.')


def not_done(*files):
    """Checks that no step has written these files yet."""
    for file in files:
        require(not is_written(file), f'this step must not run again. Continue after {name_step(file)}.')
