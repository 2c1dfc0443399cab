"""Reads a secret for each request. It logs in when it has no token, and again after a 403."""
import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import hvac

client = hvac.Client(timeout=2)


def read():
    if not client.token:
        client.auth.approle.login(Path('role-id').read_text(), Path('secret-id').read_text())
    try:
        return client.read(os.environ['DRILL_CLOCK'])['data']['data']['now']
    except hvac.exceptions.Forbidden:
        client.token = None
        raise


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            read()
            self.send_response(200)
        except Exception as error:
            self.log_error('%s', error)
            self.send_response(503)
        self.end_headers()


HTTPServer(('127.0.0.1', 8080), Handler).serve_forever()
