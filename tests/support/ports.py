"""Ports for servers that tests start, on loopback."""
import errno
import random
import socket
from typing import List

# Below the range that the kernel gives to outgoing connections: a port stays free while its server is down.
FIRST, END = 18200, 32000
_claims: List[socket.socket] = []


def free_port(count: int = 1) -> int:
    """A port nobody listens on. While this process lives no other test is given it: a name in the kernel says so.

    With `count`, the port is the first of that many consecutive ones."""
    while True:
        first = random.SystemRandom().randrange(FIRST, END - count + 1)
        held = len(_claims)
        if all(_claim(port) for port in range(first, first + count)):
            return first
        while len(_claims) > held:  # Partial ranges would use up the process's file descriptors.
            _claims.pop().close()


def _claim(port: int) -> bool:
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind(f"\0globalstate-test-port-{port}")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError as error:
        claim.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    _claims.append(claim)
    return True
