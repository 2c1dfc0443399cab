"""Reads audit logs. Clients choose the paths and the data in them, so no field is trusted."""
import json, re, urllib.parse
from datetime import datetime

TIME = re.compile(r'(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)', re.ASCII)
SHOWN_CHARACTERS = 500


class Entry:
    """One line of an audit log. Raises ValueError if the line is none, such as half a line after a crash."""

    def __init__(self, line):
        try:
            # Syslog writes a header before the entry. Python refuses integers with very many digits.
            self.fields = json.loads(line[line.index('{'):], parse_int=float)
        except RecursionError:
            raise ValueError('the entry is nested too deeply') from None
        time = TIME.fullmatch(self.text('time'))
        if not time or self.text('type') not in ('request', 'response') or not isinstance(self.get('request', 'path'), str):
            raise ValueError('the entry lacks its time, type or path')
        self.time = datetime.strptime(f'{time[1]}.{(time[2] or "0")[:6]}{time[3]}', '%Y-%m-%dT%H:%M:%S.%f%z')
        self.operation = self.text('request', 'operation')
        self.namespace = self.text('request', 'namespace', 'path')
        self.path = self.text('request', 'path').removeprefix(self.namespace)
        self.mount = self.text('request', 'mount_point').removeprefix(self.namespace)
        # The server sets the type of the mount. A path alone says nothing: a secret can have any name.
        self.mount_type = self.text('request', 'mount_type').removeprefix('ns_')
        self.endpoint = self.path.removeprefix(self.mount)
        self.has_succeeded = self.text('type') == 'response' and not self.get('error') and not self.get('response', 'data', 'error')

    def get(self, *keys):
        value = self.fields
        for key in keys:
            value = value.get(key) if isinstance(value, dict) else None
        return value

    def text(self, *keys):
        """Returns a field, or an empty string if it is missing or has another type."""
        value = self.get(*keys)
        return value if isinstance(value, str) else ''


def escape(text):
    """Returns a field as one word for a terminal: percent-encoded as in a URL, and cut if it is very long."""
    word = urllib.parse.quote(text[:SHOWN_CHARACTERS], safe='/@:=+,', errors='surrogatepass')
    return word if len(text) <= SHOWN_CHARACTERS else f'{word}[cut]'
