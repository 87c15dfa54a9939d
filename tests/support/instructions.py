"""Counts the instructions that a node executes for a request, with callgrind.

One client sends each request after the previous response, so every write has its own commit. A count covers the calls
of the listed functions, and not the threads' periodic work. It is the least of several rounds, because a timer can
expire within a call.

Callgrind counts `rep stosb` and `rep movsb` once for each byte, and glibc uses them above a size that depends on the
processor. The profiled node therefore runs without them, and without MALLOC_PERTURB_, which fills every block. Counts
still vary by a few percent with the layout of the heap, so a budget is a measured count plus MARGIN.
"""
import collections
import os
import re

from support.cluster import Cluster, Node
from support.waits import wait_for_progress

ROUNDS, REQUESTS = 5, 20
MARGIN = 0.2
TUNABLES = ":".join(f"glibc.cpu.x86_rep_{name}_threshold=0x7fffffff" for name in ("stosb", "movsb"))
# A request to this route makes callgrind write the counts since the previous one.
MARKER, MARKER_HANDLER = "/health/live", "gs_handle_get_health_live"

PARTS = {
    "front": {"on_ready", "deliver_all"},  # of node/front/http, with the service
    "loop": {"gs_node_on_wake", "on_appended"},  # with the core, without the signature
    "signature": {"gs_sign"},
    "store": {"gs_sqlite_append"},
}


def budget_of(measured):
    return round(measured * (1 + MARGIN))


def read_calls(path):
    """Returns the instructions of the calls in a profile, as {(caller, callee): count}."""
    calls, caller, callee, is_call = collections.Counter(), None, None, False
    with open(path, encoding="utf-8", errors="replace") as profile:
        for line in profile:
            if line.startswith("fn="):
                caller = line[3:].strip()
            elif line.startswith("cfn="):
                callee = line[4:].strip()
            elif is_call:
                calls[caller, callee] += int(line.split()[1])
            is_call = line.startswith("calls=")
    return calls


def count_parts(path):
    calls = read_calls(path)
    counts = {part: sum(count for (caller, callee), count in calls.items() if callee in names and caller not in names)
              for part, names in PARTS.items()}
    counts["loop"] = max(0, counts["loop"] - counts["signature"])
    return counts


def is_complete(path):
    if not os.path.exists(path):
        return False
    with open(path, "rb") as profile:
        return re.search(rb"^totals: \d+\n", profile.read(), re.MULTILINE) is not None


class ProfiledNode(Node):
    is_profiled = True

    def environment(self):
        return {**super().environment(), "MALLOC_PERTURB_": "0", "GLIBC_TUNABLES": TUNABLES}

    def command(self):
        if not self.is_profiled:
            return super().command()
        *guard, program, serve = super().command()
        return [*guard, "valgrind", "--tool=callgrind", "--vgdb=no", "--compress-strings=no",
                "--dump-before=" + MARKER_HANDLER, f"--callgrind-out-file={self.directory}/profile", program, serve]


class Profiler:
    """One node under callgrind, and a client of it. The ExitStack `stack` ends both.

    `populate` receives the node in an earlier run without callgrind, which is much faster."""

    def __init__(self, stack, program, populate=None, **settings):
        cluster = stack.enter_context(
            Cluster(program, regions=("eu-west",), start=False, node_type=ProfiledNode, **settings))
        node = self.node = cluster["eu-west"]
        self.profiles, self.marks = os.path.join(node.directory, "profile"), 0
        if populate:
            node.is_profiled = False
            node.start()
            populate(node)
            node.stop()
            # The node would otherwise warm its cache in the background, while requests are being counted.
            os.remove(os.path.join(node.directory, "data", "notes", "warm.note"))
            node.is_profiled = True
        node.start(wait=False)
        node.wait_ready(seconds=300)
        self.client = node.client(timeout=120)
        stack.callback(self.client.close)

    def call(self, *request):
        response = self.client.call(*request)
        assert response.status == 200, response

    def mark(self):
        """Returns the path of the profile since the previous mark."""
        self.call("GET", MARKER)
        self.marks += 1
        path = f"{self.profiles}.{self.marks}"
        wait_for_progress("callgrind's profile", lambda: is_complete(path), 120)
        return path

    def measure(self, *request):
        """Returns the instructions of one request in each of the PARTS."""
        rounds = []
        for _ in range(ROUNDS):
            self.mark()
            for _ in range(REQUESTS):
                self.call(*request)
            rounds.append(count_parts(self.mark()))
        return {part: min(counts[part] for counts in rounds) // REQUESTS for part in PARTS}
