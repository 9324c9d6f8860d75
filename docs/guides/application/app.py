"""A small web application that stands in for yours. It needs only Python's standard library."""

import os
import signal
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

VERSION = os.environ["VERSION"]


def count_visit():
    with socket.create_connection(("db", 6379), timeout=5) as redis:
        redis.sendall(b"INCR visits\r\n")
        return int(redis.makefile().readline().removeprefix(":"))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/visits":
            body = f"visit {count_visit()}\n"
        elif self.path == "/metrics":
            body = f'app_info{{version="{VERSION}"}} 1\n'
        else:
            body = f"version {VERSION} on {socket.gethostname()}\n"
        self.send_response(200)
        self.send_header("Content-Type", "text/plain")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())


class Server(ThreadingHTTPServer):
    request_queue_size = 128
    daemon_threads = False  # Finish in-flight requests before exiting.


with Server(("", 8000), Handler) as server:
    # Keep accepting connections for 2 seconds after SIGTERM, until all hosts know that this replica is stopping.
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(2, server.shutdown).start())
    server.serve_forever()
