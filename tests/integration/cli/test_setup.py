"""`globalstate setup` writes files from which a cluster starts, and `globalstate doctor` checks them before that.

usage: test_setup.py GLOBALSTATE
"""
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import unittest

from support.cluster import REGIONS, Cluster, Node, clean_environment, free_port
from support.postgres import Postgres

PROGRAM = os.path.abspath(sys.argv.pop(1))
EU, US, AP = REGIONS
PASSWORD = "pw-4711-zebra"
LINES = [f"{region} {region}.example postgres://gs:{PASSWORD}@{region}.internal/gs" for region in REGIONS]


def run(*arguments):
    return subprocess.run([PROGRAM, *map(str, arguments)], env=clean_environment(), capture_output=True, text=True,
                          timeout=120)


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def install(folder, node_directory, port):
    """Returns the settings of a region's folder, with only the machine's paths and HTTP port replaced."""
    text = (folder / "globalstate.env").read_text().replace("/etc/globalstate", str(folder))
    text = text.replace("/var/lib/globalstate", f"{node_directory}/data")
    path = pathlib.Path(node_directory, "installed.env")
    path.write_text(text.replace(":8087", f":{port}").replace("GOSSIP_ADDR=':", "GOSSIP_ADDR='127.0.0.1:"))
    return path


class SetupNode(Node):
    """A node that has only the settings that a shell reads from its file."""

    def environment(self):
        output = subprocess.check_output(["sh", "-c", 'set -ae; . "$0"; env', self.settings], env={}, text=True)
        return {**clean_environment(), **dict(line.split("=", 1) for line in output.splitlines()),
                "GS_WITNESS_DIR": self.cluster.witness, "GS_PUBLIC_URL": f"http://127.0.0.1:{self.http_port}"}

    def ready(self):
        return self.alive()

    def client(self, bearer=None, timeout=15):
        return super().client(bearer or pathlib.Path(self.cluster.token_file).read_text().strip(), timeout)


