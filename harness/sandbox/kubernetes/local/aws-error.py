"""Responds to every request with an AWS error: aws-error.py PORT STATUS TYPE PID_FILE.

The script forks into the background as soon as it listens.
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

port, status, error, pid_file = sys.argv[1:]


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        body = json.dumps({"__type": error}).encode()
        self.send_response(int(status))
        self.send_header("content-type", "application/x-amz-json-1.1")
        self.send_header("content-length", len(body))
        self.send_header("x-amzn-errortype", error)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = respond


server = ThreadingHTTPServer(("", int(port)), Handler)
child = os.fork()
if child == 0:
    os.setsid()
    server.serve_forever()
with open(pid_file, "w") as file:
    file.write(str(child))
