"""Runs `globalstate rollback --follow` through a relay, so that a test can act between the search and a write."""
import contextlib
import re
import socket
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from support.cluster import clean_environment
from support.http_client import token

PATIENCE = 120


class Relay(socketserver.ThreadingTCPServer):
    """Forwards the command's connections, and calls `before_write` before each of its rollbacks."""
    daemon_threads = True

    def __init__(self, port, before_write):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.before_write = port, before_write

    def finish_request(self, request, client_address):
        def copy(source, target):
            with contextlib.suppress(ConnectionError):
                while data := source.recv(65536):
                    if re.match(rb"POST /rollback[ ?](?!dryRun)", data):
                        self.before_write()
                    target.sendall(data)
            with contextlib.suppress(OSError):
                target.shutdown(socket.SHUT_WR)

        with socket.create_connection(("127.0.0.1", self.port)) as upstream, ThreadPoolExecutor(1) as pool:
            responses = pool.submit(copy, upstream, request)
            copy(request, upstream)
            responses.result()


def follow(cluster, port, words, before_write):
    """Returns the command's status and output. `before_write` gets the command's process."""
    started = []
    cluster.write(cluster.token_file, token() + "\n")
    with Relay(port, lambda: before_write(started[0])) as relay:
        threading.Thread(target=relay.serve_forever, args=(0.01,), daemon=True).start()
        started.append(subprocess.Popen(
            [cluster.program, "rollback", "--follow", "--reason", "a test", *words,
             "--url", "http://127.0.0.1:%d" % relay.server_address[1], "--token-file", cluster.token_file],
            env=clean_environment(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True))
        output = started[0].communicate(timeout=PATIENCE)[0]
        relay.shutdown()
    return started[0].returncode, output
