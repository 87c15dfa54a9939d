"""A TCP relay that can silently forget its connections, as a NAT or a phone that changes networks does."""
import contextlib
import socket
import threading

from proxy import start


class Relay:
    """Forwards connections to a port on loopback. New connections always work."""

    def __init__(self, target):
        self.target, self.listener = target, socket.create_server(("127.0.0.1", 0), backlog=128)
        self.port = self.listener.getsockname()[1]
        self.connections, self.forgotten = [], set()
        self.used_in_vain = set()  # the forgotten connections on which the client has sent data
        self.closed = set()  # the connections that the client has closed
        self.before_forwarding = lambda data: None  # receives the client's data
        self.acceptor = threading.Thread(target=self.accept, daemon=True)
        self.acceptor.start()

    def forget(self):
        """Discards all further data of the existing connections, and passes on no close."""
        self.forgotten = set(self.connections)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                ends = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.target))
                self.connections.append(ends)
                start(self.copy, ends, True)
                start(self.copy, ends, False)

    def copy(self, ends, is_from_client):
        source, sink = ends if is_from_client else ends[::-1]
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if is_from_client:
                    self.before_forwarding(data)
                if ends not in self.forgotten:
                    sink.sendall(data)
                elif is_from_client:
                    self.used_in_vain.add(ends)
        if is_from_client:
            self.closed.add(ends)
        if ends not in self.forgotten:
            sink.shutdown(socket.SHUT_WR)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.listener.close()
        for end in (end for ends in self.connections for end in ends):
            with end, contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
