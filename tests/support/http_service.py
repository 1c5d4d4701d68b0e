"""An HTTP service on the loopback that records each POST and answers as a test tells it to."""

import collections
import contextlib
import http.server
import socket
import threading
import time

from support.broker_process import free_port

Request = collections.namedtuple("Request", "path headers body time")


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.server.connections.append(self.connection)
        with contextlib.suppress(OSError):
            super().handle()

    def do_POST(self):
        service = self.server.service
        request = Request(self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"])), time.monotonic())
        answer = service.answer(request)
        service.requests.append(request)
        if answer is None:
            return
        status, headers, body = answer
        if status // 100 == 2:
            service.accepted.append(request)
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def accept(_):
    return 204, {}, b""


class HttpService:
    """`answer` maps a Request to (status, headers, body), or to None for no answer. tls: a server's ssl.SSLContext."""

    def __init__(self, tls=None):
        self.port = free_port()
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.port}/ingest"
        self.answer = accept
        self.requests = []
        self.accepted = []
        self._tls = tls

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def start(self):
        self._server = server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), _Handler)
        server.service, server.connections = self, []
        if self._tls:
            server.socket = self._tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def stop(self):
        self._server.shutdown()
        self._server.server_close()
        for connection in self._server.connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
