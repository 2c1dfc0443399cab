"""The format of the file `revocations`. Each line is one API request, as JSON in printable ASCII."""
import json, re

NAME = r'\w[\w.-]{0,255}'  # a part of a path; never "." or ".."
MOUNT = rf'(?:{NAME}/){{1,16}}'
ACCESSOR = r'\w[\w.-]{0,255}'
# The only requests that are ever sent: the path, its one parameter, and the format of the value.
REQUESTS = [
    ('auth/token/revoke-accessor', 'accessor', ACCESSOR),
    (rf'auth/{MOUNT}role/{NAME}/secret-id-accessor/destroy', 'secret_id_accessor', ACCESSOR),
    (rf'{MOUNT}revoke', 'serial_number', r'[0-9a-f]{2}(?:[:-][0-9a-f]{2}){0,63}'),
    (rf'{MOUNT}revoke', 'certificate', r'-----BEGIN CERTIFICATE-----\n[A-Za-z0-9+/=\n]{1,16384}-----END CERTIFICATE-----\n?'),
]


def matches(pattern, value):
    return isinstance(value, str) and re.fullmatch(pattern, value, re.ASCII) is not None


def is_allowed(path, parameter, value):
    return any(matches(paths, path) and parameter == name and matches(values, value) for paths, name, values in REQUESTS)


def format_line(logged, path, parameter, value):
    """`logged` tells the reader when the original request was made, and by whom. It is not sent."""
    return json.dumps({'logged': logged, 'path': path, parameter: value})


def parse_line(line):
    """Returns the path and the body of a request. Raises ValueError for any other line."""
    fields = json.loads(line)
    if isinstance(fields, dict) and len(fields) == 3:
        (_, logged), (_, path), (parameter, value) = fields.items()
        # Only one spelling is accepted, so a repeated key or an escape cannot mislead the reader.
        if is_allowed(path, parameter, value) and line == format_line(logged, path, parameter, value):
            return path, {parameter: value}
    raise ValueError('not a revocation')
