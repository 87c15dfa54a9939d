"""A start rejects unknown settings and stray characters before it touches the store, and skips marks and line ends.

usage: test_settings.py GLOBALSTATE [CASE...]"""
import base64
import os
import sys
import unittest
from pathlib import Path
from unittest import mock

from support.builders import increment
from support.cluster import SECRET, Cluster, token
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
MARK = "\ufeff"
STRAYS = {'"{}"': "quotes", "'{}'": "quotes", "\u201c{}\u201d": "quotes", " {}": "space", "{} \r": "space",
          "{}\t": "tab", "{} # ours": "comment", "\r{}": "carriage return", "{}\u00a0": "no-break space",
          "{}\u200bx": "zero-width space", "{}" + MARK: "byte-order mark", "{}\x1b": "control character",
          "{}\u202c": "invisible", "\u3000{}": "invisible", "\u201e{}\u201c": "quotes"}


class Case(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, ("eu-west",), start=False))
        self.node = self.cluster["eu-west"]
        self.data = Path(self.node.environment()["GS_DATA_DIR"])

    def save(self, text):
        path = Path(self.cluster.directory, "file")
        path.write_bytes(text.encode())
        return str(path)

    def refused(self, *flags, **settings):
        """Returns what both a start and a check print."""
        environment = {name: value or "" for name, value in {**self.node.environment(), **settings}.items()}
        had_data = self.data.exists()
        runs = []
        for more in (("--check",), ()):
            runs.append(done := self.cluster.run("serve", *more, *flags, **environment))
            self.assertNotEqual(done.returncode, 0, (settings, done))
            self.assertNotIn(SECRET, done.stderr)
        self.assertEqual(runs[0].stderr.count("\n"), runs[1].stderr.count("\n"), runs)
        self.assertEqual(self.data.exists(), had_data)
        return runs[1].stderr


class Names(Case):
    def test_all_unknown_settings_are_named_at_once(self):
        names = ["GS_LIMIT_WORK", "GS_REPORT_LOST_TOKENS", "GS_DEV_PLAYERS", "GS_PLAYER_SOCKET_PROBES", "GS_TLS",
                 *(f"GS_INVENTED_{number}" for number in range(100))]
        said = self.refused("--tls", "off", "--secret", SECRET, **dict.fromkeys(names, SECRET),
                            STREAM_ADDR="127.0.0.1:8088", GS_LOCATION="1,2 ")
        for name in (*names, "--tls", "--secret"):
            self.assertRegex(said, f"{name}: unknown .*CHANGELOG.md")
        self.assertRegex(said, "STREAM_ADDR: .*/stream.*CHANGELOG.md")
        self.assertIn("GS_LOCATION: the value ends with a space", said)

    def test_values_that_the_service_reads_are_checked_first(self):
        for settings in ({"JWT_SECRET": "short"}, {"GS_CORS_ORIGINS": "no origin"}, {"GS_TRUSTED_PROXIES": "1.2.3"}):
            self.assertIn(next(iter(settings)), self.refused(**settings))

    def test_a_check_changes_nothing(self):
        done = self.cluster.run("serve", "--check", **self.node.environment())
        self.assertEqual((done.returncode, self.data.exists()), (0, False), done)

    def test_a_distorted_name_is_rejected(self):
        for name, reason in (("DATABASE_URL ", "ends with a space"), (" GS_JWT_AUDIENCE", "begins with a space"),
                             ("JWT_DENY_FILE\u200b", "zero-width"), ("gs_suspend_after", "GS_SUSPEND_AFTER"),
                             (MARK + "GS_REGION", "byte-order mark"), (MARK + "GS_INVENTED", "unknown"),
                             ("export DATABASE_URL", "DATABASE_URL=VALUE"), (f"GS_KEY: {SECRET}", "GS_KEY=VALUE")):
            self.assertIn(reason, self.refused(**{name: SECRET}), name)

    def test_a_mark_before_a_name_is_skipped(self):
        store = Path(self.cluster.directory, "marked.db")
        self.node.extra.update({"DATABASE_URL": None, MARK + "DATABASE_URL": f"sqlite:{store}", "gs_region": "other"})
        self.node.start()
        self.assertTrue(store.exists())


