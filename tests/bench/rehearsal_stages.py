"""The stages of the rehearsal. Each leaves all regions serving, so the stages can run in any order, and repeatedly."""
from __future__ import annotations

import contextlib
import json
import random
import re
import shutil
import signal
import uuid
from pathlib import Path
from typing import Callable

from rehearsal_game import SAMPLE, Caller, purchase, subject_id
from rehearsal_rows import Rehearsal, Row, size
from rehearsal_world import POSTGRES_REGION, SQLITE_REGION, World, disk_bytes, progress
from support.cluster import Node
from support.ports import free_port

UNREPLICATED = 1000  # visits, and as many purchases


def wait_recovered(rehearsal: Rehearsal, node: Node, row: Row) -> None:
    rehearsal.world.wait_ready(node)
    row.reached("ready")
    rehearsal.game.wait_writable(node.region)
    row.reached("writes")
    rehearsal.game.wait_indexed(node)
    row.reached("index")


def back_up(rehearsal: Rehearsal, title: str) -> None:
    world = rehearsal.world
    for name in ("backup", "backup.part"):
        shutil.rmtree(world.folder / name, ignore_errors=True)
    with rehearsal.under_load(title, SQLITE_REGION) as row:
        world.command(world.active[SQLITE_REGION], "backup", world.folder / "backup")
        row.details.append(f"the backup has {size(disk_bytes(world.folder / 'backup'))}")


def backup(rehearsal: Rehearsal) -> None:
    Path(rehearsal.world.active[SQLITE_REGION].directory, "data", "last-backup.note").unlink(missing_ok=True)
    back_up(rehearsal, "first backup")


def next_backup(rehearsal: Rehearsal) -> None:
    if not Path(rehearsal.world.active[SQLITE_REGION].directory, "data", "last-backup.note").exists():
        backup(rehearsal)
    back_up(rehearsal, "next backup")


def restore(rehearsal: Rehearsal) -> None:
    world, node = rehearsal.world, rehearsal.world.active[SQLITE_REGION]
    if not (world.folder / "backup").exists():
        backup(rehearsal)
    data = Path(node.directory, "data")
    with rehearsal.under_load("restore", node.region, loses_disk=True) as row:
        world.stop(node)
        replaced = data.rename(data.with_name("replaced"))
        world.command(node, "restore", world.folder / "backup")
        row.reached("restored")
        obsolete = replaced.rename(data.with_name("obsolete"))
        node.start(wait=False)
        wait_recovered(rehearsal, node, row)
    shutil.rmtree(obsolete)


def undo_interrupted_restore(world: World) -> None:
    folder = world.folder / SQLITE_REGION
    shutil.rmtree(folder / "obsolete", ignore_errors=True)
    if (folder / "replaced").exists():
        shutil.rmtree(folder / "data", ignore_errors=True)
        (folder / "replaced").rename(folder / "data")


def kill(rehearsal: Rehearsal) -> None:
    node = rehearsal.world.active[SQLITE_REGION]
    with rehearsal.under_load("start after `kill -9`", node.region) as row:
        node.kill()
        node.start(wait=False)
        wait_recovered(rehearsal, node, row)


def takeover(rehearsal: Rehearsal) -> None:
    world = rehearsal.world
    old, new = world.active[POSTGRES_REGION], world.standby
    new.start(wait=False)
    world.wait_ready(new, "?standby=true")
    with rehearsal.under_load("standby's takeover", POSTGRES_REGION) as row:
        old.kill()
        world.active[POSTGRES_REGION], world.standby = new, old
        wait_recovered(rehearsal, new, row)


def reload_trust(world: World) -> None:
    for node in world.active.values():
        node.send_signal(signal.SIGHUP)


def join(rehearsal: Rehearsal) -> None:
    world = rehearsal.world
    world.facts["joins"] += 1
    region = world.facts["guest"] = f"new-{world.facts['joins']}"
    world.save()
    guest = world.add_node(region)
    guest.seeds = world.seeds(region)
    with rehearsal.under_load("joining region", region) as row:
        reload_trust(world)
        guest.start(wait=False)
        world.wait_ready(guest)
        row.reached("ready")
        world.wait_caught_up(guest, world.active[SQLITE_REGION])
        row.reached("caught up")
        rehearsal.game.wait_indexed(guest)
        row.reached("index")
    if '"snapshot_unconfirmed"' in guest.log():  # In a small world, the region copies the log instead.
        raise AssertionError(f"no second region has confirmed the snapshot of {region}")
    rehearsal.game.audit(rehearsal.game.ledger, guest)
    world.cluster.nodes.pop(region).kill()
    retire_guest(world)


