"""Helpers for tests of clients that leave while their request waits."""
import re, socket, struct


def requests_in_progress(node):
    """The node's HTTP requests in progress, without the one that reads the metric."""
    metrics = node.call("GET", "/metrics").body.decode()
    return int(re.search(r"^gs_http_requests_under_way (\d+)$", metrics, re.MULTILINE)[1]) - 1


def reset(client):
    """Closes a socket with a TCP reset."""
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()
