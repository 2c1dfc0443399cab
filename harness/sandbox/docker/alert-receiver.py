"""A stub for PagerDuty and Slack: prints each Alertmanager notification as one line of JSON."""
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        print(json.dumps({'receiver': self.path.split('/')[1], 'message': message}), flush=True)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'ok')

    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


ThreadingHTTPServer(('', 8080), Receiver).serve_forever()
