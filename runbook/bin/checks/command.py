"""Registers the subcommands of `check`, and validates their arguments."""
import argparse, re
from datetime import datetime, timezone

from .cluster import NODES, SERVING, note, require


COMMANDS = {}
CLOSED = ('unreachable', 'failing', 'sealed')
GROUPS = {'serving': SERVING, 'closed': CLOSED, 'running': (*SERVING, 'uninitialized', 'sealed', 'failing', 'removed')}


def command(function):
    """Registers a subcommand. Its docstring is the help, and its annotations validate the arguments."""
    COMMANDS[function.__name__.strip('_').replace('_', '-')] = function
    return function


def one_of(*choices):
    def validate(text):
        if text not in choices:
            raise argparse.ArgumentTypeError(f'"{text}" is not one of: {", ".join(choices)}')
        return text
    return validate


OTHERS = ('balancer', 'primary-balancer', 'secondary-balancer', 'temporary', 'transit')
Node = one_of(*NODES)
Server = one_of(*NODES, *OTHERS)
State = one_of(*GROUPS, *GROUPS['running'], 'unreachable')
INPUTS = {
    'version': (r'\d+\.\d+\.\d+([-+][\w.+-]+)?', '2.0.1'),
    'number': (r'[1-9]\d*', '60'),
    'size': (r'[1-9]\d*[KMGT]|[1-9]\d?%', '8G or 90%'),
    'secret': (r'(?!secret/)([\w.@=-]+/)*[\w.@=-]+', 'tenants/a/key, without the mount'),
    'folder': (r'(?!secret/)([\w.@=-]+/)+', 'tenants/a/, without the mount and with a final slash'),
    'backup-name': (r'vault-snapshot|manual/vault-[a-z]+', 'vault-snapshot or manual/vault-manual'),
}


def Time(text):
    """Refuses an ISO time without a zone, because a wrong guess would select a wrong backup."""
    if not text:
        return note('WARNING: no time is set. The newest backup may contain the bad data.')
    plain = re.sub(r'\.\d+', '', re.sub(r' ?(UTC|Z)$', '+0000', re.sub(r'^(\d{8})-(\d{6})$', r'\1T\2Z', text)))
    found = re.fullmatch(r'(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d):?(\d\d)? ?([+-]\d\d):?(\d\d)', plain)
    if not found:
        raise argparse.ArgumentTypeError(f'"{text}" is not a time with a zone, such as 2026-01-02T14:30:00Z')
    moment = datetime.strptime(''.join(found.groups('00')), '%Y%m%d%H%M%S%z').astimezone(timezone.utc)
    if moment > datetime.now(timezone.utc):
        raise argparse.ArgumentTypeError(f'{text} is in the future. Check its time zone')
    return moment


def Version(text):
    input_('version', text)
    return re.split('[-+]', text)[0]


def numbers(version):
    return [int(part) for part in re.findall(r'\d+', version)[:3]]


@command
def input_(kind: one_of(*INPUTS), text: str):
    """Checks the format of a value that you have typed."""
    pattern, example = INPUTS[kind]
    require(re.fullmatch(pattern, text), f'"{text}" is not a {kind} such as {example}. Correct it, and repeat the step.')
