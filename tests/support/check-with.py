"""Runs the runbook's `check` on recorded facts: check-with.py CHECK WORLD ARGUMENT...

WORLD is a JSON list of [pattern, answer]. The first pattern that matches a request ("NODE PATH") or a
command line gives the answer. Without one, the host does not respond. Waits take no time.
"""
import itertools, json, os, re, runpy, sys, time

_, check, world, *arguments = sys.argv
sys.path.insert(0, os.path.dirname(check))
from checks import cluster


def find(text):
    return next((answer for pattern, answer in json.loads(world) if re.search(pattern, text)), None)


def request(server, path, *_, **__):
    status, body = find(f'{server} {path}') or ('unreachable', '')
    return status, json.dumps(body)


def run(*command):
    answer = find(' '.join(command))
    cluster.require(answer is not None, f'{command[0]} has failed')
    return answer if isinstance(answer, str) else json.dumps(answer)


cluster.request, cluster.run, cluster.resolve = request, run, lambda host: find(f'resolve {host}')
time.sleep, time.monotonic = lambda _: None, itertools.count(step=5).__next__
sys.argv = [check, *arguments]
runpy.run_path(check, run_name='__main__')
