"""Plays a page of the docs as a reader would: its commands, in order, in one shell; and compares the answers.

usage: pages.py PROGRAM PAGE… [--show]

A block ```sh is pasted into the shell. The ```json or ```text block right after it is the answer that the reader is
promised, and … in it stands for anything (answers.py). Blocks without a language are
only looked at. A comment in the page says what runs when it begins: `<!-- played against: one node -->` is what
deploy/one.sh leaves, `three regions` what deploy/up.sh leaves, `nothing` an empty folder with the program. Against
`a node on PostgreSQL`, blocks of ```sql are asked there, in the schema global_state. `a PostgreSQL server` is like
`nothing`, with a server that the variables of libpq name. `the package` is an empty folder, with the commands of
the Debian package in PATH. A page with `<!-- played after: PAGE -->` continues in the shell of that page, which is
played first.

The page's own ports are used, in a network namespace: nothing outside is reached, whatever a page says. Where there is
no such thing, the test is skipped (77). --show prints what each command answered, for whoever writes a page."""
import contextlib
import os
import re
import selectors
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from answers import fits_json, fits_text
from support.cluster import Cluster, Node
from support.http_client import SECRET, token
from support.postgres import Postgres
from support.waits import WaitExpired

PORTS = {"local": 8087, "eu-west": 8087, "us-east": 8097, "ap-south": 8107}
ANSWER_SECONDS = 60
SETTLE_SECONDS = 20
ALONE = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"]  # what a page starts ends with it
NOBODY = 65534
BLOCK = re.compile(r"^```(\w*)[^\n]*\n(.*?)^```$", re.S | re.M)
LUA_WARNING = re.compile(r'warning: \S+\.(lua|json):\d|"warning": *"(line|library) ')
WRITES = re.compile(r"-X|--json|-d |--data|serve|keygen|token|erase|retire|decide|haproxy")


def enter_namespace():
    """This program again, alone on a loopback of its own; None of it where that is not allowed."""
    if os.environ.get("PAGES_INSIDE"):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    # PostgreSQL does not run as root, and a user namespace maps only one user.
    as_user = ["--user", f"--map-user={os.getuid() or NOBODY}", f"--map-group={os.getgid() or NOBODY}", "--keep-caps"]
    for kind in (ALONE, [*as_user, *ALONE]):
        if shutil.which("unshare") and shutil.which("ip") and \
                subprocess.run(["unshare", *kind, "true"], stderr=subprocess.DEVNULL).returncode == 0:
            os.environ["PAGES_INSIDE"] = "1"
            os.execvp("unshare", ["unshare", *kind, sys.executable, *sys.argv])
    print("skipped: no network namespace can be made here")
    sys.exit(77)


class PageNode(Node):
    """A node on the ports that pages name."""

    def __init__(self, cluster, region):
        super().__init__(cluster, region)
        self.http_port, self.gossip_port = PORTS[region], PORTS[region] + 2


def start(program, what, stack):
    """What runs when the page begins, until `stack` closes: (cluster or None, PostgreSQL or None)."""
    def cluster(*arguments, **settings):
        return stack.enter_context(Cluster(program, *arguments, node_type=PageNode, **settings))

    if what in ("nothing", "the package"):
        return None, None
    if what == "a PostgreSQL server":
        return None, stack.enter_context(Postgres())
    if what == "three regions":
        return cluster(GS_CLUSTER="demo"), None
    alone = {"GS_AUTH": "off", "GS_ADVERTISE_ADDR": "off", "JWT_SECRET": None}
    if what == "one node":
        return cluster(("local",), **alone), None
    assert what == "a node on PostgreSQL", f"played against: {what}?"
    server = stack.enter_context(Postgres())
    return cluster(("local",), **alone, DATABASE_URL=server.url(socket=True)), server


def furnish(home, program, cluster):
    """What the scripts in deploy/ leave in the folder of the repository."""
    os.makedirs(os.path.join(home, "build/node/cli"))
    os.symlink(os.path.abspath(program), os.path.join(home, "build/node/cli/globalstate"))
    os.symlink(os.path.abspath(os.path.join(__file__, "../../../deploy")), os.path.join(home, "deploy"))
    folder = os.path.join(home, "var/cluster")
    os.makedirs(folder)
    for name, text in (("token", token("operator")), ("jwt-secret", SECRET), ("denied", "")):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text + "\n")
    if cluster is not None:
        shutil.copy(cluster.trust_file, os.path.join(folder, "trust"))


def install(folder: str, program: str) -> str:
    """Links the commands of the Debian package into the folder, and returns it."""
    os.symlink(os.path.abspath(program), os.path.join(folder, "globalstate"))
    demo = os.path.abspath(os.path.join(__file__, "../../../deploy/demo.sh"))
    os.symlink(demo, os.path.join(folder, "globalstate-demo"))
    return folder


