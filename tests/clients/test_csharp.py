"""The C# client under Mono: its README example, and what the conformance suite does not cover.

usage: test_csharp.py GLOBALSTATE
"""
import glob, json, os, re, shutil, socket, socketserver, ssl, subprocess, sys, tempfile, threading, time, unittest

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import REGIONS, Cluster
from support.http_client import token
from tls_proxy import TlsProxy

PROGRAM = os.path.abspath(sys.argv.pop(1))
PACKAGE = os.path.normpath(os.path.join(HERE, "..", "..", "clients", "csharp"))
SOURCES = sorted(glob.glob(os.path.join(PACKAGE, "Runtime", "*.cs")))
LAUNCHER = "-main:MonoLauncher", os.path.join(HERE, "..", "support", "MonoLauncher.cs")


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def run(*command, **environment):
    done = subprocess.run(command, env={**os.environ, "no_proxy": "*", **environment}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, encoding="utf-8", errors="replace", timeout=500)
    if done.returncode != 0:
        raise AssertionError(f"{command[0]} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


class Mono(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.out = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.compile("GlobalState.dll", "-target:library", "-r:System.Net.Http.dll", *SOURCES)
        cls.library = "-r:" + os.path.join(cls.out, "GlobalState.dll")
        cls.cases = cls.compile("Cases.exe", cls.library, *LAUNCHER, os.path.join(HERE, "CsharpCases.cs"))
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:1]))
        node = cls.node = cluster[REGIONS[0]]
        cls.urls = f"http://127.0.0.1:{node.http_port}", f"ws://127.0.0.1:{node.http_port}/stream"

    @classmethod
    def compile(cls, name, *arguments):
        path = os.path.join(cls.out, name)
        run("mcs", "-langversion:7.2", "-warn:4", "-warnaserror", "-codepage:utf8", "-out:" + path, *arguments)
        return path

    def test_the_command_of_the_readme(self):
        client = os.path.join(HERE, "..", "..", "clients", "csharp")
        command = re.search(r"`(mcs [^`]+)`", read(client, "README.md"))[1]
        with tempfile.TemporaryDirectory() as folder:
            os.symlink(os.path.join(client, "Runtime"), os.path.join(folder, "Runtime"))
            subprocess.run(command, shell=True, cwd=folder, check=True)
            self.assertIn("GlobalState.dll", os.listdir(folder))

    def case(self, name, *more, **environment):
        self.assertEqual(run("mono", self.cases, name, *self.urls, *more, TOKEN=token(), **environment), "passed\n")

    def test_readme_example(self):
        code, output = re.search(r"```csharp\n(.*?)```\n```text\n(.*?)```", read(PACKAGE, "README.md"), re.S).groups()
        source = os.path.join(self.out, "Example.cs")
        with open(source, "w", encoding="utf-8") as file:
            file.write(code)
        example = self.compile("Example.exe", self.library, *LAUNCHER, source)
        self.assertEqual(run("mono", example, self.urls[0], TOKEN=token()), output)

    def test_the_launcher_reports_failures_and_aborts_no_thread(self):
        source = os.path.join(self.out, "Exits.cs")
        with open(source, "w", encoding="utf-8") as file:
            file.write("""using System; using System.Threading;
                static class Exits { static int Main(string[] args) {
                    var started = new ManualResetEvent(false);
                    new Thread(() => {
                        try { if (args[0] != "thread") { started.Set(); Thread.Sleep(-1); } }
                        finally { throw new FormatException(); }
                    }) { IsBackground = true }.Start();
                    started.WaitOne();
                    return int.Parse(args[0]);
                } }""")
        program = self.compile("Exits.exe", *LAUNCHER, source)
        for argument, status in ("0", 0), ("3", 3), ("main", 1), ("thread", 1):
            done = subprocess.run(["mono", program, argument], capture_output=True, text=True, timeout=500)
            self.assertEqual((done.returncode, "FormatException" in done.stderr), (status, status == 1), done.stderr)

    def test_json(self):
        self.case("json")

    def test_every_operation_builder(self):
        self.case("operations")

    def test_events_reads_and_paths(self):
        self.case("builders")

    def test_routes_over_the_websocket(self):
        self.case("routes")

    def test_routes_over_http(self):
        self.case("http_routes")

    def test_callbacks_run_on_the_callers_context(self):
        self.case("context")

    def test_live_query_asks_for_a_new_token(self):
        self.case("renewal", SHORT_TOKEN=token(exp=int(time.time()) + 29))

    def test_a_slow_live_query_delays_no_other(self):
        self.case("slow")

    def test_live_queries_beyond_the_limits_of_one_socket(self):
        self.case("many")

    def test_dispose_ends_the_wait_for_a_token(self):
        self.case("dispose")

    def test_shard_clients(self):
        self.case("shards")

    def test_tls_through_the_shipped_proxy(self):
        proxy = TlsProxy(self, self.node)
        settings = self.enterContext(tempfile.TemporaryDirectory())
        self.case("untrusted", proxy.url, XDG_CONFIG_HOME=settings)
        trusted = os.path.join(settings, ".mono", "new-certs", "Trust")
        os.makedirs(trusted, exist_ok=True)
        name = run("openssl", "x509", "-noout", "-subject_hash", "-in", proxy.certificate).strip()
        shutil.copy(proxy.certificate, os.path.join(trusted, name + ".0"))
        self.case("tls", proxy.url, XDG_CONFIG_HOME=settings)
        self.assertEqual(self.node.call("GET", "/state/secret/leaked").status, 404)

    def test_writes_fail_over_after_a_closed_port_or_an_untrusted_certificate(self):
        pem = os.path.join(self.out, "untrusted.pem")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", "/CN=127.0.0.1", "-keyout", pem + ".key", "-out", pem)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem, pem + ".key")
        received = []

        def serve(connection, *_):
            try:
                with context.wrap_socket(connection, server_side=True) as tls:
                    received.append(tls.recv(4096))
            except OSError:
                pass  # The client rejected the certificate.

        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), serve))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self.case("unreachable", f"http://127.0.0.1:{closed.getsockname()[1]}",
                  f"https://127.0.0.1:{server.server_address[1]}")
        self.assertEqual(b"".join(received), b"")


class Packages(unittest.TestCase):
    def test_unity_layout(self):
        """Unity ignores an asset without a .meta file in a package that comes from git."""
        paths = glob.glob(os.path.join(PACKAGE, "*")) + glob.glob(os.path.join(PACKAGE, "Runtime", "*"))
        metas = {path for path in paths if path.endswith(".meta")}
        self.assertEqual({path + ".meta" for path in set(paths) - metas if not path.endswith("~")}, metas)
        self.assertEqual(len({re.search(r"^guid: ([0-9a-f]{32})$", read(path), re.M)[1] for path in metas}), len(metas))
        version = json.loads(read(PACKAGE, "package.json"))["version"]
        self.assertIn(f"<Version>{version}</Version>", read(PACKAGE, "NuGet~", "GlobalState.csproj"))
        self.assertEqual(json.loads(read(PACKAGE, "Runtime", "GlobalState.asmdef"))["name"], "GlobalState")

    def test_sources_use_no_reflection_and_have_short_lines(self):
        for path in SOURCES:
            self.assertNotRegex(read(path), r"Reflection|Linq\.Expressions|Activator|\bdynamic\b|.{121}", path)


if __name__ == "__main__":
    unittest.main()
