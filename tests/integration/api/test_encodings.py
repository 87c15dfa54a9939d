"""Bodies, messages and files from other tools: a byte-order mark and CRLF are accepted, other encodings are named.

usage: test_encodings.py GLOBALSTATE"""
import base64, gzip, json, os, subprocess, sys, unittest

from support.cluster import SECRET, Cluster, token, wait_for
from support.websocket import TEXT, WebSocket

PROGRAM = sys.argv.pop(1)
MARK = "\ufeff"
SECOND_KEY = "a second key of exactly 32 bytes"
LISTS = ("GS_TRUST_FILE", "JWT_KEYS_FILE", "JWT_DENY_FILE")
WIDE = [(mark, name) for name in ("UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE") for mark in ("", MARK)]


def windows(text):
    return (MARK + text.replace("\n", "\r\n")).encode()


def foreign(text):
    """The text in other encodings, each with the name that the error must contain. Latin-1 gets a no-break space."""
    wide = [((mark + text).encode(name), name) for mark, name in WIDE]
    return [*wide, (("\xa0" + text).encode("latin-1"), "Latin-1")]


class Encodings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """The node reads all its files with a mark and CRLF."""
        cls.cluster = Cluster(PROGRAM, ("eu-west",), start=False)
        cls.addClassCleanup(cls.cluster.close)
        cls.node = cls.cluster["eu-west"]
        with open(cls.node.key_file) as file:
            key = file.read()
        cls.texts = {"GS_KEY_FILE": key, "GS_TRUST_FILE": cls.node.trust_line + "\n", "JWT_SECRET_FILE": SECRET + "\n",
                     "JWT_PUBLIC_KEY_FILE": cls.node.trust_line.split()[1] + "\n", "JWT_DENY_FILE": "stolen\n",
                     "JWT_KEYS_FILE": f"second HS256 {base64.b64encode(SECOND_KEY.encode()).decode()}\n"}
        cls.node.extra = {name: cls.save(name, windows(text)) for name, text in cls.texts.items()}
        cls.node.extra["JWT_SECRET"] = None
        cls.node.start()
        cls.url = f"http://127.0.0.1:{cls.node.http_port}"

    @classmethod
    def save(cls, name, data):
        path = os.path.join(cls.cluster.directory, name)
        with open(path, "wb") as file:
            file.write(data)
        return path

    def test_bodies(self):
        ops = [{"op": "set", "path": "/name", "value": "Zoë"}]
        for method, path, body, status in (
                ("PUT", "/state/player/a", {"name": "Zoë"}, 201), ("PATCH", "/state/player/a", {"ops": ops}, 200),
                ("POST", "/events", {"aggregateType": "player", "aggregateId": "a", "eventType": "e", "ops": ops}, 201),
                ("POST", "/state/read", {"aggregates": []}, 200), ("PUT", "/schema/guild", {"fields": {}}, 200),
                ("PUT", "/subscriptions/mail", {}, 201), ("POST", "/subjects/x/ban", {"reason": "Zoë"}, 200)):
            text = json.dumps(body, ensure_ascii=False, indent=1) + "\n"
            for data, name in foreign(text):
                answer = self.node.call(method, path, data)
                self.assertEqual(answer.status, 400, answer)
                self.assertIn(name, answer.json["detail"])
            answer = self.node.call(method, path, windows(text))
            self.assertEqual(answer.status, status, answer)
        self.assertEqual(self.node.state("player/a"), {"name": "Zoë"})
        problem = self.node.call("PUT", "/state/player/a", '{"name":"Zoë"}'.encode("latin-1")).json
        self.assertEqual((problem["code"], problem["field"]), ("invalid_utf8", "/name"))
        self.assertRegex(problem["detail"], r"byte 11 \(0xEB\).*Latin-1")
        self.assertEqual(self.node.call("POST", "/subscriptions/mail/take", windows("")).status, 200)

    def test_a_retry_may_differ_by_the_mark(self):
        body = '{"ops":[{"op":"increment","path":"/n","by":1}]}'
        for data in (windows(body), body.encode()):
            answer = self.node.call("PATCH", "/state/player/b", data, {"Idempotency-Key": "k"})
            self.assertEqual(answer.json["state"], {"n": 1})

    def test_websocket_messages(self):
        text = json.dumps({"subscribe": {"id": "s", "aggregates": [{"type": "player", "id": "c"}]}}) + "\n"
        for data, name in [(windows(text), "snapshot"), *foreign(text)]:
            socket = WebSocket(self.node.http_port, token())
            self.addCleanup(socket.close)
            socket.send_frame(TEXT, data)
            while name[:6].encode() not in (payload := socket.read_frame()[1]):
                self.assertNotIn(b"error", payload)

    def test_files_of_the_node(self):
        self.assertEqual(self.node.call("GET", "/cluster", bearer=token(jti="stolen")).status, 401)
        second = token(secret=SECOND_KEY, header={"alg": "HS256", "kid": "second"})
        self.assertEqual(self.node.call("GET", "/cluster", bearer=second).status, 200)
        other = Cluster(PROGRAM, ("eu-west",), start=False, JWT_SECRET=None,
                        JWT_SECRET_FILE=self.node.extra["JWT_SECRET_FILE"])
        self.addCleanup(other.close)
        for setting, text in self.texts.items():
            for data, name in foreign(text if setting != "JWT_KEYS_FILE" else " " + text):
                if (setting, name) == ("JWT_SECRET_FILE", "Latin-1"):
                    continue  # a secret may be arbitrary bytes
                done = other.run("serve", **{**other["eu-west"].environment(), setting: self.save("foreign", data)})
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stderr, f"foreign.*{name}", setting)

    def test_what_is_not_text_stays_accepted(self):
        path = self.save("comment", f"# Zürich\n{self.node.trust_line}\n".encode("latin-1"))
        self.assertIn("eu-west", self.cluster.run("trust", "list", "--file", path).stdout)
        path = self.save("binary", b"\xff\xfe" + bytes(range(128, 160)))
        done = self.cluster.run("token", "--subject", "a", "--scopes", "player", "--secret-file", path)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_files_of_commands(self):
        trace = "".join(json.dumps({"aggregateType": "traced", "aggregateId": name, "eventType": "e", "ops": [
            {"op": "set", "path": "/x", "value": 1}]}) + "\n" for name in "ab") + "\n"
        access = ("--url", self.url, "--token-file")
        for text, pack, arguments in (
                (token() + "\n", bytes, ("status", *access)),
                (trace, bytes, ("replay", *access, self.cluster.token_file)),
                (trace, gzip.compress, ("replay", *access, self.cluster.token_file)),
                (self.texts["GS_TRUST_FILE"], bytes, ("trust", "revoke", "--region", "eu-west", "--file")),
                ("stolen\n", bytes, ("token", "revoke", "--jti", "lost", "--deny-file"))):
            for data, name in foreign(text):
                self.assertIn(name, self.cluster.run(*arguments, self.save("input", pack(data))).stderr, arguments)
            done = self.cluster.run(*arguments, self.save("input", pack(windows(text))))
            self.assertEqual(done.returncode, 0, done)
        wait_for("the trace is applied", lambda: len(self.node.states("traced")) == 2)
        minted = self.cluster.run("token", "--subject", "a", "--scopes", "admin", "--secret-file",
                                  self.node.extra["JWT_SECRET_FILE"]).stdout.strip()
        self.assertEqual(self.node.call("GET", "/cluster", bearer=minted).status, 200)

    def test_line_endings(self):
        files = {name: self.save("cr-" + name, (f"# first\n {text} \n" if name in LISTS else text + "\n")
                                 .replace("\n", "\r").encode())
                 for name, text in self.texts.items() if name != "JWT_SECRET_FILE"}
        files["JWT_DENY_FILE"] = self.save("mixed", f"# ids\r a\rb\r\n{MARK}c\nd 99999999999\n".encode())
        with Cluster(PROGRAM, ("eu-west",), **files) as other:
            node = other["eu-west"]
            self.assertEqual([node.call("GET", "/cluster", bearer=token(jti=jti)).status
                              for jti in (*"abcd", "99999999999")], [401] * 4 + [200])
            second = token(secret=SECOND_KEY, header={"alg": "HS256", "kid": "second"})
            self.assertEqual(node.call("GET", "/cluster", bearer=second).status, 200)
        path = self.save("appended", b"# ids\n" + "stolen\r\n".encode("UTF-16LE"))
        self.assertRegex(self.cluster.run("token", "revoke", "--jti", "a", "--deny-file", path).stderr,
                         "line 2.*UTF-16")

    def test_token_files(self):
        def status(text):
            return self.cluster.run("status", "--url", self.url, "--token-file", self.save("bearer", windows(text)))

        self.assertEqual(status(f"{token()}\n\n").returncode, 0)
        self.assertIn("bearer ends with a space", status(f"{token()} \n").stderr)
        self.assertIn("bearer is enclosed in quotes", status(f'"{token()}"\n').stderr)
        self.assertIn("bearer has more than one line", status(f"{token()[:40]}\n{token()[40:]}\n").stderr)

    def test_a_json_error_names_its_line(self):
        folder = os.path.join(self.cluster.directory, "schemas")
        os.mkdir(folder)
        for end in ("\n", "\r\n", "\r"):
            self.save("schemas/a.json", (MARK + end.join(("{", ' "fields": {', '  "/é": ?}}'))).encode())
            done = self.cluster.run("schema", "apply", folder, "--url", self.url, "--token-file",
                                    self.cluster.token_file)
            self.assertRegex(done.stderr, r"a.json is not valid JSON: .* \(line 3, column 9\)")

    def test_a_token_on_standard_input(self):
        def revoke(data):
            return subprocess.run([PROGRAM, "token", "revoke", "-", "--deny-file", self.save("denied", b"")],
                                  input=data, capture_output=True, timeout=60)

        self.assertEqual(revoke(windows(token(jti="a") + "\n")).returncode, 0)
        self.assertIn(b"UTF-16LE", revoke((MARK + token(jti="a")).encode("UTF-16LE")).stderr)


if __name__ == "__main__":
    unittest.main()
