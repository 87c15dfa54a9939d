"""Three regions for tests of what a successor inherits. eu-west stores its log in PostgreSQL, and its processes run on
named "machines": each has its own data directory and its own tmpfs directory.

A process that is stopped releases its lease, so a long lease costs no time and no takeover happens by accident.
"""
import copy
import os
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for

from support.ports import free_port
from support.postgres import Postgres

EU, US, AP = REGIONS
LONG_LEASE, SHORT_LEASE = "60000", "4000"
SECONDS = 90


class Successors(unittest.TestCase):
    program = None

    def begin(self, standby="on", lease=LONG_LEASE, server=None, url=None, start=True, **settings):
        self.seen_origins = set()
        self.server = server or self.new_server()
        self.cluster = Cluster(self.program, start=False, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000", **settings)
        self.addCleanup(self.cluster.close)
        self.addCleanup(self.cluster.check_logs)
        self.eu, self.us, self.ap = self.cluster
        self.eu.extra.update(DATABASE_URL=url or self.server.create("eu"), GS_STANDBY=standby, GS_LEASE=lease,
                             GS_HANDOVER_GRACE="0")
        self.move(self.eu, "a")
        if start:
            self.cluster.start()
            self.cluster.wait_linked()

    def new_server(self, **settings):
        server = Postgres(**settings)
        self.addCleanup(server.close)
        return server

    def folder(self, machine, *names):
        return os.path.join(self.eu.directory, machine, *names)

    def move(self, node, machine):
        witness = os.path.join(self.cluster.witness, machine)
        os.makedirs(witness, exist_ok=True)
        node.extra.update(GS_DATA_DIR=self.folder(machine), GS_WITNESS_DIR=witness)

    def continue_on(self, machine, **settings):
        """Stops eu-west's process if it runs, and starts one on the machine."""
        if self.eu.alive():
            self.assertEqual(self.eu.stop(), 0, self.eu.log()[-2000:])
        self.move(self.eu, machine)
        self.eu.extra.update(settings)
        self.eu.start(wait=False)
        self.eu.wait_ready(SECONDS)

    def start_standby(self, machine):
        """A second process of eu-west, with its own ports and log."""
        standby = copy.copy(self.eu)
        standby.http_port, standby.gossip_port = free_port(), free_port()
        standby.extra, standby.process = dict(self.eu.extra), None
        standby.log_path = self.folder(machine + ".log")
        self.move(standby, machine)
        self.addCleanup(standby.kill)
        standby.start(wait=False)
        return standby

    def promote(self, standby):
        """Waits for the takeover, and returns the process that was replaced."""
        replaced = self.eu
        self.addCleanup(replaced.kill)
        self.eu = self.cluster.nodes[EU] = standby
        standby.wait_ready(SECONDS)
        return replaced

    def succeeds(self, request, status=200):
        """Repeats a request while the node reports that it is unavailable, as it may on a loaded machine."""
        def attempt():
            response = request()
            return [response] if response.status != 503 else None
        response = wait_for(lambda: f"a response other than {request()}", attempt, SECONDS)[0]
        self.assertEqual(response.status, status, response)
        return response

    def origins(self):
        """The number of eu-west's origins, after a write that gives the current one an event. The vector omits
        closed origins, so those of earlier calls are counted as well."""
        self.succeeds(lambda: self.eu.patch("probe/origin", increment("/n")))
        status = self.eu.status()
        self.seen_origins.add(status["origin"])
        return max(len(self.seen_origins), len([name for name in status["vector"] if name.split("~")[0] == EU]))

    def command(self, node, *arguments):
        """Runs a command with the settings of the node."""
        settings = {name: value for name, value in node.environment().items() if name not in os.environ}
        done = self.cluster.run(*arguments, timeout=120, **settings)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout
