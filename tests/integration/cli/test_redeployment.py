"""A platform gives each deployment variables and a database, but a new disk and a new machine.

usage: test_redeployment.py PROGRAM"""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Optional
from unittest import mock

from support import standbys
from support.builders import change, increment, op, transaction
from support.cluster import Cluster, Node, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
NO_FILES = dict.fromkeys(("GS_KEY_FILE", "GS_TRUST_FILE"))
PURCHASE = transaction(change("player/ada", increment("/gold", -1)), change("item/sword", increment("/sold")))
GOLD = 100000


class Platform(unittest.TestCase):
    def setUp(self) -> None:
        self.server: Postgres = self.enterContext(Postgres())
        self.cluster = self.enterContext(Cluster(PROGRAM, ("main",), start=False))
        self.cluster.extra.update(NO_FILES, GS_REGION=None, GS_SEEDS=None, DATABASE_URL=self.server.url(),
                                  GS_HANDOVER_GRACE="300")
        self.key = Path(self.cluster["main"].key_file).read_text()

    def instance(self, **settings: Optional[str]) -> Node:
        node: Node = standbys.add_process(self.cluster["main"], str(len(self.cluster.nodes)), **settings)
        node.extra["GS_WITNESS_DIR"] = f"{self.cluster.witness}/{len(self.cluster.nodes)}"
        os.mkdir(node.extra["GS_WITNESS_DIR"])
        return node

    def earn(self, node: Node, total: int) -> None:
        self.assertEqual(node.write("player/ada", increment("/gold")).json["state"], {"gold": total})

    def command(self, *arguments: str, **settings: Optional[str]) -> "subprocess.CompletedProcess[str]":
        done: subprocess.CompletedProcess[str] = self.cluster.run(*arguments, **self.instance(**settings).environment())
        return done

    def test_three_redeployments_with_the_advised_variables(self) -> None:
        first = self.instance()
        first.start()
        self.earn(first, 1)
        advice = {name: Path(file).read_text() for name, file in re.findall(r"(GS_\w+)=\$\(cat (.*?)\)", first.log())}
        self.assertEqual(list(advice), ["GS_KEY", "GS_TRUST"])
        key = advice["GS_KEY"].strip()
        self.assertIn("GS_STANDBY=on", self.instance(GS_KEY=key).start_refused())
        first.stop()
        self.assertIn("set GS_KEY and GS_TRUST", self.instance().start_refused())
        self.assertIn("correct GS_KEY", self.instance(GS_KEY=self.key).start_refused())
        for total, settings in enumerate((advice, {"GS_KEY": key + "\r\n"}, {"GS_KEY": "\ufeff" + key}), 2):
            node = self.instance(**settings)
            node.start()
            self.earn(node, total)
            self.assertNotIn("new_life", node.log())
            self.assertNotIn(key.encode(), Path(f"/proc/{node.process.pid}/environ").read_bytes())
            node.stop(signal.SIGKILL if total == 3 else signal.SIGTERM)
            self.assertEqual(node.files_with(key.encode()), [])
        self.assertNotIn(key, first.log())
        self.check_backup_and_restore(key)

    def check_backup_and_restore(self, key: str) -> None:
        folder = Path(self.cluster.directory)
        done = self.command("backup", f"{folder}/backup", "--json", GS_KEY=key)
        self.assertEqual((done.returncode, json.loads(done.stdout)["region"]), (0, "main"), done)
        for name, value in (("GS_KEY", self.key), ("GS_TRUST", self.cluster["main"].trust_line)):
            done = self.command("backup", f"{folder}/{name}", **{name: value})
            self.assertIn("no key in the trust file", done.stderr)
        self.cluster.extra.update(DATABASE_URL=self.server.create("restored"), GS_KEY=key)
        done = self.command("restore", f"{folder}/backup")
        self.assertEqual((done.returncode, done.stderr.count("warning")), (0, 0), done)
        node = self.instance()
        node.start()
        self.earn(node, 5)

    def test_rolling_deployments_count_each_write_once(self) -> None:
        """The first instance has no GS_STANDBY."""
        self.cluster.extra["GS_KEY"] = self.key
        running = [self.instance()]
        running[0].start()
        self.assertEqual(running[0].call("PUT", "/schema/item", {"writes": "home"}).status, 200)
        running[0].write("player/ada", op("create", "/gold", type="bounded_counter", initial=GOLD))
        stranger = f"{self.cluster.directory}/stranger"
        self.cluster.run("keygen", "--region", "main", "--out", stranger)
        wrong = self.instance(GS_STANDBY="on", GS_KEY=Path(stranger).read_text())
        self.assertIn("correct GS_KEY", wrong.start_refused())
        bought, is_over = [0], threading.Event()

        def buy(node: Node) -> bool:
            try:
                answer = node.call("POST", "/events", PURCHASE, {"Idempotency-Key": f"purchase-{bought[0]}"})
            except (OSError, EOFError):
                return False
            self.assertIn(answer.status, (200, 201, 503), answer)
            return bool(answer.status != 503)

        def keep_buying() -> None:
            while not is_over.wait(0.01):
                wait_for("a purchase", lambda: any(buy(node) for node in running[-2:]), 60)
                bought[0] += 1

        def await_purchases() -> None:
            target = bought[0] + 5
            wait_for("more purchases", lambda: bought[0] >= target or buyer.done(), 60)

        with ThreadPoolExecutor(1) as pool:
            buyer = pool.submit(keep_buying)
            try:
                for lease in ("3000", standbys.LONG_LEASE):
                    await_purchases()
                    old, new = running[-1], standbys.start_standby(self.instance(GS_STANDBY="on", GS_LEASE=lease))
                    new.send_signal(signal.SIGHUP)
                    running.append(new)
                    await_purchases()
                    old.stop()
                    standbys.wait_active(new)
                    self.assertNotRegex(new.log(), "trust_refused|new_life")
                await_purchases()
            finally:
                is_over.set()
            buyer.result()
        self.assertEqual(new.state("player/ada"), {"gold": GOLD - bought[0]})
        self.assertEqual(new.state("item/sword"), {"sold": bought[0]})

    def test_simultaneous_standbys_without_a_key_create_one(self) -> None:
        nodes = [self.instance(GS_STANDBY="on") for _ in range(2)]
        for node in nodes:
            node.start(wait=False)
        wait_for("one instance exits", lambda: not all(node.alive() for node in nodes))
        loser, winner = sorted(nodes, key=Node.alive)
        self.assertEqual(loser.wait(), 1)
        self.assertIn("set GS_KEY", loser.log())
        self.assertEqual(list(Path(loser.directory).glob("data/main.*")), [])
        self.earn(standbys.wait_active(winner), 1)
        loser.extra["GS_KEY"] = Path(winner.directory, "data/main.key").read_text()
        standbys.start_standby(loser)
        winner.stop()
        self.earn(standbys.wait_active(loser), 2)


