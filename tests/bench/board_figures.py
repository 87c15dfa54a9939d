"""Large leaderboards: what it costs to write one score and to ask who leads, by the number of members.

usage: [chrt -r 1] board_figures.py GLOBALSTATE [--members N,N] [--scores to|by|max] [--seconds S]
                                    [--scheduling shared|realtime]

One node with SQLite. A board is filled by events of 1,000 scores. Then one client sends scores of random members for
so many seconds, with `Prefer: return=minimal`, and the processor time of the node is taken for each, all that goes on
behind the writes included (digests, kept states). Then it asks for the first ten, for who is around somebody, and for
ranks in the middle. A chat with `keep` 100, and a log without a limit, get as many appends as the board has members,
and are then measured in the same way. At last the board is emptied in both ways, while another client writes elsewhere.
The client shares the machine; where others do, too, chrt and --scheduling realtime keep them out
of the figures. Nothing is asserted.
"""
import argparse, os, random, time
from concurrent.futures import ThreadPoolExecutor

from support.cluster import REGIONS, Cluster

AN_EVENT = 1000
MINIMAL = {"Prefer": "return=minimal"}


def processor_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def fill(client, path, members, scores):
    assert client.call("PUT", "/schema/game", {"fields": {"/board": {"type": "leaderboard"}}}).status in (200, 201)
    assert client.call("PUT", path, {"board": []}).status in (200, 201)
    begun = time.monotonic()
    for first in range(0, members, AN_EVENT):
        ops = [{"op": "score", "path": "/board", "member": f"player-{number}", scores: random.randrange(1000000)}
               for number in range(first, min(members, first + AN_EVENT))]
        answer = client.call("PATCH", path, {"ops": ops}, MINIMAL)
        assert answer.status == 204, answer
    print(f"{members:9,d} members, filled in {time.monotonic() - begun:.1f} s")


def measure(title, node, seconds, call):
    """`call` sends one request."""
    before, begun, times = processor_seconds(node), time.monotonic(), []
    while time.monotonic() < begun + seconds:
        start = time.perf_counter()
        answer = call()
        times.append((time.perf_counter() - start) * 1000)
        assert answer.status in (200, 204), answer
    spent = (processor_seconds(node) - before) / len(times) * 1e6
    times.sort()
    print(f"  {title:24s} {len(times):6d} times   median {times[len(times) // 2]:7.3f} ms   "
          f"p99 {times[len(times) * 99 // 100]:7.3f} ms   longest {times[-1]:6.1f} ms   "
          f"{spent:6.0f} us of the node's processor time each")


def measure_log(node, client, appends, seconds, **keep):
    path = f"/state/room/keep-{keep.get('keep', 'all')}"

    def append(count=1):
        op = {"op": "append", "path": "/chat", "values": ["good game"] * count, **keep}
        return client.call("PATCH", path, {"ops": [op]}, MINIMAL)
    for _ in range(0, appends, AN_EVENT):
        assert append(AN_EVENT).status == 204
    measure(f"an append, keep {keep.get('keep', 'all')}", node, seconds, append)
    measure("its last twenty", node, seconds, lambda: client.call("GET", path + "/entries?path=/chat&last=20"))
    assert client.call("DELETE", path).status == 204


def empty(node, path, op, other):
    """Empties the board, while `other` is asked again and again."""
    begun, longest = time.monotonic(), 0.0
    with ThreadPoolExecutor(1) as pool:
        ops = [{**op, "path": "/board"}]
        answer = pool.submit(node.client(timeout=120).call, "PATCH", path, {"ops": ops}, MINIMAL)
        while not answer.done():
            start = time.monotonic()
            other()
            longest = max(longest, time.monotonic() - start)
    assert answer.result().status == 204, answer.result()
    print(f"  {op['op']} in {time.monotonic() - begun:.2f} s; another client waited {longest * 1000:.0f} ms at most")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--members", default="1000,1000000")
    parser.add_argument("--scores", choices=("to", "by", "max"), default="to")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--scheduling", choices=("shared", "realtime"), default="shared")
    arguments = parser.parse_args()
    for members in map(int, arguments.members.split(",")):
        with Cluster(os.path.abspath(arguments.program), regions=REGIONS[:1],
                     GS_SCHEDULING=arguments.scheduling) as cluster:
            node = cluster[REGIONS[0]]
            client = node.client(timeout=120)
            path = "/state/game/season"
            fill(client, path, members, arguments.scores)

            def one():
                return f"player-{random.randrange(members)}"

            def write(count=1):
                ops = [{"op": "score", "path": "/board", "member": one(), arguments.scores: random.randrange(1000000)}
                       for _ in range(count)]
                return client.call("PATCH", path, {"ops": ops}, MINIMAL)

            def write_and_hash():
                assert write().status == 204
                return client.call("GET", "/cluster/digest")

            def ask(query):
                return client.call("GET", f"{path}/entries?path=/board&{query}")
            measure("a score", node, arguments.seconds, write)
            measure("a score, then the digest", node, arguments.seconds / 2, write_and_hash)
            measure("two scores in an event", node, arguments.seconds / 2, lambda: write(2))
            measure("the first ten", node, arguments.seconds / 2, lambda: ask("top=10"))
            measure("ten around somebody", node, arguments.seconds / 2, lambda: ask(f"around={one()}&n=10"))
            measure("ten from any rank", node, arguments.seconds / 2,
                    lambda: ask(f"from={random.randrange(1, members)}&limit=10"))
            measure("the same, ascending", node, arguments.seconds / 2,
                    lambda: ask(f"from={random.randrange(1, members)}&limit=10&order=asc"))
            cursor = ask(f"from={members // 2}&limit=1").json["cursor"]
            measure("ten after a cursor", node, arguments.seconds / 2, lambda: ask(f"cursor={cursor}&limit=10"))
            measure_log(node, client, members, arguments.seconds / 2, keep=100)
            measure_log(node, client, members, arguments.seconds / 2)

            def other():
                return client.call("PUT", "/state/player/ada", {"at": time.time()})
            empty(node, path, {"op": "reset", "season": 2}, other)
            fill(client, path, members, arguments.scores)
            empty(node, path, {"op": "unset"}, other)
            client.close()


main()
