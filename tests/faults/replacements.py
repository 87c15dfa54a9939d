"""The procedures that replace a node's database or machine, while an audience follows the region."""
import concurrent.futures
import contextlib
import signal
import tempfile
import threading

from audience import Audience, history
from law import check_law
from ledger import BUSIEST, OWNERS, TYPE, Ledger
from preparations import begin_game, fill_key_file
from snapshot import Snapshot
from supervised import POLL_SECONDS

ADA, BO, CY = OWNERS[1][-3:]  # Each round changes these coffers once, so that a lost version is soon used again.


def origin_of(node):
    return node.insist("GET", "/cluster")["origin"]


def check_continues(node, origin, when):
    assert origin_of(node) == origin, f"{when}, the node has begun a new incarnation, although its store is complete"


def stop(node):
    """A clean stop, unless the fault comes first."""
    node.wait_serving().send_signal(signal.SIGTERM)
    node.collect()


def end(audience, is_killed):
    if is_killed:
        audience.node.kill()
    else:
        audience.disconnect()  # The node would wait a second for the listeners' close frames.
        stop(audience.node)


def finish(regions, audience):
    """The further start of the law's checks must continue the incarnation."""
    regions.plan.disarm()
    regions.ledger.write(regions.victim)
    begin_game(regions.victim)
    origin = origin_of(regions.victim)

    def check_more():
        check_continues(regions.victim, origin, "after a start")
        audience.check()
    check_law(regions, check_more)


def start_with_snapshot(regions):
    """Returns a snapshot of the server, and the keys of the batches that it has. The node is stopped meanwhile."""
    node = regions.victim
    regions.ledger.write(node.launch().wait_serving())
    origin = origin_of(node)
    stop(node)
    snapshot = Snapshot(regions.server)
    check_continues(node.launch().wait_serving(), origin, "after a restart of the database")
    return snapshot, set(regions.ledger.batches)


def write_in_view(regions, audience):
    for owners in ([ADA], [BO], [BUSIEST] * 20):
        regions.ledger.buy(regions.victim, *owners)
    audience.check()


def write_doomed(regions, audience):
    """If a power loss took the disk's record of these writes too, nothing could show their loss (anomalies.md)."""
    write_in_view(regions, audience)
    regions.plan.write_back()


def go_on(regions, audience, lost):
    """After a loss, the client makes a new purchase, and retries a lost one."""
    audience.add_listener()
    audience.check()
    regions.ledger.buy(regions.victim, ADA)
    audience.retry(*next((key, owners) for key, owners in lost.items() if owners == [BO]))
    audience.check()
    regions.plan.disarm()


def restored_database(regions):
    """The provider restores one snapshot twice: after a clean stop, and after a kill. The second time, the region loses
    a whole incarnation, with a checkpoint and a file of idempotency keys."""
    node, (snapshot, kept) = regions.victim, start_with_snapshot(regions)
    with Audience(regions) as audience:
        for is_killed in (False, True):
            if is_killed:
                fill_key_file(regions)
            write_doomed(regions, audience)
            regions.plan.arm()
            end(audience, is_killed)
            regions.server.stop()
            snapshot.start(is_replica=False)
            node.launch().wait_serving()
            go_on(regions, audience, audience.lose(regions.ledger.batches.keys() - kept))
        finish(regions, audience)


@contextlib.contextmanager
def buying(regions):
    """Sends purchases from a thread, each only once. Yields an event, and a set that collects the keys that were sent
    after that event and acknowledged."""
    has_crashed, is_over, promised = threading.Event(), threading.Event(), set()

    def buy():
        while not is_over.wait(POLL_SECONDS / 5):
            is_final, key = has_crashed.is_set(), regions.ledger.add(CY)
            response = regions.victim.probe(*regions.ledger.request(key))
            if is_final and response and response.status in (200, 201):
                promised.add(key)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        buyer = pool.submit(buy)
        try:
            yield has_crashed, promised
        finally:
            is_over.set()
        buyer.result()


