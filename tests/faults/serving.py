"""The procedures of a running node. Each arms the plan for the steps under test, and ends with the law's checks."""
import json
import shutil
import time
from pathlib import Path

import ledger
from law import check_erased, check_law, places_of
from preparations import BATCH_SIZE, BATCHES_FOR_OLD_KEYS, LOST_WRITES, REPORTER, begin_game
from supervised import PATIENCE
from support.backends import action, write_folder
from support.segments import has_only_newest_rows, make_segments_due
from support.waits import wait_for, wait_for_progress

BACKGROUND_SECONDS = 2
PEER_ABSENT = {"peer_lost", "home_unreachable", "disk_unconfirmed"}


def writes(regions):
    """The writes cause a checkpoint, the removal of old events, and a new file of idempotency keys."""
    regions.victim.launch().wait_serving()
    regions.plan.arm()
    regions.ledger.write(regions.victim, BATCHES_FOR_OLD_KEYS // 2, BATCH_SIZE)
    regions.linger(BACKGROUND_SECONDS)
    check_law(regions)


def start(regions):
    regions.plan.arm()
    regions.victim.launch().wait_serving().listing(ledger.TYPE)
    regions.linger(BACKGROUND_SECONDS / 2)
    check_law(regions)


def erasure(regions):
    node = regions.victim.launch().wait_serving()
    assert places_of(regions, "ada"), "there is nothing to erase"
    regions.plan.arm()
    node.insist_on_command("erase", "hero/ada")
    node.insist_on_command("erase", "--actor", "player:" + REPORTER)

    def is_complete():
        regions.ledger.write(node)
        return node.insist("GET", "/state/hero/ada/erase")["status"] == "completed"
    wait_for_progress("the erasure completes", is_complete, PATIENCE, 0.5)

    def check_more():
        check_erased(regions, "ada")
        wait_for(lambda: f"the erased values leave {places_of(regions, 'ada')}",
                 lambda: regions.supervise() or not places_of(regions, "ada"), PATIENCE, 1)
    check_law(regions, check_more)


def segments(regions):
    """The node moves its log into segments, while it writes and while retention changes older segments."""
    node = regions.victim.launch().wait_serving()
    regions.plan.arm()
    make_segments_due(regions.server, regions.database)
    for _ in range(2):
        regions.ledger.write(node, 4, BATCH_SIZE)
        wait_for_progress("the log is in segments",
                          lambda: regions.supervise() or has_only_newest_rows(regions.server, regions.database),
                          PATIENCE, 0.3)
    check_law(regions)


def schema(regions):
    """A revision with an index, an action and a table comes into force as a whole."""
    node, folder = regions.victim.launch().wait_serving(), Path(regions.directory, "backend")
    write_folder(folder, {
        ledger.TYPE + ".json": {"fields": {**ledger.SCHEMA["fields"], "/marks/k1": {"type": "counter", "index": True}}},
        "actions/price.lua": action('return {price = ctx.data("items").i7.price}'),
        "data/items.csv": "id,price\n" + "".join(f"i{number},{number}\n" for number in range(500))})
    regions.plan.arm()
    node.run_client("schema", "apply", str(folder))
    regions.ledger.write(node)
    has_index = "/marks/k1" in str(node.insist("GET", "/schema/" + ledger.TYPE))
    assert has_index == ("price" in str(node.insist("GET", "/actions"))), "half of the revision is in force"
    node.insist_on_command("schema", "apply", str(folder))
    regions.linger(BACKGROUND_SECONDS / 2)

    def check_more():
        assert node.insist("POST", "/actions/price", {})["result"] == {"price": 7}
        assert node.listing(ledger.TYPE, "&where=/marks/k1:gte:1").keys() == set(regions.ledger.batches["k1"])
    check_law(regions, check_more)


def join(regions):
    """An empty region loads a snapshot. The first state that it serves must be complete."""
    first, victim = regions
    first.launch().wait_serving()
    regions.plan.arm()
    response = victim.launch().ask("GET", f"/state/{ledger.TYPE}/{ledger.BUSIEST}")
    assert response.status == 200 and response.json["state"] == regions.ledger.state_of(ledger.BUSIEST), response
    victim.wait_serving()
    regions.linger(BACKGROUND_SECONDS / 2)
    check_law(regions)


def come_back(regions):
    """A suspended region merges its unreplicated writes, and lists those that cannot be merged."""
    *others, victim = regions
    for node in others:
        node.launch()
    for node in others:
        node.wait_serving()
    regions.plan.arm()
    victim.launch()

    def imports():
        return victim.insist("GET", "/forks")["imports"]

    def has_returned():
        statuses = [node.insist("GET", "/cluster") for node in regions]
        return all(not status["suspension"] and status["membersAgreed"] for status in statuses) and \
            imports()["waiting"] == 0
    wait_for_progress(lambda: f"the return: {imports()}", has_returned, PATIENCE, 0.3)

    def check_more():
        wait_for(lambda: f"{LOST_WRITES} listed writes: {imports()}", lambda: len(imports()["refused"]) == LOST_WRITES,
                 PATIENCE, 0.3)
        assert victim.listing("account") == {"a": {"n": 1}}, "a listed write was applied"
    check_law(regions, check_more)


def upgrade(regions):
    """The first start migrates the store and the note files of release 0.6. The other region does not run."""
    node, expected = regions.victim, regions.facts["expected"]
    node.extra["FAKETIME"] = f"{int(expected.stat().st_mtime - time.time()):+d}s"  # when the release stopped
    answers = json.loads(expected.read_text(encoding="utf-8"))[node.extra["GS_REGION"]]
    players = {item["aggregateId"]: item["state"] for item in answers["/state/player?limit=500"]["body"]["items"]}
    regions.plan.arm()
    node.launch().wait_serving()
    regions.plan.disarm()
    begin_game(node)

    def check_more():
        assert node.listing("player") == players, "the release's states have changed"
    check_law(regions, check_more, PEER_ABSENT)
    assert not Path(node.data, "notes/verdicts.note").exists(), "a migrated file remains"


def takeover(regions):
    """The active process and its files are lost, and the victim takes over."""
    first, victim = regions.facts["first"], regions.victim
    regions.ledger.write(first.launch().wait_serving(), 2, BATCH_SIZE)
    victim.launch().insist("GET", "/health/ready?standby=true")
    regions.plan.arm()
    first.kill()
    shutil.rmtree(first.data)
    regions.ledger.write(victim.wait_serving())
    regions.linger(BACKGROUND_SECONDS / 2)
    check_law(regions)
