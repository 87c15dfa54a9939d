"""The example's bots play while an operator runs the manual's procedures, one after another. An audit follows.

usage: test_chain.py GLOBALSTATE FOLDER
"""
import contextlib
import shutil
import signal
import sys
import unittest
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import example
import phases
from audit import SHOP, audit
from bots import Bots
from support.cluster import Cluster, Node
from support.forwarder import Network
from support.waits import wait_for, wait_for_progress
from world import FAST, PATIENCE, ChangingWorld, edited_backend

PROGRAM, FOLDER = (Path(word).resolve() for word in sys.argv[1:3])
EU, US, ASIA, NEW = "eu-west", "us-east", "ap-south", "sa-east"
WRITES = 4  # of each bot in each state of the cluster
# A state lasts until every bot has written in it. A call that the state blocks therefore fails, however long it waits.
TIMEOUT_MS = 15000
# A number deploys that edition, and None rolls back. The fourth and the last step return to edition 0.
DEPLOYMENTS = (1, 2, None, None, 3, 4, None, 5, 1, None, None, 2, 4, 5, None, None, None, 1, None, None)


def edition(number: int) -> list[tuple[str, str, str]]:
    """Raises the shop's prices by `number`. Every write fails unless its table, library and schema have one number."""
    lock = f'assert(ctx.data("shop").wood.price == {5 + number}) heroes.set(ctx, hero, "edition{number}", ctx.now)'
    field = f'"/edition{number}": {{"type": "register"}},'  # The schema is closed.
    return [*(("data/shop.csv", f"{offer},{-goods['gold']},", f"{offer},{number - goods['gold']},")
              for offer, goods in SHOP.items()),
            ("lib/heroes.lua", '"active", true)', f'"active", true) {lock}'),
            ("hero.json", '"/active"', f'{field} "/active"')]