def retire_guest(world: World) -> None:
    """Removes the region that joined, if there is one. A later restore would otherwise wait for it."""
    if region := world.facts.get("guest"):
        node = world.active[SQLITE_REGION]
        # After an interruption, the region may be retired already, which gives 404.
        world.until("the retirement",
                    lambda: node.call("POST", f"/peers/{region}/retire?stopped=true", {}).status in (200, 404))
        world.wait_converged()
        if re.search(rf"^{region} \S+$", Path(world.cluster.trust_file).read_text(), re.MULTILINE):  # not yet revoked
            world.command(node, "trust", "revoke", "--file", world.cluster.trust_file, "--region", region)
        reload_trust(world)
        shutil.rmtree(world.folder / region / "data", ignore_errors=True)
        del world.facts["guest"]
        world.save()


def erasure(rehearsal: Rehearsal) -> None:
    world, node = rehearsal.world, rehearsal.world.active[SQLITE_REGION]
    number = world.facts["erasures"]
    world.facts["erasures"] += 1
    world.save()
    rehearsal.game.sign_in([number])
    account, subject = f"account/{subject_id(number)}", f"player:{subject_id(number)}"

    def exported_events(region: Node) -> int:
        return sum("event" in json.loads(line) for line in
                   world.operate(region, "export", "--subject", subject).splitlines() if line.startswith("{"))

    with rehearsal.under_load("erasure", node.region) as row:
        if not (events := exported_events(node)):
            raise AssertionError(f"the export of {subject} has no events")
        row.reached(f"{events} events exported")
        world.operate(node, "erase", account)
        for region in world.active.values():
            world.operate(region, "erase", "--actor", subject)
        row.reached("subject erased")
        for region in world.active.values():
            world.until(f"{region.region} has erased {account}",
                        lambda: region.call("GET", f"/state/{account}/erase").json.get("status") == "completed")
    for region in world.active.values():
        if exported_events(region):
            raise AssertionError(f"{region.region} still exports events of {subject}")


def write_in_isolation(rehearsal: Rehearsal, node: Node, counter: str) -> None:
    """Restarts the node where no peer finds it. Its visits can be merged, and its purchases are lost."""
    game, port, seeds = rehearsal.game, node.gossip_port, node.seeds
    node.kill()
    node.gossip_port, node.seeds = free_port(), []
    node.start(wait=False)
    rehearsal.world.wait_ready(node)
    visit = {"aggregateType": "visits", "aggregateId": counter, "eventType": "visited",
             "ops": [{"op": "increment", "path": "/count", "by": 1}]}
    with contextlib.closing(Caller(rehearsal.world, node.region)) as caller:
        for player in random.choices(game.of_region(node.region, game.active), k=UNREPLICATED):
            caller.write("POST", "/events", {"events": [visit, purchase(player)]})
    node.kill()
    node.gossip_port, node.seeds = port, seeds


def wait_returned(world: World) -> None:
    def has_returned() -> bool:
        statuses = [region.call("GET", "/cluster") for region in world.active.values()]
        return all(status.status == 200 and not status.json["suspension"] for status in statuses)

    world.until("no region is suspended", has_returned)


def suspension(rehearsal: Rehearsal) -> None:
    world, game, counter = rehearsal.world, rehearsal.game, str(uuid.uuid4())
    if world.options.regions < 3:
        return progress("a suspension needs three regions")
    heir, node = world.active[SQLITE_REGION], list(world.active.values())[-1]

    with rehearsal.under_load("suspension and return", node.region, loses_disk=True) as row:
        write_in_isolation(rehearsal, node, counter)
        row.reached("failed")
        world.until("the suspension",
                    lambda: heir.call("POST", f"/peers/{node.region}/suspend?stopped=true").status == 200)
        players = game.of_region(node.region, game.active)[:SAMPLE]
        with contextlib.closing(Caller(world, heir.region)) as caller:
            caller.write("POST", "/events", {"events": list(map(purchase, players))})
        game.record(players)
        row.reached("taken over")
        node.start(wait=False)
        wait_returned(world)
        row.reached("returned")
        wait_recovered(rehearsal, node, row)
    for region in world.active.values():
        if (state := region.state("visits/" + counter)) != {"count": UNREPLICATED}:
            raise AssertionError(f"{region.region} has {state} instead of {UNREPLICATED} merged visits")
    if (listed := node.call("GET", "/forks").json["imports"]["refusedCount"]) < UNREPLICATED:
        raise AssertionError(f"{node.region} lists {listed} of {UNREPLICATED} lost purchases")


STAGES: dict[str, Callable[[Rehearsal], None]] = {
    stage.__name__: stage for stage in (backup, next_backup, kill, takeover, erasure, join, restore, suspension)}
