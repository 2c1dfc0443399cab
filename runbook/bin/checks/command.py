"""Registers the subcommands of `check`, and validates their arguments."""
import argparse, inspect, re
from datetime import datetime, timezone

from .cluster import NODES, SERVING, note

COMMANDS = {}
CLOSED = ('unreachable', 'failing', 'sealed')
GROUPS = {'serving': SERVING, 'closed': CLOSED, 'running': (*SERVING, 'uninitialized', 'sealed', 'failing', 'removed')}


def command(function):
    """Registers a subcommand. Its docstring is the help, and its annotations validate the arguments."""
    COMMANDS[function.__name__.replace('_', '-')] = function
    return function


class Group(dict):
    """A subcommand whose first argument selects a function, as in `check may destroy`."""
    def __init__(self, summary, functions):
        super().__init__(functions)
        self.__doc__ = summary


class Parser(argparse.ArgumentParser):
    def error(self, message):
        self.exit(2, f'STOP: {message}. See "{self.prog} --help".\n')


def dispatch(program, summary, functions, arguments):
    """Calls the function that the first argument names. A parameter without an annotation is a server."""
    listing = '\n'.join(f'  {name:18} {each.__doc__ or ""}'.rstrip() for name, each in functions.items())
    parser = Parser(program, description=summary, epilog=listing, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('name', type=one_of(*functions), metavar='NAME')
    name = parser.parse_args(arguments[:1]).name
    function, program = functions[name], f'{program} {name}'
    if isinstance(function, Group):
        return dispatch(program, function.__doc__, function, arguments[1:])
    parser, signature = Parser(program, description=function.__doc__), inspect.signature(function)
    for each in signature.parameters.values():
        validate = Server if each.annotation is each.empty else each.annotation
        kind = {'action': 'store_true'} if validate is bool else {'type': validate}
        if each.kind == each.KEYWORD_ONLY:
            parser.add_argument(f'--{each.name.replace("_", "-")}', default=each.default, **kind)
        else:
            parser.add_argument(each.name, nargs='*' if each.kind == each.VAR_POSITIONAL else None, **kind)
    bound = inspect.BoundArguments(signature, vars(parser.parse_args(arguments[1:])))
    return function(*bound.args, **bound.kwargs)


def one_of(*choices):
    def validate(text):
        if text not in choices:
            raise argparse.ArgumentTypeError(f'"{text}" is not one of: {", ".join(choices)}')
        return text
    return validate


def matching(pattern, example):
    def validate(text):
        if not re.fullmatch(pattern, text):
            raise argparse.ArgumentTypeError(f'"{text}" is not {example}')
        return text
    return validate


OTHERS = ('balancer', 'primary-balancer', 'secondary-balancer', 'temporary', 'transit')
Node = one_of(*NODES)
Server = one_of(*NODES, *OTHERS)
State = one_of(*GROUPS, *GROUPS['running'], 'unreachable')
SecretPath = matching(r'([^/]+/)*[^/]+/?', 'a folder such as tenants/a/, or a secret such as tenants/a/key')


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
    """Returns a version without the revision of its package."""
    return re.split('[-+]', matching(r'\d+\.\d+\.\d+([-+][\w.+-]+)?', 'a version such as 2.0.1')(text))[0]


def numbers(version):
    return [int(part) for part in re.findall(r'\d+', version)[:3]]