def fail_over_idle(regions, audience, snapshot, kept):
    """The node must notice the loss without a write. Returns the lost batches."""
    regions.server.stop()
    snapshot.start(is_replica=True)
    lost = audience.lose(regions.ledger.batches.keys() - kept)
    audience.wait_until_none(lambda: regions.ledger.difference(regions.victim))
    return lost


def fail_over_under_writes(regions, audience, snapshot, kept):
    """A purchase may be lost unless it was sent after the crash and acknowledged. Returns the lost batches."""
    ledger, node, count = regions.ledger, regions.victim, regions.ledger.count
    with buying(regions) as (has_crashed, promised):
        audience.wait_until_none(lambda: ledger.count < count + 3 and "the purchases do not begin")
        regions.server.stop()
        has_crashed.set()
        snapshot.start(is_replica=True)
        audience.wait_until_none(lambda: len(promised) < 2 and "no purchase succeeds after the failover")
    uncertain = {ledger.key_of(number) for number in range(count, ledger.count)} - promised
    promised.add(ledger.buy(node, CY))  # Every earlier purchase is now decided.
    applied = uncertain & node.listing(TYPE)[CY]["marks"].keys()
    lost = audience.lose(ledger.batches.keys() - kept - promised - applied)
    for key in sorted(uncertain - applied)[::10]:
        audience.retry(key, lost[key])
    return lost


def failover(regions):
    """The database fails over twice to a replica that lacks the latest writes, while the node runs."""
    snapshot, kept = start_with_snapshot(regions)
    with Audience(regions) as audience:
        for fail_over in (fail_over_idle, fail_over_under_writes):
            write_doomed(regions, audience)
            regions.plan.arm()
            go_on(regions, audience, fail_over(regions, audience, snapshot, kept))
        finish(regions, audience)


def serve_other_database(regions, audience):
    """The same purchases count there too, and their keys also move to a file."""
    node, first = regions.victim, regions.ledger
    regions.ledger = Ledger()
    begin_game(node)
    for key, owners in first.batches.items():
        regions.ledger.batches[key] = owners
        regions.ledger.send(node, key)
    regions.ledger.count = first.count
    assert not (difference := regions.ledger.difference(node)), f"with the other database, {difference}"
    audience.ids.add(history(node))
    regions.ledger = first
    stop(node)


def foreign_directory(regions):
    """The directory is started with another database, which the node may reject, and then with its own again."""
    node, other = regions.victim.launch().wait_serving(), regions.database + "_other"
    regions.server.query(f"DROP DATABASE IF EXISTS {other} WITH (FORCE)")
    regions.server.create(other)
    with Audience(regions) as audience:
        fill_key_file(regions)
        audience.check()
        origin = origin_of(node)
        end(audience, is_killed=False)
        regions.plan.arm()
        node.extra["DATABASE_URL"] = regions.url.replace(regions.database, other)
        if node.serves_or_refuses():
            serve_other_database(regions, audience)
        node.extra["DATABASE_URL"], logged = regions.url, len(node.log())
        node.launch().wait_serving()
        audience.add_listener()
        for key in regions.ledger.batches:
            regions.ledger.send(node, key)
        audience.check()
        assert "store_went_back" not in node.log()[logged:], "the node reports a loss in its intact database"
        if not regions.plan.may_have_failed("data/last-write"):  # Only that file proves that the other was no copy.
            check_continues(node, origin, "back on its database")
        finish(regions, audience)


def new_machine(regions):
    """The node continues with an empty directory and no witness file, after a kill and after a clean stop."""
    node = regions.victim.launch().wait_serving()
    with Audience(regions) as audience:
        fill_key_file(regions)
        origin = origin_of(node)
        for is_killed in (True, False):
            write_in_view(regions, audience)
            regions.plan.arm()
            end(audience, is_killed)
            node.delete_data()
            node.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=regions.witness)
            node.launch().wait_serving()
            audience.add_listener()
            regions.ledger.write(node)
            check_continues(node, origin, "on a new machine")
            audience.check()
            regions.plan.disarm()
        finish(regions, audience)
