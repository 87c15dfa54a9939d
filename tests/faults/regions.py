"""The regions of a procedure, with their ledger. Their files and their database can be saved and put back."""
import copy
import itertools
import os
import shutil
import time

from ledger import Ledger
from plan import Plan
from supervised import PATIENCE, POLL_SECONDS, SupervisedNode
from support.cluster import REGIONS, Cluster
from support.waits import wait_for_progress

SETTINGS = {"GS_AUTH": "off", "JWT_SECRET": None, "GS_ADVERTISE_ADDR": "off", "STREAM_ADDR": "off",
            "GS_HTTP_THREADS": "4", "GS_QUEUE_TARGET": "0", "GS_REQUESTS_IN_MEMORY": "1000", "GS_CLOSE_AFTER": "1000",
            "GS_ACK_INTERVAL": "300"}
_numbers = itertools.count()


class Regions(Cluster):
    """The faults affect the last region, `victim`. With a `server`, that region has a database, which is at first not
    its store."""

    def __init__(self, program, library, count, server, layout=""):
        self.library, self.server = os.path.abspath(library), server
        self.plan, self.has_replaced_machine = None, False
        super().__init__(program, REGIONS[:count], start=False, node_type=SupervisedNode,
                         GS_SQL_LAYOUT=layout or None, **SETTINGS)
        self.victim = self[REGIONS[count - 1]]
        self.ledger = Ledger()
        self.facts = {}  # what a preparation leaves for its procedures
        for node in self:
            os.mkdir(node.disk)
        if server:
            self.database = f"region{next(_numbers)}"
            self.url = server.create(self.database) + "?sslmode=disable&gssencmode=disable"

    def supervise(self):
        for node in self:
            node.supervise()

    def kill(self):
        for node in self:
            node.kill()

    def linger(self, seconds):
        """Leaves time for background work, unless the point has been reached."""
        end = time.monotonic() + seconds
        while time.monotonic() < end and not self.plan.is_reached:
            time.sleep(POLL_SECONDS)

    def folders(self):
        return [self.witness, *(node.directory for node in self)]

    def copy_database(self, source, target):
        self.server.query(f"DROP DATABASE IF EXISTS {target} WITH (FORCE)")
        wait_for_progress(f"the sessions of {source} end", lambda: not self.server.query(
            f"SELECT 1 FROM pg_stat_activity WHERE datname = '{source}'"), PATIENCE, POLL_SECONDS)
        self.server.query(f"CREATE DATABASE {target} TEMPLATE {source}")

    def save(self):
        """Kills the nodes, and returns a function that does so again and puts everything back."""
        self.kill()
        name = f"saved{next(_numbers)}"
        copies = {folder: shutil.copytree(folder, os.path.join(self.directory, name, str(index)))
                  for index, folder in enumerate(self.folders())}
        if self.server:
            self.copy_database(self.database, name)
        ledger, settings = copy.deepcopy(self.ledger), [dict(node.extra) for node in self]

        def put_back():
            self.kill()
            for folder, saved in copies.items():
                shutil.rmtree(folder)
                shutil.copytree(saved, folder)
            if self.server:
                self.copy_database(name, self.database)
            self.ledger = copy.deepcopy(ledger)
            for node, extra in zip(self, settings):
                node.extra = dict(extra)
        return put_back

    def begin_attempt(self, point, seed):
        if self.plan:
            shutil.rmtree(self.plan.folder)
        self.plan = Plan(os.path.join(self.directory, "plan"), self.program, point, seed)
        self.plan.shared.postgres_port = self.server.port if self.server else 0
        self.has_replaced_machine, self.victim.is_exposed = False, True

    def check_logs(self):
        """Does nothing, because the faults make the nodes log failed commits."""