class Values(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, ("eu", "us"), start=False))
        self.node: Node = self.cluster["eu"]
        self.key = Path(self.node.key_file).read_text().strip()
        self.lines = [self.cluster["us"].trust_line, self.node.trust_line]
        self.node.extra.update(NO_FILES, GS_KEY=self.key, GS_TRUST=",".join(self.lines), GS_START_WAIT="0")

    def test_a_region_of_a_cluster_takes_what_platforms_make_of_a_file(self) -> None:
        self.cluster["us"].start_alone()
        self.cluster["us"].write("player/ada", increment("/gold"))
        for form in ("{},{}", "{}; {};", "{}\\n{}\\n", "# keys, all of them\r\n{}\r\n {}\r\n"):
            self.node.extra["GS_TRUST"] = form.format(*self.lines)
            self.node.start()
            wait_for("the other region's write", lambda: self.node.state("player/ada") == {"gold": 1})
            self.node.send_signal(signal.SIGHUP)
            wait_for("the signal", lambda: self.node.log().count("trust_unchanged") == self.node.starts)
            self.node.stop()
            shutil.rmtree(f"{self.node.directory}/data")
        self.assertNotRegex(self.node.log(), "trust_refused")

    def test_a_single_region_needs_the_keys_of_regions_that_have_joined(self) -> None:
        self.node.extra.update(GS_REGION=None, GS_SEEDS=None, DATABASE_URL=f"sqlite:{self.node.directory}/store.db")
        self.lines[1] = "main" + self.lines[1][len("eu"):]
        self.node.extra["GS_TRUST"] = ",".join(self.lines)
        self.cluster.write(self.cluster.trust_file, "\n".join(self.lines))
        self.node.start_alone()
        self.node.write("player/ada", increment("/gold"))
        self.cluster["us"].start()
        self.cluster["us"].write("player/ada", increment("/gold"))
        wait_for("the other region's write", lambda: self.node.state("player/ada") == {"gold": 2})
        self.node.kill()
        self.node.extra["GS_TRUST"] = None
        self.assertIn("list all keys of the cluster in GS_TRUST", self.node.start_refused())

    def test_an_error_names_the_variable_and_hides_the_key(self) -> None:
        mistakes: dict[str, dict[str, Optional[str]]] = {
            "GS_KEY does not contain a key": {"GS_KEY": self.key[:-2]},
            "GS_KEY_FILE: is required": {"GS_KEY": "\n"},
            "GS_KEY: cannot be combined with GS_KEY_FILE": {"GS_KEY_FILE": self.node.key_file},
            "GS_TRUST: cannot be combined with GS_TRUST_FILE": {"GS_TRUST_FILE": self.cluster.trust_file},
            "only GS_KEY takes a key": {"GS_KEY": None, "GS_KEY_FILE": self.key},
            "GS_TRUST, line 2: expected": {"GS_TRUST": f"{self.lines[0]},{self.key}"},
            "GS_TRUST does not list the key in GS_KEY": {"GS_TRUST": self.lines[0]},
            "the key in GS_KEY belongs to region eu": {"GS_REGION": "us"},
            "the lines of the trust file in GS_TRUST": {"GS_TRUST": None},
            "set GS_KEY and GS_TRUST": {"GS_KEY": None, "GS_REGION": None, "GS_SEEDS": None, "GS_TRUST": self.lines[1],
                                        "DATABASE_URL": f"sqlite:{self.node.directory}/store.db"},
        }
        for words, settings in mistakes.items():
            environment = {name: value for name, value in {**self.node.environment(), **settings}.items() if value}
            done = self.cluster.run("serve", **environment)
            self.assertIn(words, done.stderr)
            self.assertNotIn(self.key[:20], done.stdout + done.stderr)
        self.assertIn("unknown flag", self.cluster.run("serve", "--key", self.key).stderr)

    def test_development_mode_uses_the_key(self) -> None:
        self.node.extra["GS_TRUST"] = None
        self.enterContext(mock.patch.object(self.node, "command", return_value=[*self.node.command(), "--dev"]))
        self.node.start()
        self.assertEqual(Path(self.node.directory, "data/dev.trust").read_text().strip(), self.node.trust_line)


if __name__ == "__main__":
    unittest.main(verbosity=2)
