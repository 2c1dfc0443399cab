"""A minimal Vault API client for the scripts in this directory."""
import http.client, json, os, ssl, sys, urllib.parse

address = urllib.parse.urlsplit(os.environ['VAULT_ADDR'])
if address.scheme == 'https':
    trust = ssl.create_default_context(cafile=os.environ['VAULT_CACERT'])
    server = http.client.HTTPSConnection(address.hostname, address.port, timeout=30, context=trust)
else:
    server = http.client.HTTPConnection(address.hostname, address.port, timeout=30)
token = os.environ.get('VAULT_TOKEN') or open(os.path.expanduser('~/.vault-token')).read().strip()


def send(path, body=None, query=''):
    """GETs a path, or POSTs `body`. Returns the status and the text. No character of `path` has a special meaning."""
    method, content = ('GET', None) if body is None else ('POST', json.dumps(body))
    server.request(method, f'{address.path.rstrip("/")}/v1/{urllib.parse.quote(path)}{query}', content, {'X-Vault-Token': token})
    response = server.getresponse()
    return response.status, response.read().decode(errors='replace')


def ask(path, body=None):
    """Like `send`, but returns the data of the response, which is empty for a 404. Any other error ends the program."""
    return read_data(path, *send(path, body))


def list_keys(path, may_be_refused=False):
    """Returns the names below a path. With `may_be_refused`, returns None if the path or the token does not allow that."""
    status, text = send(path, query='?list=true')
    if may_be_refused and status in (400, 403, 405):
        return None
    return read_data(path, status, text).get('keys') or []


def read_data(path, status, text):
    if status not in (200, 204, 404):
        sys.exit(f'STOP: {address.netloc} returned {status} for {urllib.parse.quote(path)}: {json.dumps(text.strip())}')
    return (json.loads(text).get('data') or {}) if text else {}
