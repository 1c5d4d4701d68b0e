"""A TCP relay to a local port that a test can cut."""

import contextlib
import socket
import threading

from support.broker_process import free_port


class Relay:
    def __init__(self, target_port):
        self.port, self._target_port, self._sockets = free_port(), target_port, []
        self._lock, self._open = threading.Lock(), True
        self.swallowed = None  # a bytearray takes all traffic, until the next cut
        self._listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.set_open(False)
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def set_open(self, is_open):
        with self._lock:
            self._open = is_open
            while self._sockets and not is_open:
                with contextlib.suppress(OSError):
                    self._sockets.pop().shutdown(socket.SHUT_RDWR)
            self.swallowed = None

    def admit(self, near):
        """Whether to pass this new connection on."""
        return True

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, near):
        with contextlib.suppress(OSError), near:
            if not self.admit(near):
                return
            with self._lock:
                if not self._open:
                    return
                far = socket.create_connection(("127.0.0.1", self._target_port))
                self._sockets += [near, far]
            with far:
                back = threading.Thread(target=self._copy, args=(far, near), daemon=True)
                back.start()
                self._copy(near, far)
                back.join()

    def _copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if (swallowed := self.swallowed) is None:
                    sink.sendall(data)
                else:
                    swallowed.extend(data)
        with contextlib.suppress(OSError):  # also after a reset
            sink.shutdown(socket.SHUT_RDWR)