class Shell:
    """One bash for the whole page: variables stay from block to block."""

    def __init__(self, home, server=None):
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith(("GS_", "JWT_", "http", "HTTP", "ALL_PROXY", "PAGES_"))}
        if server is not None:
            environment.update(PGHOST="127.0.0.1", PGPORT=str(server.port), PGUSER="postgres", TMPDIR=home)
        self.process = subprocess.Popen(["bash", "--norc"], cwd=home, env=environment, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)
        self.selector = selectors.DefaultSelector()
        self.selector.register(self.process.stdout, selectors.EVENT_READ)

    def run(self, text):
        """(what it said, the last command's status)"""
        mark = f"--end-{time.monotonic_ns()}--"
        self.process.stdin.write(f"{text}\necho {mark} $?\n".encode())
        self.process.stdin.flush()
        said, end = b"", time.monotonic() + ANSWER_SECONDS
        while True:
            found = re.search(mark.encode() + rb" (\d+)\n$", said)
            if found:
                return said[:found.start()].decode("utf-8", "replace"), int(found[1])
            left = end - time.monotonic()
            if left <= 0 or not self.selector.select(left):
                raise WaitExpired(f"no end within {ANSWER_SECONDS} s:\n{text}\n{said.decode('utf-8', 'replace')}")
            more = os.read(self.process.stdout.fileno(), 65536)
            if not more:
                raise AssertionError(f"the shell has ended:\n{text}\n{said.decode('utf-8', 'replace')}")
            said += more

    def close(self):
        """With all that the page started."""
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


def steps(text):
    """(line, language, commands, the block of the promised answer or None)"""
    blocks = list(BLOCK.finditer(text))
    for block, following in zip(blocks, blocks[1:] + [None]):
        if block[1] in ("sh", "sql"):
            promised = following is not None and following[1] in ("json", "text") and \
                not text[block.end():following.start()].strip()
            yield text.count("\n", 0, block.start()) + 1, block[1], block[2], following if promised else None


def play(run, place, commands, promised, show):
    """A region hears of another's write a moment later: what only reads is asked again until then."""
    fits = {"json": fits_json, "text": fits_text}[promised[1]] if promised else lambda *_: True
    promise = promised[2] if promised else ""
    said, status = run(commands)
    end = time.monotonic() + (0 if WRITES.search(commands) else SETTLE_SECONDS)
    while not fits(promise, said) and time.monotonic() < end:
        time.sleep(0.1)
        said, status = run(commands)
    if show:
        print(f"\n{place}: status {status}\n{commands}→\n{said}")
    elif status != 0:
        raise AssertionError(f"{place}: ended with {status}\n{commands}{said}")
    elif LUA_WARNING.search(said) and "warning" not in promise:
        raise AssertionError(f"{place}: the page does not show this warning\n{said}")
    elif not fits(promise, said):
        raise AssertionError(f"{place}: the answer is {said!r}, but the page promises\n{promise}")


def ask(server, text):
    return "\n".join("\t".join(row) for row in server.query("SET search_path = global_state;" + text))


def series(page: str) -> list[tuple[str, str]]:
    """Returns the paths and texts of the pages that this one continues, in order, followed by its own."""
    with open(page, encoding="utf-8") as file:
        text = file.read()
    after = re.search(r"<!-- played after: (.*?) -->", text)
    earlier = series(os.path.join(os.path.dirname(page), after[1])) if after else []
    return [*earlier, (page, text)]


def play_page(program, page, show):
    pages = series(page)
    against = re.search(r"<!-- played against: (.*?) -->", pages[0][1])
    assert against, f"{page} does not say what it is played against"
    with contextlib.ExitStack() as stack:
        cluster, server = start(program, against[1], stack)
        home = stack.enter_context(tempfile.TemporaryDirectory())
        shell = Shell(home, server)
        stack.callback(shell.close)
        if against[1] == "the package":
            shell.run(f"PATH='{install(stack.enter_context(tempfile.TemporaryDirectory()), program)}':$PATH")
        else:
            furnish(home, program, cluster)
        runs = {"sh": shell.run, "sql": lambda text: (ask(server, text), 0)}
        found = [(path, *step) for path, text in pages for step in steps(text)]
        assert found and found[-1][0] == page, f"{page} has no commands"
        for path, line, language, commands, promised in found:
            if against[1] == "three regions":  # a reader takes longer than replication does
                cluster.wait_linked()
                cluster.wait_converged()
            play(runs[language], f"{path}:{line}", commands, promised, show)
    print(f"{page}: {len(found)} steps, all as shown")


def main():
    arguments = [argument for argument in sys.argv[1:] if argument != "--show"]
    if len(arguments) < 2:
        sys.exit(__doc__)
    enter_namespace()
    for page in arguments[1:]:
        play_page(arguments[0], page, "--show" in sys.argv)


if __name__ == "__main__":
    main()