class Chain(unittest.TestCase):
    def setUp(self) -> None:
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=self.network, GS_CLOSE_AFTER="1000",
                                                 GS_ACK_INTERVAL="300"))
        self.world = ChangingWorld.of(self.cluster)
        self.surcharges = {self.world.install(FAST): 0}  # by revision
        self.bots = self.enterContext(contextlib.closing(Bots(FOLDER / "examples/rpg", self.world, 2, 10, seed=1)))
        self.bots.sign_up()

    def command(self, *words: str, node: Node | None = None) -> str:
        """With `node`, the command has that node's settings."""
        done = self.cluster.run(*words, **(node.environment() if node else {}))
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def order(self, region: str, *words: str) -> str:
        return self.command(*words, "--url", self.world.url(region), "--token-file", self.cluster.token_file)

    def reload(self) -> None:
        for node in self.cluster:
            if node.alive():
                node.send_signal(signal.SIGHUP)

    def await_ready(self, region: str) -> None:
        wait_for_progress(f"{region} is ready",
                          lambda: self.cluster[region].call("GET", "/health/ready").status == 200, PATIENCE)

    def play(self) -> None:
        """Waits until each bot has written, or a call has failed."""
        first = len(self.new_reports())

        def have_written() -> bool:
            reports = self.new_reports()[first:]
            writes = Counter(report["player"] for report in reports if "eventId" in report)
            return sum(count >= WRITES for count in writes.values()) == len(self.bots.residence) or self.failures()
        wait_for_progress("each bot writes", have_written, PATIENCE, every=0.1)
        self.assertEqual(self.failures(), [])

    def failures(self) -> list[str]:
        return [str(report) for report in self.new_reports()
                if report["outcome"] != "ok" and report["code"] != "guard_failed"]

    @contextlib.contextmanager
    def playing(self, *regions: str) -> Iterator[None]:
        """The bots move between these regions, and so need homes from each of them. None of their calls may fail."""
        def roam(name: str) -> None:
            draw = self.bots.random[name]
            if self.bots.location[name] not in regions or draw.random() < 0.4:
                self.bots.location[name] = draw.choice(regions)
            self.bots.turn(name, draw.choice(regions) if draw.random() < 0.2 else None, TIMEOUT_MS)

        with self.bots.playing(roam) as self.new_reports:
            yield
            self.play()
        self.assertEqual(self.failures(), [])

    def gather_homes(self, region: str) -> None:
        for name in self.bots.residence:
            self.bots.location[name] = region
            self.bots.until_success(name)
        self.world.move_calendar(region)
        self.world.replicate()

    def deploy(self) -> None:
        """docs/revisions.md. The regions take turns, and the bots buy something under each edition."""
        past = list(self.surcharges)
        with self.playing(EU, US, ASIA):
            self.await_purchase(past[0])
            for step, number in enumerate(DEPLOYMENTS):
                region = (US, ASIA, EU)[step % 3]
                wait_for_progress(f"{region} has the last revision", lambda: self.world.request(
                    region, "GET", "/revisions")["items"][-1]["revision"] == past[-1], PATIENCE)
                if number is None:
                    past.pop()
                    self.assertEqual(self.world.schema(region, "rollback"), past[-1])
                    continue
                with edited_backend(FAST, *edition(number)) as folder:
                    past.append(self.world.schema(region, "apply", folder))
                if past[-1] not in self.surcharges:
                    self.await_purchase(past[-1])
                self.assertEqual(self.surcharges.setdefault(past[-1], number), number)
        self.world.replicate()
        purchases = self.purchases()
        for event in purchases:
            price = self.surcharges[event["revision"]] - SHOP[event["args"]["offer"]]["gold"]
            self.assertEqual(event["gold"], -price, event)
        print(f"{len(DEPLOYMENTS)} deployments and rollbacks under {len(self.new_reports())} calls, "
              f"with {phases.written(self.new_reports()).total()} writes and {len(purchases)} purchases")

    def purchases(self) -> list[dict[str, Any]]:
        return [event for event in self.world.events(EU) if event["action"] == "buy"]

    def await_purchase(self, revision: str) -> None:
        wait_for(f"a purchase under {revision}", lambda: self.failures() or any(
            event["revision"] == revision for event in self.purchases()), PATIENCE, every=0.2)

    def add(self) -> None:
        """docs/operations/deployment.md, "Add a region later". Node runs `keygen`."""
        with self.playing(EU, US, ASIA):
            node = Node(self.cluster, NEW)
            with open(self.cluster.trust_file, "a", encoding="utf-8") as file:
                print(node.trust_line, file=file)
            self.reload()
            for member in self.cluster:
                wait_for(f"{member.region} trusts {NEW}",
                         lambda: NEW in str(member.call("GET", "/peers").json["peers"]))
            self.play()
            node.seeds = [self.cluster.address(node, member) for member in self.cluster]
            self.cluster.nodes[NEW] = node
            node.start()
            self.await_ready(NEW)
        self.world.addresses[NEW] = ("127.0.0.1", node.http_port)
        self.world.regions.append(NEW)
        self.bots.rush_ends[NEW] = 0

    def cut_link(self) -> None:
        with self.playing(EU, US):
            self.play()
            self.network.cut(EU, US)
            self.play()
            self.network.heal()

    def drain(self) -> None:
        """docs/operations/runbook.md, "A planned stop"."""
        self.gather_homes(ASIA)
        with self.playing(EU, US, NEW):
            self.assertIn("may be stopped", self.order(ASIA, "drain", "--to", US))
            self.cluster[ASIA].stop()
            self.play()
            self.cluster[ASIA].start(wait=False)
            self.cluster[ASIA].wait_ready()
            self.await_ready(ASIA)

    def lose_and_retire(self) -> None:
        """maintenance.md, "Retire a region". The lost region has the homes, and keeps its old trust file."""
        node = self.cluster[ASIA]
        self.gather_homes(ASIA)
        node.kill()
        node.extra["GS_TRUST_FILE"] = shutil.copy(self.cluster.trust_file, Path(node.directory, "trust"))
        self.world.regions.remove(ASIA)
        self.assertIn("is retired", self.order(EU, "retire", ASIA, "--stopped"))
        self.command("trust", "revoke", "--file", self.cluster.trust_file, "--region", ASIA)
        self.reload()
        self.await_closings()  # The lost region's homes are unavailable until its incarnation is closed.
        with self.playing(EU, US, NEW):
            pass

    def restore(self, backup: str) -> None:
        """docs/operations/maintenance.md, "Back up and restore"."""
        node = self.cluster[US]
        self.world.replicate()
        node.stop()
        data = node.environment()["GS_DATA_DIR"]
        shutil.move(data, data + ".before-restore")
        self.command("restore", backup, node=node)
        node.start()
        self.await_closings()
        with self.playing(EU, US, NEW):
            pass

    def rotate(self) -> None:
        """docs/operations/deployment.md, "Change a region's key"."""
        node = self.cluster[EU]
        new_key = node.key_file + "-2"
        self.command("keygen", "--region", EU, "--out", new_key)
        self.command("trust", "rotate", "--file", self.cluster.trust_file, "--key-file", node.key_file,
                     "--new-key-file", new_key)
        self.reload()
        node.stop()
        node.key_file = new_key
        node.start()
        self.await_closings()
        with self.playing(EU, US, NEW):
            pass

    def await_closings(self) -> None:
        self.world.await_members()
        self.world.replicate()

    def return_retired(self) -> None:
        node = self.cluster[ASIA]
        node.start()
        wait_for_progress(f"{ASIA} reports its retirement", lambda: node.status()["retired"], 60)
        answer = node.patch("note/late", {"op": "set", "path": "/text", "value": "lost"})
        self.assertEqual(answer.json.get("code"), "region_retired", answer)

    def test_the_procedures_in_a_row(self) -> None:
        backup = str(Path(self.cluster.directory, "backup"))
        self.command("backup", backup, node=self.cluster[US])
        self.deploy()
        self.cut_link()
        self.add()
        self.drain()
        self.lose_and_retire()
        self.restore(backup)
        self.return_retired()
        self.rotate()
        regions = self.world.collect()
        findings = audit(self.bots.reports, regions, surcharges=self.surcharges)
        self.assertTrue(phases.print_report(self.bots.reports, regions, findings))


if __name__ == "__main__":
    example.build(PROGRAM, FOLDER)
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
