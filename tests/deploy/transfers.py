"""examples/transfer conserves gold on two shards in two regions, while its workers and the nodes are killed.

usage: transfers.py GLOBALSTATE"""
import collections, concurrent.futures, importlib.util, itertools, pathlib, random, subprocess, sys, threading, unittest

from support.cluster import wait_for
from support.http_client import token
from support.shard_cluster import PATIENCE, ShardCluster, id_in

EXAMPLE = importlib.util.spec_from_file_location(
    "transfer", pathlib.Path(__file__).resolve().parents[2] / "examples/transfer/transfer.py")
transfer = importlib.util.module_from_spec(EXAMPLE)
EXAMPLE.loader.exec_module(transfer)

PROGRAM = sys.argv.pop(1)
REGIONS, SHARDS, GOLD = ("eu-west", "us-east"), 2, 1000000
WALLETS = [[id_in(shard, SHARDS, prefix) for prefix in ("open", "closed", "changing")] for shard in range(SHARDS)]
PLACES = list(itertools.product(REGIONS, range(SHARDS)))


class Transfers(unittest.TestCase):
    def router(self, region):
        return transfer.Router(self.sharded.routers[region].url, token(exp=2**31 - 1))

    def command(self, region, *arguments):
        return ["setpriv", "--pdeathsig", "KILL", sys.executable, transfer.__file__, "--token-file",
                self.sharded.token_file, "--url", self.sharded.routers[region].url, *map(str, arguments)]

    def restart_worker(self, place):
        if place in self.workers:
            self.assertIsNone(self.workers[place].poll(), "the worker has exited")
            self.workers[place].kill()
            self.workers[place].wait()
        self.workers[place] = self.enterContext(subprocess.Popen(self.command(place[0], "work", place[1])))
        self.addCleanup(self.workers[place].kill)

    def trade(self, region, stopping):
        """Sends transfers, and opens and closes wallets. Returns the names of the transfers."""
        router, chance, names = self.router(region), random.Random(region), []
        while not stopping.wait(0.02):
            if not self.allowance.acquire(timeout=0.1):
                continue
            shard, name = chance.randrange(SHARDS), f"{region}-{len(names)}"
            payer, payee = chance.choice(WALLETS[shard]), WALLETS[1 - shard][len(names) % 3]
            self.assertTrue(transfer.send(router, name, payer, payee, chance.randint(1, 99)))
            names.append("send-" + name)
            self.sent.append(name)
            router.call("PATCH", "/state/wallet/" + WALLETS[shard][2],
                        {"ops": [{"op": "set", "path": "/open", "value": chance.random() < 0.5}]})
        return names

    def wait_sent(self, count, traders):
        """Allows twice as many transfers, so that some are in progress at the next kill."""
        goal = len(self.sent) + count
        self.allowance.release(2 * count)
        wait_for("more transfers", lambda: len(self.sent) >= goal or any(each.done() for each in traders), PATIENCE)

    def is_idle(self):
        """No region has a transfer to deliver, and no event was written during this check."""
        def vectors():
            for shard in self.sharded.shards:
                shard.wait_converged(PATIENCE)
            return [shard.vectors() for shard in self.sharded.shards]
        before = vectors()
        queues = [self.sharded.shards[shard][region].call("GET", "/subscriptions/transfers").json
                  for region, shard in PLACES]
        if any(queue["lag"]["events"] or queue["leased"] for queue in queues):
            return False
        events = self.events()
        return len(events["transfer.received"] + events["transfer.refunded"]) >= len(events["transfer.sent"]) and \
            vectors() == before

    def events(self):
        found = collections.defaultdict(list)
        for shard in self.sharded.shards:
            page = {"next": "", "events": [None]}
            while page["events"]:
                page = shard[REGIONS[0]].call("GET", f"/events?type=wallet&limit=1000&since={page['next']}").json
                for event in page["events"]:
                    found[event["eventType"]].append(event)
        return found

    def test_gold_is_conserved(self):
        self.sharded = self.enterContext(ShardCluster(PROGRAM, SHARDS, REGIONS))
        self.workers, self.sent, self.allowance, stopping = {}, [], threading.Semaphore(0), threading.Event()
        for shard in self.sharded.shards:
            shard.wait_linked(PATIENCE)
        # Both regions deliver every event, so they compete for each credit.
        for region in REGIONS:
            subprocess.run(self.command(region, "setup", SHARDS, "--lease-seconds", 4), check=True)
        for wallet in itertools.chain(*WALLETS):
            ops = [transfer.add_gold(GOLD), {"op": "set", "path": "/open", "value": wallet.startswith("open")}]
            self.router(REGIONS[0]).write(wallet, "wallet.created", "start", ops, {})
        self.assertFalse(transfer.send(self.router(REGIONS[1]), "large", WALLETS[0][0], WALLETS[1][0], GOLD + 1))
        for place in PLACES:
            self.restart_worker(place)

        traders = [concurrent.futures.Future() for _ in REGIONS]
        for region, future in zip(REGIONS, traders):
            threading.Thread(target=run_into, args=(future, self.trade, region, stopping), daemon=True).start()
        for place, other in zip(PLACES, reversed(PLACES)):
            self.wait_sent(10, traders)
            self.restart_worker(other)
            self.wait_sent(5, traders)
            node = self.sharded.shards[place[1]][place[0]]
            node.kill()
            self.restart_worker(place)
            node.start()
        stopping.set()
        names = [name for trader in traders for name in trader.result(PATIENCE)]
        wait_for("all transfers are delivered", self.is_idle, PATIENCE * 2, every=0.2)

        for region in REGIONS:
            gold = [self.sharded.shards[shard][region].state("wallet/" + wallet)["gold"]
                    for shard in range(SHARDS) for wallet in WALLETS[shard]]
            self.assertEqual(sum(gold), GOLD * len(gold), region)
        events = self.events()
        sent, received, declined, refunded = (events["transfer." + kind]
                                              for kind in ("sent", "received", "declined", "refunded"))
        print(f"{len(sent)} sent, {len(received)} received, {len(refunded)} refunded")
        self.assertTrue(received and refunded)
        self.assertCountEqual([event["once"] for event in sent], names)
        for causes, effects in ((sent, received + declined), (declined, refunded)):
            self.assertCountEqual([event["eventId"] for event in causes],
                                  [event["data"]["transfer"] for event in effects])

    def test_missing_and_erased_wallets(self):
        self.sharded, self.workers = self.enterContext(ShardCluster(PROGRAM, SHARDS, REGIONS[:1])), {}
        router = self.router(REGIONS[0])
        payer, erased_payer = (id_in(0, SHARDS, prefix) for prefix in ("payer", "erased"))
        payee, erased_payee, missing = (id_in(1, SHARDS, prefix) for prefix in ("payee", "erased", "missing"))
        transfer.set_up(router, SHARDS, 30)
        for wallet in (payer, erased_payer, payee, erased_payee):
            ops = [transfer.add_gold(100), {"op": "set", "path": "/open", "value": True}]
            router.write(wallet, "wallet.created", "start", ops, {})
        with self.assertRaises(ValueError):
            transfer.send(router, "invalid", payer, "not an id", 16)
        for sender, recipient, amount in ((erased_payer, payee, 1), (payer, erased_payee, 2), (payer, missing, 4),
                                          (payer, payee, 8)):
            self.assertTrue(transfer.send(router, str(amount), sender, recipient, amount))
        for wallet in (erased_payer, erased_payee):
            router.call("POST", f"/state/wallet/{wallet}/erase", {"reason": "test"})
        for shard in range(SHARDS):
            self.restart_worker((REGIONS[0], shard))
        wait_for("the refund and the credit", lambda: [
            router.call("GET", "/state/wallet/" + wallet)[1]["state"]["gold"] for wallet in (payer, payee)
        ] == [100 - 2 - 8, 100 + 8], PATIENCE)
        self.assertEqual([(event["aggregateId"], event["data"]["to"], event["data"]["amount"])
                          for event in self.events()["transfer.unresolved"]], [(payer, erased_payee, 2)])


def run_into(future, function, *arguments):
    try:
        future.set_result(function(*arguments))
    except Exception as error:
        future.set_exception(error)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
