"""Runs the runbook's `check` on recorded facts: check-with.py CHECK WORLD ARGUMENT...

WORLD is a JSON list of [pattern, answer]. The first pattern that matches a request ("NODE PATH") or a
command line gives the answer. Without one, the host does not respond. Waits take no time.
A pattern may also begin with the AWS region. The answer {"copies": FILE} is a download.
"""
import itertools, json, os, re, runpy, shutil, sys, time

_, check, world, *arguments = sys.argv
sys.path.insert(0, os.path.dirname(check))
from checks import cluster


def find(*texts):
    return next((answer for pattern, answer in json.loads(world) for text in texts if re.search(pattern, text)), None)


def request(server, path, *_, **__):
    status, body = find(f'{server} {path}') or ('unreachable', '')
    return status, json.dumps(body)


def run(*command):
    line = ' '.join(command)
    answer = find(line, f'{cluster.setting("AWS_REGION")} {line}')
    cluster.require(answer is not None, f'{command[0]} has failed')
    if isinstance(answer, dict) and 'copies' in answer:
        shutil.copy(answer['copies'], command[-1])
    return answer if isinstance(answer, str) else json.dumps(answer)


cluster.request, cluster.run, cluster.resolve = request, run, lambda host: find(f'resolve {host}')
time.sleep, time.monotonic = lambda _: None, itertools.count(step=5).__next__
sys.argv = [check, *arguments]
runpy.run_path(check, run_name='__main__')
