"""A slow link on loopback."""

import contextlib
import socket
import threading


class SlowLink:
    """A relay to a port, which passes so many bytes a second from the client (`upstream`) or to it. `passed` counts the limited ones."""

    PIECE = 8_192

    def __init__(self, port, upstream=None, downstream=None):
        self.target, self.upstream, self.downstream = port, upstream, downstream
        self.passed = 0
        self.pause = threading.Event()
        self.listener = socket.socket()
        # What waits must wait at the sender, and not in buffers of this relay.
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2 * self.PIECE)
        self.listener.bind(("127.0.0.1", 0))
        self.listener.listen()
        self.port = self.listener.getsockname()[1]
        self._run(self._accept)

    def _run(self, body, *arguments):
        threading.Thread(target=body, args=arguments, daemon=True).start()

    def _accept(self):
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(("127.0.0.1", self.target))
            except ConnectionRefusedError:
                client.close()
                continue
            self._run(self._relay, client, server, self.upstream)
            self._run(self._relay, server, client, self.downstream)

    def _relay(self, source, sink, rate):
        with contextlib.suppress(OSError):
            while piece := source.recv(self.PIECE):
                sink.sendall(piece)
                if rate:
                    self.passed += len(piece)
                    self.pause.wait(len(piece) / rate)
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
