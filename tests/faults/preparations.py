"""The states from which the procedures begin. A preparation runs once, without faults, for all points."""
import contextlib
import datetime
import os
import shutil
import sqlite3
import tarfile
import time
from pathlib import Path

import ledger
from law import ERASED
from supervised import PATIENCE
from support.builders import increment, patch
from support.marks import mark, named
from support.players import player_id
from support.releases import BY_VERSION
from support.standbys import add_process
from support.timed_node import FAKETIME_SETTINGS
from support.waits import wait_for_progress
from watchers import SUBSCRIPTION, SUBSCRIPTION_SETTINGS

BATCH_SIZE = 100
BATCHES_FOR_OLD_KEYS = 30  # Their keys exceed GS_REQUESTS_IN_MEMORY so far that the oldest are only in files.
REPORTER = player_id("ada")
REPORT = "function run(ctx) ctx.change('report', 'r', {{op = 'increment', path = '/n', by = 1}}) end"
LOST_WRITES = 3


def use_database(regions):
    if regions.server:
        regions.victim.extra["DATABASE_URL"] = regions.url


def restart(node):
    """A node writes a checkpoint soon after it has replayed its log. A compact log gets its segments at once."""
    node.kill()
    if node.environment().get("GS_SQL_LAYOUT") == "compact" and "DATABASE_URL" in node.extra:
        node.must_run("compact", "--yes")
    node.launch().wait_serving()


def begin_game(node):
    node.insist("PUT", "/schema/" + ledger.TYPE, ledger.SCHEMA)
    node.insist("PUT", "/schema/hero", {"personal": True})
    node.insist("POST", "/events", named(ERASED))
    node.insist_on_command("erase", "hero/" + ERASED)


