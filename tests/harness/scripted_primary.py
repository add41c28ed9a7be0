"""A primary that sends a replica exactly the bytes that a test gives it."""

import contextlib
import socket
import threading

HANG = object()  # The connection stays open, and nothing more is sent.


class ScriptedPrimary:
    """Answers each PSYNC with the next script, an iterable of bytes. Later ones get LOADING."""

    def __init__(self, *scripts, port=0):
        self.scripts = list(scripts)
        self.requests = []
        self.listener = socket.create_server(("127.0.0.1", port))
        self.port = self.listener.getsockname()[1]
        self.thread = threading.Thread(target=self._accept, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                connection, _ = self.listener.accept()
                with connection, contextlib.suppress(OSError, ValueError):
                    self._serve(connection)

    def _serve(self, connection):
        lines = connection.makefile("rb")
        while True:
            count = int(lines.readline()[1:])
            words = [lines.readline().strip() for _ in range(2 * count)][1::2]
            if words[0] == b"PSYNC":
                break
            connection.sendall(b"+OK\r\n")
        self.requests.append(words[1:])
        for piece in self.scripts.pop(0) if self.scripts else [b"-LOADING later\r\n"]:
            if piece is HANG:
                break
            connection.sendall(piece)
        else:
            connection.shutdown(socket.SHUT_WR)
        while lines.read1(4096):  # A close with unread input would discard what was sent.
            pass
