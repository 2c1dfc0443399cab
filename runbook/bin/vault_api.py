"""A minimal Vault API client for the scripts in this directory."""
import http.client, json, os, ssl, sys, urllib.parse


class Vault:
    """One connection to a server, with the operator's token. The default address is VAULT_ADDR."""

    def __init__(self, address=None):
        self.address = urllib.parse.urlsplit(address or os.environ['VAULT_ADDR'])
        if self.address.scheme == 'https':
            trust = ssl.create_default_context(cafile=os.environ['VAULT_CACERT'])
            if os.environ.get('VAULT_CLIENT_CERT'):
                trust.load_cert_chain(os.environ['VAULT_CLIENT_CERT'], os.environ.get('VAULT_CLIENT_KEY'))
            self.connection = http.client.HTTPSConnection(self.address.hostname, self.address.port, timeout=30, context=trust)
        else:
            self.connection = http.client.HTTPConnection(self.address.hostname, self.address.port, timeout=30)
        self.token = os.environ.get('VAULT_TOKEN') or open(os.path.expanduser('~/.vault-token')).read().strip()

    def send(self, path, body=None, query=''):
        """GETs a path, or POSTs `body`. Returns the status and the text. No character of `path` has a special meaning."""
        method, content = ('GET', None) if body is None else ('POST', json.dumps(body))
        target = f'{self.address.path.rstrip("/")}/v1/{urllib.parse.quote(path)}{query}'
        self.connection.request(method, target, content, {'X-Vault-Token': self.token})
        response = self.connection.getresponse()
        return response.status, response.read().decode(errors='replace')

    def ask(self, path, body=None):
        """Like `send`, but returns the data of the response, which is empty for a 404. Any other error ends the program."""
        return self.read_data(path, *self.send(path, body))

    def list_keys(self, path, may_be_refused=False):
        """Returns the names below a path. With `may_be_refused`, returns None if the path or the token does not allow that."""
        status, text = self.send(path, query='?list=true')
        if may_be_refused and status in (400, 403, 405):
            return None
        return self.read_data(path, status, text).get('keys') or []

    def list_secrets(self, folder):
        """Yields the name of each secret below a folder of the mount secret/."""
        pending = [folder]  # A stack, because a client chooses how deep the folders are.
        while pending:
            path = pending.pop()
            if path == folder or path.endswith('/'):
                pending += reversed([path + name for name in self.list_keys(f'secret/metadata/{path}') if name])
            else:
                yield path

    def read_data(self, path, status, text):
        if status not in (200, 204, 404):
            sys.exit(f'STOP: {self.address.netloc} returned {status} for {urllib.parse.quote(path)}: {json.dumps(text.strip())}')
        return (json.loads(text).get('data') or {}) if text else {}
