"""Splits a Cluster with `globalstate split`, on SQLite or PostgreSQL.

    with Cluster(program) as cluster:
        even, odd = split(cluster, 2)            # running Clusters for the shards 0/2 and 1/2
        second, fourth = split(odd, 4)           # 1/4 and 3/4

Successors have their predecessor's keys and witness directory, and new ports, data directories and stores. They are
closed together with the predecessor, which stays sealed. `stop`, `seal`, `copy` and `become` are the single steps.
"""
import copy as objects
import contextlib, os, re, shutil, sqlite3, subprocess, tempfile, urllib.parse, uuid
from pathlib import Path

from support import postgres
from support.cluster import SANITIZER_MARKS
from support.ports import free_port


def run(node, *arguments, **settings):
    """Runs `globalstate split` with the node's settings. A value of None leaves a setting out."""
    environment = {name: value for name, value in {**node.environment(), **settings}.items() if value is not None}
    done = node.cluster.run("split", *arguments, timeout=300, **environment)
    assert not any(mark in done.stderr for mark in SANITIZER_MARKS), done.stderr
    return done


def step(node, *arguments, **settings):
    """Like `run`, but asserts success and returns the output."""
    done = run(node, *arguments, **settings)
    assert done.returncode == 0, f"{node.region}: split {arguments}: {done.returncode}: {done.stderr}"
    return done.stdout


def regions(cluster):
    """One node of each region, without the processes that standbys.add_process has added."""
    return [node for name, node in cluster.nodes.items() if name == node.region]


def stop(cluster):
    for node in reversed(list(cluster)):  # added standbys come first
        if node.process is not None:
            node.stop()


def seal(cluster, count, name=None):
    """Seals every region, and returns the name of the split."""
    for node in regions(cluster):
        name = step(node, "--seal", str(count), *(["--split", name] if name else [])).split()[-1]
    return name


def _copy_database(url):
    source, target = urllib.parse.urlsplit(url).path[1:], "copy_" + uuid.uuid4().hex[:12]

    def url_of(database):
        return re.sub(r"(://[^/]*/)[^?]*", r"\g<1>" + database, url, count=1)
    subprocess.run([os.path.join(postgres.binaries(), "psql"), "-Xq", "-d", url_of("template1"), "-c",
                    f'CREATE DATABASE {target} TEMPLATE "{source}"'], check=True, stdin=subprocess.DEVNULL, env={})
    return url_of(target)


def _copy_node(node, successor, copied_url):
    settings, other = node.environment(), objects.copy(node)
    other.cluster, other.process, other.starts = successor, None, 0
    other.directory = os.path.join(successor.directory, node.region)
    other.log_path = os.path.join(other.directory, "node.log")
    other.http_port, other.gossip_port = free_port(), free_port()
    other.extra = _inherited(node.extra)
    os.makedirs(os.path.join(other.directory, "data"))
    url = settings.get("DATABASE_URL", f"sqlite:{settings['GS_DATA_DIR']}/globalstate.db")
    if url.startswith("sqlite:"):
        shutil.copy(url[len("sqlite:"):], os.path.join(other.directory, "data", "globalstate.db"))
    else:
        other.extra["DATABASE_URL"] = copied_url or _copy_database(url)
    return other


def _inherited(settings):
    return {name: value for name, value in settings.items()
            if name not in ("DATABASE_URL", "GS_DATA_DIR", "GS_SHARD", "GS_SPLIT")}


def copy(cluster, shard, network=None, url=None):
    """A stopped Cluster with a copy of each region's store and no other files, configured as `shard` = (J, M).
    For one region on PostgreSQL, `url` can name a copy that the caller has made."""
    successor = objects.copy(cluster)
    successor.directory = tempfile.mkdtemp(prefix="shard-%d-of-%d-" % shard, dir=cluster.directory)
    successor.shard, successor.network, successor.is_new = shard, network, False
    successor.successors, successor.owns_witness = (), False
    successor.extra = {**_inherited(cluster.extra), "GS_SHARD": "%d/%d" % shard}
    successor.nodes = {node.region: _copy_node(node, successor, url) for node in regions(cluster)}
    for node in successor:
        node.seeds = [successor.address(node, peer) for peer in successor if peer is not node]
    cluster.successors += (successor,)
    return successor


def become(successor, name):
    """Runs --become in every region. `successor.setting` is then the value of GS_SPLIT for an empty region."""
    for node in regions(successor):
        output = step(node, "--become", "%d/%d" % successor.shard, "--split", name)
        successor.split_name, successor.setting = name, re.search(r"GS_SPLIT=(\S+)", output)[1]


def split(cluster, count, name=None, start=True):
    """Performs all steps, and returns the cluster's successors among `count` shards in ascending order."""
    index, before = map(int, regions(cluster)[0].environment().get("GS_SHARD", "0/1").split("/"))
    stop(cluster)
    name = seal(cluster, count, name)
    successors = [copy(cluster, (number, count)) for number in range(index, count, before)]
    for successor in successors:
        become(successor, name)
        if start:
            successor.start()
    return successors


def query(node, server, sql):
    """Runs one statement on the store of a stopped node, which is in `server` if it has a DATABASE_URL."""
    settings = node.environment()
    if "DATABASE_URL" in settings:
        return server.query("SET search_path = global_state; " + sql, settings["DATABASE_URL"].rpartition("/")[2])
    with contextlib.closing(sqlite3.connect(settings["GS_DATA_DIR"] + "/globalstate.db")) as database, database:
        return [list(map(str, row)) for row in database.execute(sql)]


def leave_as_released(node, server, stage, files):
    """Brings an unsharded store of release 0.5 or 0.6 to a stage of the split "first", as that release does.

    `files` are sealed. From stage 2 on, the store is shard 0/2. A store in `server` loses its data directory."""
    folder, is_embedded = Path(node.environment()["GS_DATA_DIR"]), "DATABASE_URL" not in node.environment()
    identity = os.urandom(16) + (folder / "notes/self.note").read_bytes()[:12]
    for part, (path, content) in enumerate({"": identity, **files}.items()):
        literal = f"x'{content.hex()}'" if is_embedded else f"'\\x{content.hex()}'"
        query(node, server, f"INSERT INTO split_files VALUES ({part}, '{path}', {literal})")
    lineage = "'', 0" if stage == 1 else "'first', max(position)"
    query(node, server, f"INSERT INTO split SELECT 1, {stage}, 'first', 2, max(position), {lineage}, 0, 0, 0, 0, '' "
                        "FROM delta_log")
    if stage > 1:
        query(node, server, "UPDATE shard SET shard_count = 2")
        shutil.rmtree(folder / "notes")
    (folder / "split.note").write_bytes(identity + bytes(16) + (b"\0\0\0" if stage == 1 else b"\0\2\1"))
    if stage == 3:
        for path, content in files.items():
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_bytes(content)
    if not is_embedded:
        shutil.rmtree(folder)
