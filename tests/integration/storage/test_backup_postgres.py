"""A PostgreSQL backup that passes --check can be restored, or the commands name the missing package.

usage: test_backup_postgres.py GLOBALSTATE (OneVersion | AllVersions)

AllVersions needs several major versions: Debian's, and the directories that TEST_POSTGRES_BINS lists, as PATH does.
"""
import glob
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

from support.backups import reseal
from support.builders import increment
from support.cluster import Cluster, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
NUMBERS = itertools.count()


def major(folder):
    return int(re.search(r"\) (\d+)", subprocess.check_output([folder + "/pg_dump", "--version"], text=True))[1])


PACKAGED = {major(folder): folder for folder in map(os.path.dirname, glob.glob("/usr/lib/postgresql/*/bin/initdb"))}
VERSIONS = PACKAGED | {major(folder): folder for folder in os.getenv("TEST_POSTGRES_BINS", "").split(":") if folder}


class Case(unittest.TestCase):
    def begin(self, folder=None):
        self.server = self.enterContext(Postgres(folder=folder))
        self.url = self.server.create("region")
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",), DATABASE_URL=self.url))
        self.node = self.cluster["eu-west"]
        self.assertEqual(self.node.patch("player/ada", increment("/gold", 7)).status, 200)
        self.node.stop()

    def new_path(self):
        return pathlib.Path(self.cluster.directory, f"path{next(NUMBERS)}")

    def run_command(self, *arguments, status=0, **settings):
        done = self.cluster.run(*map(str, arguments), **{**self.node.environment(), **settings})
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def back_up(self, **settings):
        backup = self.new_path()
        self.run_command("backup", backup, "--store", self.url, **settings)
        self.run_command("backup", "--check", backup, **settings)
        return backup

    def restore(self, backup, *options, url=None, status=0, **settings):
        self.node.extra["DATABASE_URL"] = url or self.server.create(f"restored{next(NUMBERS)}")
        self.node.extra["GS_DATA_DIR"] = str(self.new_path())
        output = self.run_command("restore", backup, *options, "--data-dir", self.new_path(), status=status, **settings)
        if status == 0:
            self.node.start()
            self.assertEqual(self.node.state("player/ada"), {"gold": 7})
            self.node.stop()
        return output


class OneVersion(Case):
    def setUp(self):
        self.begin()

    def test_unsuitable_programs_come_first_in_the_path(self):
        folders = [self.new_path(), self.new_path()]
        for folder, version in zip(folders, ("9.6.1", "99beta1")):
            folder.mkdir()
            for name in ("pg_dump", "pg_restore"):
                (folder / name).write_text(f'#!/bin/sh\n[ "$1" = --version ] && echo "{name} (PostgreSQL) {version}"\n')
                (folder / name).chmod(0o755)
        path = ":".join([*map(str, folders), self.server.bin])
        self.restore(self.back_up(PATH=path), PATH=path)

    def test_archives_that_this_machine_cannot_restore(self):
        backup, own = self.back_up(), major(self.server.bin)
        sound = (backup / "store.dump").read_bytes()

        # The header has the versions of the server and of pg_dump, in that order.
        writer = list(re.finditer(rb"\0\0\0(%d)\." % own, sound))[1].start(1)
        newer = sound[:writer] + b"99" + sound[writer + 2:]
        for content, message in ((newer, f"cannot be restored into PostgreSQL {own}"),
                                 (newer, "package postgresql-client-99"),
                                 (sound[:6] + b"\x63" + sound[7:], "install the package postgresql-client-"),
                                 (sound[:60], "no pg_restore can read"), (sound[:-200], "pg_restore: error")):
            (backup / "store.dump").write_bytes(content)
            reseal(backup)
            report = json.loads(self.run_command("backup", "--check", backup, "--json", status=1))
            self.assertIn(message, report["named"][0])
            self.assertIn(message, self.restore(backup, status=1))

    def test_the_restore_connects_where_the_node_does(self):
        """The URL names no database, and its first server is read-only."""
        backup = self.back_up()
        self.server.query("CREATE ROLE game LOGIN")
        self.server.query("CREATE DATABASE game OWNER game")
        replica = self.enterContext(Postgres(clone_of=self.server))
        self.restore(backup, url=f"postgresql://game@127.0.0.1:{replica.port},127.0.0.1:{self.server.port}")

    def test_standbys_get_the_timeline_without_the_data_directory(self):
        backup = self.back_up()
        self.node.extra["GS_STANDBY"] = "on"
        timeline = json.loads(self.restore(backup, "--at", "2099-01-01T00:00:00Z", "--json"))["timeline"]
        self.assertEqual(json.loads(self.run_command("backup", self.new_path(), "--json"))["timeline"], timeline)

    def test_standbys_start_from_the_backup_of_another_region(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False, GS_STANDBY="on",
                                                 GS_AWAIT_PEER="off"))  # only one region runs at a time
        self.node = self.cluster["eu-west"]
        self.url = self.node.extra["DATABASE_URL"] = self.server.create("original")
        self.node.start(wait=False)
        wait_for("the takeover", lambda: '"event":"active"' in self.node.log())
        wait_for("the write", lambda: self.node.patch("player/ada", increment("/gold", 7)).status == 200)
        backup = self.back_up()
        self.node = self.cluster["us-east"]
        self.restore(backup)


class AllVersions(Case):
    def test_every_server_with_every_client(self):
        print("PostgreSQL versions:", *sorted(VERSIONS))
        earlier = []
        for server in sorted(VERSIONS):
            self.begin(VERSIONS[server])
            everything = ":".join(VERSIONS.values())
            own = self.back_up(PATH=everything)
            self.restore(own, PATH=everything)
            for client, path in VERSIONS.items():
                with self.subTest(server=server, client=client):
                    self.check(own, server, client, path)
            for backup in earlier:
                url = self.server.create(f"upgraded{next(NUMBERS)}")
                self.run_command("restore", backup, "--store", url, "--data-dir", self.new_path(), PATH=self.server.bin)
                self.run_command("verify", "--store", url)
            earlier.append(own)

    def check(self, own, server, client, path):
        package = f"postgresql-client-{server}"
        if server == client or server in PACKAGED or (server, client) in ((15, 16), (17, 18)):
            self.restore(self.back_up(PATH=path), PATH=path)
        else:
            output = self.run_command("backup", self.new_path(), "--store", self.url, status=1, PATH=path)
            self.assertIn(package, output)
        self.check_prediction(own, path, package)
        if client > server:  # as release 0.3 made it
            old = self.back_up(PATH=self.server.bin)
            subprocess.run([path + "/pg_dump", "-Fc", "-n", "global_state", "-f", old / "store.dump", self.url],
                           check=True)
            reseal(old)
            self.check_prediction(old, path, f"postgresql-client-{client}")

    def check_prediction(self, backup, path, package):
        checked = self.cluster.run("backup", "--check", str(backup), PATH=path)
        output = self.restore(backup, status=checked.returncode, PATH=path)
        if checked.returncode != 0:
            for text in checked.stdout, output:  # only a program that can read the dump tells its version
                self.assertIn("postgresql-client-N" if "can read the dump" in text else package, text)


if __name__ == "__main__":
    if "AllVersions" in sys.argv and len(VERSIONS) < 2:
        print("skipped: it needs a second major version of PostgreSQL in TEST_POSTGRES_BINS")
        sys.exit(77)
    unittest.main()
