"""A TCP load balancer, as a cluster has in front of it: an AWS client knows only one endpoint."""

import contextlib
import itertools
import select
import socket
import socketserver
import threading
import urllib.parse


def relay(one, other):
    with contextlib.suppress(OSError):
        while True:
            for source in select.select([one, other], [], [])[0]:
                if not (data := source.recv(1 << 16)):
                    return
                (other if source is one else one).sendall(data)


@contextlib.contextmanager
def balancer(endpoints):
    """Yields an endpoint that passes each connection to the next node that accepts it."""
    turns = itertools.cycle([urllib.parse.urlsplit(e) for e in endpoints])

    def handle(client, *_):
        for url in itertools.islice(turns, len(endpoints)):
            with contextlib.suppress(ConnectionError), socket.create_connection((url.hostname, url.port)) as node:
                relay(client, node)
                return

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handle) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
