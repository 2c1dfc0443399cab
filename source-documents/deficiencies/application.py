"""An application as the design wants it: its client, and the two caches around it."""
import json
import time

from cachetools import TTLCache, cached
from redis import Redis

from alpha_pulse.vault.client import VaultClient

FIVE_MINUTES = 300
vault, redis = VaultClient(), Redis()


# The design has the version of the secret in this key, too. Its client does not return the version.
@cached(TTLCache(maxsize=1000, ttl=FIVE_MINUTES))
def read(path):
    """Returns a secret from this process, or else from Redis, or else from Vault."""
    _, tenant, _, exchange, _ = path.split('/')
    place = f'vault:secrets:{tenant}:{exchange}'
    text = redis.get(place)
    if text is None:
        text = json.dumps(vault.read_secret(path))
        redis.setex(place, FIVE_MINUTES, text)
    return json.loads(text)


def follow(ask):
    """Asks five times a second. Prints the key that it gets, when that changes."""
    start, last = time.monotonic(), None
    while True:
        try:
            now = ask()['api_key']
        except Exception:
            now = 'an error'
        if now != last:
            print(f'{time.monotonic() - start:.1f} s: {now}', flush=True)
        last = now
        time.sleep(0.2)
