"""A minimal Vault API client for the scripts in this directory."""
import http.client, json, os, ssl, sys, urllib.parse

address = urllib.parse.urlsplit(os.environ['VAULT_ADDR'])
if address.scheme == 'https':
    trust = ssl.create_default_context(cafile=os.environ['VAULT_CACERT'])
    server = http.client.HTTPSConnection(address.hostname, address.port, timeout=30, context=trust)
else:
    server = http.client.HTTPConnection(address.hostname, address.port, timeout=30)
token = os.environ.get('VAULT_TOKEN') or open(os.path.expanduser('~/.vault-token')).read().strip()


def ask(path, body=None, if_denied=None):
    """GETs a path, or POSTs `body`, and returns the response data. Empty for a 404, `if_denied` for a 403."""
    method, content = ('GET', None) if body is None else ('POST', json.dumps(body))
    server.request(method, address.path.rstrip('/') + '/v1/' + urllib.parse.quote(path, safe='/?='), content, {'X-Vault-Token': token})
    response = server.getresponse()
    text = response.read()
    if response.status == 403 and if_denied is not None:
        return if_denied
    if response.status not in (200, 204, 404):
        sys.exit(f'{address.netloc} returned {response.status} for {path}: {text.decode()}')
    return (json.loads(text).get('data') or {}) if text else {}
