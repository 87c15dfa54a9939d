"""The procedures of commands. After a fault, the same command must complete the work without anybody's help."""
import os

import ledger
from law import ERASED, check_law
from support.shard_cluster import shard_of

SPLIT = "halves"


def empty_the_region(regions):
    regions.victim.kill()
    regions.victim.delete_data()
    if regions.server:
        regions.server.query(f"DROP DATABASE {regions.database} WITH (FORCE)")
        regions.server.create(regions.database)


def backup(regions):
    """A folder that has the backup's name is a complete backup, even if the command has failed."""
    node, folder = regions.victim, os.path.join(regions.victim.disk, "second")
    node.is_exposed = False
    regions.ledger.write(node.launch().wait_serving(), 2)
    regions.plan.arm()
    done = node.run("backup", folder, is_exposed=True)
    regions.plan.disarm()
    assert done.returncode != 0 or os.path.exists(folder), "the command succeeded, but the backup does not exist"
    if not os.path.exists(folder):
        node.must_run("backup", folder)
    node.must_run("backup", "--check", folder)
    empty_the_region(regions)
    node.must_run("restore", folder)
    node.launch().wait_serving()
    check_law(regions)


def restore(regions, *options):
    """After a failed restore, the node refuses to start, or is empty, or has the whole backup."""
    node, words = regions.victim, ("restore", regions.facts["backup"], *options)
    node.is_exposed = False
    empty_the_region(regions)
    regions.plan.arm()
    done = node.run(*words, is_exposed=True)
    regions.plan.disarm()
    if done.returncode != 0:
        put_back = regions.save()
        if node.serves_or_refuses() and not node.listing(ledger.TYPE):
            put_back()  # The node has created a store, which no restore may replace.
        if node.process is None:
            node.must_run(*words)
    if node.process is None:
        node.launch().wait_serving()

    def check_more():
        assert "hero" in str(node.insist("GET", "/audit?target=/schema/hero")), "the audit log is missing"
    check_law(regions, check_more)


def restore_at(regions):
    regions.ledger.batches = {key: regions.ledger.batches[key] for key in regions.facts["keys_at"]}
    restore(regions, "--at", regions.facts["at"])
    timeline = regions.victim.must_run("backup", os.path.join(regions.victim.disk, "second"), "--json").stdout
    assert '"timeline":""' not in timeline and '"timeline":"' in timeline, f"the timeline is missing: {timeline}"


def compact(regions):
    """After a failed conversion, the node refuses to start or has all data. The views then have the same rows."""
    node = regions.victim
    node.is_exposed = False
    node.launch().wait_serving().stop()  # This completes the event tables and the audit log.
    last_entry = regions.server.query("SELECT max(number) FROM global_state.audit_log", regions.database)[0][0]

    def audit_entries():
        return regions.server.query(f"SELECT * FROM global_state.audit_log WHERE number <= {last_entry} AND "
                                    "minute IS NULL ORDER BY number", regions.database)
    before = audit_entries()
    regions.plan.arm()
    done = node.run("compact", "--yes", is_exposed=True)
    regions.plan.disarm()
    if done.returncode != 0:
        check_refused_or_complete(regions, "after a failed conversion")
        node.must_run("compact", "--yes")
    assert regions.server.query("SELECT global_state.layout()", regions.database) == [["compact"]]
    assert before and audit_entries() == before, "the conversion has changed the audit log"
    node.launch().wait_serving()
    check_law(regions)


def run_split_step(regions, *words):
    """Returns whether the step has succeeded. The plan stays armed for the next step only if it was not reached."""
    done = regions.victim.run("split", *words, "--split", SPLIT, is_exposed=True)
    if regions.plan.is_reached:
        regions.plan.disarm()
    return done.returncode == 0


def check_refused_or_complete(regions, when):
    """Returns whether the node has served."""
    node = regions.victim
    if not node.serves_or_refuses():
        return False
    difference = regions.ledger.difference(node)
    assert not difference, f"{when}, {difference}"
    node.kill()
    return True


def move_store_to_new_directory(node):
    """A successor needs no file but the store."""
    sealed = node.data + "-sealed"
    if os.path.exists(node.data):
        os.rename(node.data, sealed)
    os.mkdir(node.data)
    if node.store.startswith("sqlite:"):
        os.rename(sealed + "/globalstate.db", node.data + "/globalstate.db")


def split(regions):
    """Seals the store, makes it the successor that has the erased hero, and starts that."""
    node, half = regions.victim, shard_of(ERASED, 2)
    seal, become = ("--seal", "2"), ("--become", f"{half}/2")
    regions.plan.arm()
    if not run_split_step(regions, *seal):
        check_refused_or_complete(regions, "after a failed seal")
        node.must_run("split", *seal, "--split", SPLIT)
    move_store_to_new_directory(node)
    regions.ledger.keep_half(half)
    node.extra["GS_SHARD"] = f"{half}/2"
    if not run_split_step(regions, *become) and not check_refused_or_complete(regions, "after a failed --become"):
        node.must_run("split", *become, "--split", SPLIT)
    regions.ledger.write(node.launch().wait_serving())
    regions.linger(1)
    check_law(regions)