def play(regions, node):
    """Leaves a checkpoint, a log after it, old idempotency keys, and personal data of hero/ada and of REPORTER."""
    begin_game(node.launch().wait_serving())
    node.insist("PUT", "/actions/report", {"source": REPORT})
    for number in range(2):
        node.insist("POST", "/events", named("ada", number))
        node.insist("POST", "/actions/report?player=" + REPORTER, {"mail": mark("ada")})
        regions.ledger.write(node, BATCHES_FOR_OLD_KEYS // 2, BATCH_SIZE)
    restart(node)
    regions.ledger.write(node, 4, BATCH_SIZE)


def truncate_log(regions, node):
    def is_truncated():
        regions.ledger.write(node)
        return node.ask("GET", f"/state/{ledger.TYPE}/{ledger.BUSIEST}?atVersion=1").status == 410
    node.extra["GS_RETENTION"] = ledger.TYPE + "=1s"
    restart(node)
    wait_for_progress("retention removes events", is_truncated, PATIENCE, 1)


def played(regions):
    use_database(regions)
    play(regions, regions.victim)


def truncated(regions):
    played(regions)
    truncate_log(regions, regions.victim)


def watched(regions):
    """A small game with live streams and a worker's subscription. It has no erasure, which would make the node empty
    its caches at each recovery."""
    node = regions.victim
    use_database(regions)
    node.extra["STREAM_ADDR"] = None
    node.launch().wait_serving().insist("PUT", "/schema/" + ledger.TYPE, ledger.SCHEMA)
    node.insist("PUT", SUBSCRIPTION, SUBSCRIPTION_SETTINGS)
    regions.ledger.write(node, 2)


def write_until_changed(regions, what, observe):
    before = observe()

    def has_changed():
        regions.ledger.write(regions.victim, 3, BATCH_SIZE)
        return observe() != before
    wait_for_progress(what, has_changed, PATIENCE, 0)


def fill_key_file(regions):
    """Writes until the victim has moved idempotency keys to a new file, and has dropped them from its checkpoint."""
    write_until_changed(regions, "a new file of keys", lambda: set(Path(regions.victim.data).glob("notes.requests/*")))
    write_until_changed(regions, "a checkpoint", lambda: regions.server.query(
        "SELECT position FROM global_state.checkpoints", regions.database))


def with_standby(regions):
    """The victim is a second process of the region, and has never run."""
    use_database(regions)
    regions.victim.extra.update(GS_STANDBY="on", GS_LEASE="2000")
    first = regions.facts["first"] = add_process(regions.victim, "first")
    os.mkdir(first.disk)
    play(regions, first)


def back_up(regions, node):
    """The backup has two batches after the time `facts["at"]`."""
    play(regions, node)
    node.insist("PUT", "/schema/hero", {"personal": True})  # A restore must have its audit entry.
    time.sleep(0.05)
    regions.facts["at"] = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")[:-6] + "Z"
    regions.facts["keys_at"] = list(regions.ledger.batches)
    time.sleep(0.05)
    regions.ledger.write(node, 2)
    node.stop()  # This stores the audit log.
    regions.facts["backup"] = os.path.join(node.disk, "first")
    node.must_run("backup", regions.facts["backup"])


def backed_up(regions):
    use_database(regions)
    back_up(regions, regions.victim)


def backed_up_on_sqlite(regions):
    back_up(regions, regions.victim)
    use_database(regions)


def before_join(regions):
    """The first region has truncated its log, which it does only while it trusts no other region."""
    first, victim = regions
    use_database(regions)
    regions.write(regions.trust_file, first.trust_line + "\n")
    first.seeds = []
    play(regions, first)
    truncate_log(regions, first)
    regions.write(regions.trust_file, f"{first.trust_line}\n{victim.trust_line}\n")
    victim.extra.update(GS_START_WAIT="600000", GS_CATCH_UP_TIMEOUT="600000")  # A slow peer must not seem absent.


def wait_replicated(regions):
    def agree():
        statuses = [node.insist("GET", "/cluster") for node in regions if node.process is not None]
        return all(status["membersAgreed"] and status["vector"] == statuses[0]["vector"] for status in statuses)
    wait_for_progress("equal vectors", agree, PATIENCE, 0.2)


def suspended(regions, before_isolation=lambda: None, before_kill=lambda: None):
    """The victim has unreplicated writes that merge, and LOST_WRITES writes to an aggregate whose home it was."""
    heir, other, victim = regions
    use_database(regions)
    for node in regions:
        node.launch()
    wait_replicated(regions)
    begin_game(heir)
    heir.insist("PUT", "/schema/account", {"writes": "home"})
    wait_for_progress("homes", lambda: victim.ask("GET", "/state/account/a/home").json.get("agreed"), PATIENCE)
    victim.insist("PATCH", "/state/account/a", patch(increment("/n")), {"Idempotency-Key": "replicated"})
    for node in regions:
        regions.ledger.write(node, 2, BATCH_SIZE)
    before_isolation()
    wait_replicated(regions)
    heir.kill()
    other.kill()
    for number in range(LOST_WRITES):
        regions.ledger.write(victim, 1, 20)
        victim.insist("PATCH", "/state/account/a", patch(increment("/n")), {"Idempotency-Key": f"lost{number}"})
    before_kill()
    victim.kill()
    heir.launch()
    other.launch()
    heir.insist_on_command("suspend", victim.region, "--stopped")
    regions.ledger.write(heir, 2, 20)
    wait_replicated(regions)


def suspended_without_rewind_point(regions):
    """The victim's log is also truncated, and its checkpoint has the unreplicated writes, so it needs a snapshot."""
    victim = regions.victim

    def checkpoint_lost_writes():
        restart(victim)
        wait_for_progress("the checkpoint", lambda: query(
            regions, "SELECT 1 FROM checkpoints WHERE low >= (SELECT max(position) FROM delta_log)"), PATIENCE)
    suspended(regions, lambda: truncate_log(regions, victim), checkpoint_lost_writes)
    assert query(regions, "DELETE FROM kept_entries WHERE journal = 2 RETURNING 1"), "the store has no rewind point"
    victim.extra["GS_BOOTSTRAP_EVENTS"] = "1"  # It would otherwise copy the short log of a peer.


def query(regions, text):
    if regions.server:
        return regions.server.query("SET search_path = global_state; " + text, regions.database)
    with contextlib.closing(sqlite3.connect(regions.victim.data + "/globalstate.db")) as database, database:
        return database.execute(text).fetchall()


def take_notes_from_store(regions):
    """Deletes the rows of the table `notes`, and returns their bytes by name."""
    if regions.server:
        rows = regions.server.query("DELETE FROM global_state.notes RETURNING name, encode(bytes, 'hex')",
                                    regions.database)
        return {name: bytes.fromhex(digits) for name, digits in rows}
    with contextlib.closing(sqlite3.connect(regions.victim.data + "/globalstate.db")) as database, database:
        return dict(database.execute("DELETE FROM notes RETURNING name, bytes").fetchall())


def merging_with_note_files(regions):
    """The victim's merge waits for the heir. Its notes are files without checksums, as release 0.6 leaves them."""
    suspended(regions)
    heir, _, victim = regions
    heir.kill()
    victim.launch()
    wait_for_progress("the merge waits", lambda: victim.insist("GET", "/forks")["imports"]["waiting"], PATIENCE, 0.2)
    victim.stop()
    notes = take_notes_from_store(regions)
    assert any(name.startswith("import-") for name in notes), list(notes)
    del notes["migrated"]
    for name, content in notes.items():
        Path(victim.data, "notes", name + ".note").write_bytes(content)


def released(regions):
    """The victim has the files that release 0.6 wrote. It is eu-west on SQLite, or else us-east."""
    victim, folder = regions.victim, Path(regions.directory, "released")
    with tarfile.open(BY_VERSION["0.6.0"].folder / "cluster.tar.gz") as archive:
        archive.extractall(folder)
    source = folder / ("us-east" if regions.server else "eu-west")
    shutil.copytree(source / "data", victim.data)
    shutil.copy(source / "key", victim.key_file)
    shutil.copy(folder / "trust", regions.trust_file)
    if regions.server:
        regions.server.load(source / "dump.sql", regions.database)
    use_database(regions)
    regions.facts["expected"] = folder / "expected.json"
    victim.extra.update(FAKETIME_SETTINGS, GS_REGION=source.name)
