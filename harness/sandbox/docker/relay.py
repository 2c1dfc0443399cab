"""Relays the connections of one application instance, and prints how Vault responds to it.

Each connection stays one connection, with its HTTP version and its bytes. An audit log could not
tell instances apart: they share their role, and the load balancer hides their addresses.
"""
import os
import re
import select
import socket
import ssl
import sys
import threading
from contextlib import ExitStack, suppress

port, hostname, balancer_ip, balancer_port, certificates = sys.argv[1:]
SO_ORIGINAL_DST = 80
# Logins and renewals have no data. An Agent sends them even if the application has a stale token.
DATA = re.compile(rb'"lease_duration":\d+,"data":\{')
# Vault returns certificates, issuers, login options and wrapping information without a token.
PUBLIC = re.compile(rb'"(revocation_time|issuer_name|creation_path)":|"data":\{"auth(_url)?":')
REFUSAL = re.compile(rb'\{"errors":\[[^]]*(permission denied|invalid (token|role|secret))')


def relay(client):
    with suppress(OSError), client, ExitStack() as stack:
        server = stack.enter_context(socket.socket())
        server.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, 1)  # exempt from the redirection
        for each in client, server:
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        ip = balancer_ip
        if client.getsockname()[0] == '127.0.0.1':
            ip = socket.inet_ntoa(client.getsockopt(socket.SOL_IP, SO_ORIGINAL_DST, 16)[4:8])
        server.connect((ip, int(balancer_port)))
        if certificates:
            client, server = map(stack.enter_context, start_tls(client, server))
        forward(client, server)


def start_tls(client, server):
    """Shakes hands with Vault first, so that the client's handshake fails whenever that fails."""
    outbound = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    outbound.load_verify_locations(certificates)
    if re.search(rb'\x00\x10\x00.\x00.(\x08http/1.1)?\x02h2', client.recv(4096, socket.MSG_PEEK)):
        outbound.set_alpn_protocols(['h2', 'http/1.1'])
    server = outbound.wrap_socket(server, server_hostname=hostname)
    inbound = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    inbound.load_cert_chain(certificates)
    inbound.set_alpn_protocols([server.selected_alpn_protocol() or 'http/1.1'])
    return inbound.wrap_socket(client, server_side=True), server


def forward(client, server):
    rest = b''
    while True:
        for source in select.select([client, server], [], [])[0]:
            target = client if source is server else server
            source.setblocking(False)
            target.setblocking(True)
            with suppress(ssl.SSLWantReadError):
                data = source.recv(65536)
                if not data:
                    return
                if source is server:
                    *bodies, rest = (rest[-2**21:] + data).split(b'"wrap_info":')
                    if any(DATA.search(body) and not PUBLIC.search(body) for body in bodies):
                        os.write(1, b'served\n')
                    if REFUSAL.search(data):
                        os.write(1, b'refused\n')
                target.sendall(data)


listener = socket.create_server(('', int(port)))
os.write(1, b'ready\n')
while True:
    threading.Thread(target=relay, args=[listener.accept()[0]]).start()
