"""Checks of the seal."""
import base64, functools, re
from pathlib import Path

from . import cluster
from .cluster import NODES, SERVING, for_each, require, setting, state
from .command import command


def key_state(key):
    return cluster.aws('kms', 'describe-key', '--key-id', key)['KeyMetadata']['KeyState']


def read_stored_seal_token():
    return cluster.aws('secretsmanager', 'get-secret-value', '--secret-id', f'{setting("secrets_prefix")}-transit-token')['SecretString']


def read_seal_tokens():
    """Returns the token of each node that responds."""
    return {node: token for node, token in for_each(lambda node: cluster.if_possible(cluster.seal_token, node)).items() if token}


@functools.cache
def find_transit_key():
    """Returns the mount and the key that the seal stanza of a node names, or else those of settings.sh."""
    config = next(filter(None, (cluster.if_possible(cluster.config, node) for node in NODES)), '')
    stanza = re.split(r'seal\s+"transit"', config)[-1]
    return (cluster.find_value('mount_path', stanza).strip('/') or setting('transit_mount'),
            cluster.find_value('key_name', stanza) or setting('transit_key'))


def is_accepted(token):
    mount, key = find_transit_key()

    def call(verb, body):
        return cluster.get('transit', f'{mount}/{verb}/{key}', token, body, 10)
    require(state('transit') in SERVING, f'the unsealing server is {state("transit")}. See unseal-transit.md.')
    return 'plaintext' in call('decrypt', {'ciphertext': call('encrypt', {'plaintext': 'dGVzdA=='}).get('ciphertext')})


def require_seal_token(token, owner):
    require(is_accepted(token), f'the seal token of {owner} does not work. See renew-seal-token.md.')


@command
def seal(*, token_file: str = None):
    """Checks that a node which restarts now can be unsealed. With --token-file, checks that token of a transit seal instead."""
    if token_file:
        return require_seal_token(Path(token_file).read_text().strip(), f'the file {token_file}')
    type = setting('seal_type')
    if type == 'awskms':
        found = key_state(setting('seal_key'))
        require(found == 'Enabled', f'the KMS key {setting("seal_key")} is {found}. See restore-key.md.')
    if type == 'transit':
        for owner, token in (read_seal_tokens() or {'new hosts': read_stored_seal_token()}).items():
            require_seal_token(token, owner)
    print(f'the {type} seal is ready')


def may_renew_seal_token():
    """Checks that the token of a node is refused, because the procedure restarts all nodes."""
    tokens = {**read_seal_tokens(), 'new hosts': read_stored_seal_token()}
    refused = [owner for owner, token in tokens.items() if not is_accepted(token)]
    require(refused, 'the unsealing server accepts each seal token. See "If it fails".')
    print('refused seal tokens:', ', '.join(refused))


@command
def generated_token(attempt: str, result: str):
    """Decodes a root or recovery token from the first and the last response of its generation."""
    otp = cluster.find_value('otp', Path(attempt).read_text())
    encoded = require(cluster.find_value('encoded_token', Path(result).read_text()), 'the server needs more key shares.')
    print(bytes(a ^ b for a, b in zip(base64.b64decode(encoded + '=='), otp.encode())).decode())