class Values(Case):
    def test_marks_and_line_ends_are_skipped(self):
        plain = {**self.node.environment(), "JWT_SECRET": SECRET, "GS_JWT_AUDIENCE": "game", "GS_JWT_ISSUER": "login",
                 "GS_CLUSTER": "game"}
        claims = {"iss": "login", "aud": "game"}
        for total, form in enumerate((MARK + "{}\r", "{}", "{}\r\n"), 1):
            self.node.extra.update({name: form.format(value) for name, value in plain.items()
                                    if name.startswith(("GS_", "JWT_")) or name.endswith("_ADDR")})
            self.node.start()
            minted = self.cluster.run("token", "--subject", "me", "--scopes", "state:read state:write", "--issuer",
                                      "login", "--audience", "game\r", JWT_SECRET=form.format(SECRET)).stdout.strip()
            self.assertEqual(self.node.write("player/ada", increment("/n"), bearer=minted).json["state"], {"n": total})
            self.assertEqual([self.node.call("GET", "/cluster", bearer=bearer).status for bearer in (
                token(**claims), token(secret=SECRET + "\r", **claims), token(secret=MARK + SECRET, **claims),
                token(iss="login", aud="game\r"))], [200, 401, 401, 401])
            self.node.stop()

    def test_other_stray_characters_are_named(self):
        for name in ("JWT_SECRET", "GS_JWT_AUDIENCE", "GS_CLUSTER", "GS_CORS_ORIGINS", "GS_KEY"):
            for form, reason in STRAYS.items():
                self.assertRegex(self.refused(**{name: form.format(SECRET)}, **{"GS_KEY_FILE": None} if name == "GS_KEY"
                                              else {}), f"{name}: the value .*{reason}", form)
        self.assertIn("GS_TRUST: the value is enclosed", self.refused(GS_TRUST=f"'{self.node.trust_line}'"))
        self.assertIn("GS_JWT_ISSUER: the value has more than one line", self.refused("--jwt-issuer", "a\nb"))
        self.assertIn("GS_SEEDS: the value has an item in quotes", self.refused(GS_SEEDS='a:1,"b:2"'))
        self.assertIn("comment", self.refused(JWT_SECRET=None, JWT_SECRET_FILE=self.save(f"{SECRET}\n# new\n")))
        for command in ("backup", "restore", "verify", "compact", "salvage", "split"):
            done = self.cluster.run(command, self.cluster.directory + "/backup", GS_DATA_DIR=f"{self.data} # ours")
            self.assertRegex(done.stderr, "GS_DATA_DIR: .*comment", command)
        done = self.cluster.run("token", "--subject", "a", "--scopes", "admin", JWT_SECRET=f'"{SECRET}"')
        self.assertEqual((done.stdout, "JWT_SECRET is enclosed in quotes" in done.stderr), ("", True), done)

    def test_small_files_have_the_same_rule(self):
        texts = {"JWT_SECRET_FILE": SECRET, "GS_KEY_FILE": Path(self.node.key_file).read_text().strip(),
                 "JWT_PUBLIC_KEY_FILE": self.node.trust_line.split()[1]}
        for name, text in texts.items():
            for form, reason in STRAYS.items():
                said = self.refused(**{name: self.save(form.format(text) + "\n")},
                                    **{"JWT_SECRET": None} if name == "JWT_SECRET_FILE" else {})
                self.assertRegex(said, "/file .*(line|" + reason + ")" if form == "\r{}" else "/file .*" + reason, name)
                self.assertNotIn(text, said)

    def test_a_revoked_id_or_key_id_with_stray_characters_is_rejected(self):
        key = base64.b64encode(SECRET.encode()).decode()
        for form, reason in (('"{}"', "quotes"), ('"{}",', "quote"), ("{},", "comma"), ("{}\u00a0", "no-break"),
                             ("{},c", "comma"), ("[{}]", "bracket"),
                             ("\u2018{}\u2019", "quotes")):
            self.assertRegex(self.refused(JWT_DENY_FILE=self.save(f"a\n{form.format('b')}\n")), f"line 2: .*{reason}")
            self.assertRegex(self.refused(JWT_KEYS_FILE=self.save(f"{form.format('k')} HS256 {key}\n")),
                             f"line 1: .*{reason}")
            done = self.cluster.run("token", "revoke", "--jti", form.format("b"), "--deny-file", self.save(""))
            self.assertNotEqual(done.returncode, 0, form)

    def test_a_secret_of_two_lines_is_used_whole(self):
        """`openssl rand -base64 64` prints two lines."""
        secret = f"{SECRET}\n{SECRET[::-1]}"
        self.node.extra.update(JWT_SECRET=None, JWT_SECRET_FILE=self.save(secret + "\n"))
        self.node.start()
        self.assertEqual(self.node.call("GET", "/cluster", bearer=token(secret=secret)).status, 200)

    def test_the_keys_file_keeps_the_tokens_of_a_secret_with_stray_characters(self):
        secret = f'"{SECRET}"'
        self.node.extra["JWT_KEYS_FILE"] = self.save(f"old HS256 {base64.b64encode(secret.encode()).decode()}\n")
        self.node.start()
        self.assertEqual(self.node.call("GET", "/cluster", bearer=token(secret=secret)).status, 200)


class StoredNames(Case):
    def test_the_stored_name_of_a_cluster_opens(self):
        """The flag creates such a store, as the variable did in earlier releases."""
        for number, name in enumerate(("game\r", '"game"', "game # ours")):
            self.node.extra.update(GS_DATA_DIR=f"{self.data}{number}", GS_CLUSTER=None)
            with mock.patch.object(self.node, "command", return_value=[*self.node.command(), "--cluster", name]):
                self.node.start()
            self.node.write("player/ada", increment("/n"))
            self.node.stop()
            self.node.extra["GS_CLUSTER"] = name
            self.node.start()
            self.assertEqual(self.node.state("player/ada"), {"n": 1})
            self.node.stop()
            renamed = self.cluster.run("serve", **{**self.node.environment(), "GS_CLUSTER": "game"})
            self.assertIn("cannot be renamed", renamed.stderr)

    def test_a_name_is_not_guessed_while_the_database_is_down(self):
        with Postgres() as server:
            self.node.extra.update(DATABASE_URL=server.create("game"), GS_CLUSTER="game\r")
            self.node.start()
            self.node.write("player/ada", increment("/n"))
            self.node.stop()
            self.node.extra["GS_CLUSTER"] = "game"
            self.node.start()
            self.assertEqual(self.node.state("player/ada"), {"n": 1})
            self.node.stop()
        self.assertRegex(self.refused(GS_CLUSTER="game\r"), "GS_CLUSTER: .*unavailable")

    def test_a_store_whose_path_has_stray_characters_is_not_replaced(self):
        for path in (f"{self.data}\r", f"{self.data} # ours"):
            os.mkdir(path)
            self.assertRegex(self.refused(GS_DATA_DIR=path), "GS_DATA_DIR: .*existing store")


if __name__ == "__main__":
    unittest.main()
