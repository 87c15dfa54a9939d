"""A page that uses the client, in a Chromium of its own: what a browser allows is known to a browser only."""
import contextlib, functools, http.server, json, os, queue, shutil, subprocess, tempfile, threading

# It talks to nobody but the page's server and the nodes: no updates, no names of the outside.
QUIET = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1"]
PAGE = """<!doctype html><script type="module">
const { regions, token, playerToken } = %s;
const tell = (what) => fetch("/told", { method: "POST", body: JSON.stringify(what) });
try {
    const { GlobalState, op, playerId } = await import("/index.js");
    const player = new GlobalState({ regions, token: playerToken });
    const own = player.subscribe({ aggregates: [{ type: "hero", id: "ada" }] });
    await own.ready;
    await player.patchState("hero", "ada", [op.set("/theme", 2n ** 60n + 1n)]);
    const { state, conflicts } = await player.getState("hero", "ada");
    const other = await player.getState("hero", "bob").catch(({ code }) => code);
    await tell({ name: own.states.get("hero/ada").state.name, theme: String(state.theme), conflicts, other,
        id: playerId("ada") });
    player.close();
    const gs = new GlobalState({ regions, token });
    const players = gs.subscribe({ aggregates: [{ type: "player", id: "*" }] }, {
        change: ({ aggregateId, state, merged }) => tell({ aggregateId, state, merged }),
        lost: (cause) => tell({ lost: cause.message }),
    });
    await players.ready;
    const ada = await gs.patchState("player", "ada", [{ op: "increment", path: "/gold", by: 5 }]);
    await tell({ etag: ada.etag !== "", causalToken: gs.causalToken !== undefined });
} catch (error) {
    await tell({ error: String(error) });
}
</script>"""


class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/":
            super().do_GET()
            return
        text = (PAGE % json.dumps(self.server.settings)).encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self):
        self.server.told.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def find():
    return shutil.which("chromium") or shutil.which("google-chrome")


@contextlib.contextmanager
def site(folder):
    """The folder's files, and the page at "/"; `told` is a queue of what the page says."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=folder))
    server.daemon_threads, server.told, server.settings = True, queue.Queue(), None
    server.url = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()


@contextlib.contextmanager
def browse(url, *flags):
    alone = ["--no-sandbox"] if os.geteuid() == 0 else []  # as root it does not start otherwise
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        process = subprocess.Popen([find(), *QUIET, *alone, *flags, f"--user-data-dir={profile}", url],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            yield
        finally:
            process.terminate()
            process.wait()