class Setup(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out, self.list = self.root / "cluster", self.root / "regions.txt"

    def setup(self, *lines, flags=(), status=0):
        self.list.write_text("\n".join(lines))
        done = run("setup", self.list, "--cluster", "game-live", "--out", self.out, *flags)
        self.assertEqual(done.returncode, status, done)
        self.assertNotIn(PASSWORD, done.stdout + done.stderr)
        return done

    def check(self, settings):
        done = run("doctor", "--settings", settings, "--json")
        findings = json.loads(done.stdout)["findings"]
        self.assertEqual(done.returncode, 1 if findings else 0, done)
        self.assertNotIn(PASSWORD, done.stdout + done.stderr)
        return [one for one in findings if one["code"] != "files"]  # this machine's limit of open files

    def test_three_regions_start_from_their_folders(self):
        with Postgres() as server, Cluster(PROGRAM, start=False, node_type=SetupNode) as cluster:
            self.setup("# region, address, database", *(
                f"{node.region} 127.0.0.1:{node.gossip_port} {server.create(node.region)}" for node in cluster))
            self.assertEqual({path.stat().st_mode & 0o077 for path in self.out.rglob("*")}, {0})
            cluster.token_file = str(self.out / "admin-token")
            for node in cluster:
                node.settings = install(self.out / node.region, node.directory, node.http_port)
                self.assertEqual([one for one in self.check(node.settings) if one["code"] != "database_setup"], [])
                node.start(wait=False)
            done = run("doctor", "--url", f"http://127.0.0.1:{cluster[US].http_port}", "--wait", "60", "--probe",
                       "--token-file", cluster.token_file,
                       "--ignore", "backup_old", "--ignore", "database_setup", "--ignore", "files")
            self.assertEqual(done.returncode, 0, done)
            self.assertEqual(done.stdout.count(" postgres\n"), 3, done.stdout)

    def test_a_later_region_changes_only_the_trust_files(self):
        lines = [f"{region} {region}.example postgres://gs:{PASSWORD}@db.example/gs" for region in REGIONS]
        self.assertIn("same database URL", self.setup(*lines).stdout)
        before = contents(self.out)
        self.setup(*lines)
        self.assertEqual(contents(self.out), before)

        key = run("keygen", "--region", "sa-east", "--out", self.root / "own.key").stdout.split()
        done = self.setup(*lines, f"sa-east [2001:db8::1]:9000 sqlite:/data/gs.db https://sa.example:8443 {key[1]}")
        after, line = contents(self.out), " ".join(key)
        self.assertIn(f"echo '{line}' >>", done.stdout)
        for path, content in before.items():
            self.assertEqual(after[path], content + (f"{line}\n".encode() if path.name == "trust" else b""), path)
        new = self.out / "sa-east"
        self.assertFalse((new / "key").exists())
        for name in ("trust", "jwt-secret"):
            self.assertEqual(after[new / name], after[self.out / name])
        self.assertIn("GS_PROXY_BIND=:8443\nGS_PROXY_BIND_IPV6='[::]:8443'\n", (new / "proxy.env").read_text())

        done = self.setup(lines[0].replace("db.example", "other.example"), *lines[1:])
        self.assertIn("its DATABASE_URL differs", done.stdout)
        self.assertEqual(contents(self.out), after)

    def chosen(self, region):
        lines = (self.out / region / "globalstate.env").read_text().splitlines()
        return [line for line in lines if line.startswith(("GS_SUSPEND", "GS_FENCE", "GS_RETENTION", "GS_SQL_STATES"))]

    def test_no_data_is_discarded_without_a_flag(self):
        self.assertNotIn("lost", self.setup(*LINES).stdout)
        self.assertEqual([self.chosen(region) for region in REGIONS], [[]] * 3)
        before = contents(self.out)
        self.assertIn("template.env does not have GS_RETENTION='30d'",
                      self.setup(*LINES, flags=["--retention", "30d"], status=1).stderr)
        self.assertEqual(contents(self.out), before)

    def test_the_flags_say_what_can_be_lost(self):
        flags = ["--suspend-after", "20000", "--retention", "combat=30d,*=365d", "--current-states"]
        for lines, wrong, status, cause in ((LINES[:2], flags, 1, "three or more regions"),
                                            ([*LINES, "sa sa.example sqlite:/a.db"], flags, 1, "sa has SQLite"),
                                            (LINES, ["--suspend-after", "20"], 2, "from 5000"),
                                            (LINES, ["--retention", "1y"], 2, "the period must be")):
            self.assertIn(cause, self.setup(*lines, flags=wrong, status=status).stderr)
            self.assertFalse(self.out.exists())
        for given in (flags, flags, []):
            self.assertRegex(self.setup(*LINES, flags=given).stdout,
                             "GS_SUSPEND_AFTER is 20000: .* can be lost.*\nGS_RETENTION is combat=30d,.* are lost")
        self.assertEqual(self.chosen(AP),
                         ["GS_SQL_STATES='*'", "GS_SUSPEND_AFTER='20000'", "GS_RETENTION='combat=30d,*=365d'"])

    def test_the_printed_command_quotes_the_folder(self):
        self.out = self.root / "my cluster"
        command = self.setup("eu a.example sqlite:/a.db").stdout.splitlines()[-1]
        self.assertTrue(os.path.isfile(shlex.split(command)[-2]), command)

    def test_a_bad_list_writes_nothing(self):
        good = "eu a.example sqlite:/a.db"
        for line, cause in (("us b.example", "REGION HOST DATABASE_URL"),
                            ("region host database", "a header line"),
                            ("us,b.example,sqlite:/b.db", "commas"),
                            ('us b.example "sqlite:/b.db"', "quotes"),
                            ("../us b.example sqlite:/b.db", "a region's name"),
                            ("us a.example sqlite:/b.db", "repeats that of eu"),
                            ("us b'$(id) sqlite:/b.db", "second column"),
                            (f"us b.example mysql://gs:{PASSWORD}@db/gs", "third column"),
                            (f"us b.example postgres://gs:{PASSWORD}'@db/gs", "%27"),
                            ("us b.example:443 sqlite:/b.db", "port is for replication"),
                            ("us b.example sqlite:/b.db http://b.example", "may follow")):
            with self.subTest(line):
                self.assertRegex(self.setup(good, line, status=1).stderr, f"line 2: .*{cause}")
                self.assertFalse(self.out.exists())

    def test_the_doctor_lists_all_mistakes_of_a_machine(self):
        self.setup(*(f"{region} 127.0.0.1:{free_port()} postgres://gs:{PASSWORD}@127.0.0.1:{free_port()}/gs"
                     for region in REGIONS))
        folder = self.out / EU
        settings = install(folder, self.root, free_port())
        with settings.open("a") as file:
            file.write("GS_MAX_SKEW=soon\nGS_HTTP_LOG=loud\n")
        proxy = (folder / "proxy.env").read_text()
        (self.root / "proxy.env").write_text(proxy.replace("/etc/haproxy", str(self.root)))
        for name in ("key", "denied"):
            (folder / name).unlink()
        (folder / "jwt-secret").chmod(0o644)
        findings = [f"{one['code']} {one['detail']}" for one in self.check(settings)]
        for pattern in ("setting_invalid GS_MAX_SKEW", "setting_invalid GS_HTTP_LOG", "file_unusable .*/key",
                        "file_unusable .*/denied", "secret_readable .*jwt-secret", "database_unusable ",
                        "proxy_unusable GS_PROXY_NODE", "proxy_unusable .*globalstate.pem"):
            self.assertRegex("\n".join(findings), f"(?m)^{pattern}")
        self.assertEqual(len(findings), 8, findings)
        self.assertFalse((self.root / "data").exists())

        pem = self.root / "globalstate.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "2", "-subj", "/CN=eu",
                        "-keyout", pem, "-out", pem], check=True, capture_output=True)
        with settings.open("a") as file:
            file.write("GS_SEEDS=[2001:db8::1]:8089\nSERVER_ADDR=[2001:db8::2]:8087\n")
        pem.chmod(0o644)
        (folder / "jwt-secret").chmod(0o600)
        (self.root / "proxy.env").write_text(f"GS_PROXY_CERT={pem}\n")
        self.assertLessEqual({"certificate_ending", "advertise_local", "http_exposed", "secret_readable"},
                             {one["code"] for one in self.check(settings)})

        other = self.root / "other.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=eu", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", other, "-out", other], check=True,
                       capture_output=True)
        key, begin, certificate = other.read_text().partition("-----BEGIN CERTIFICATE")
        for text, mistakes in ((pem.read_text(), ["is not valid for https://127.0.0.1"]),
                               (pem.read_text().partition(begin)[0] + begin + certificate, ["its private key"]),
                               (begin + certificate + key, [])):
            pem.write_text(text)
            details = [one["detail"] for one in self.check(settings)
                       if one["code"] == "proxy_unusable" and str(pem) in one["detail"]]
            self.assertEqual(len(details), len(mistakes), details)
            for detail, words in zip(details, mistakes):
                self.assertIn(words, detail)


if __name__ == "__main__":
    unittest.main()
