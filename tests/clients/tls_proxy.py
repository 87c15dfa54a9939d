"""HAProxy with deploy/haproxy.cfg and a self-signed certificate, in front of one node."""
import http.client, os, pathlib, ssl, subprocess, tempfile

from support.ports import free_port
from support.waits import wait_for_progress

CONFIGURATION = pathlib.Path(__file__).resolve().parents[2] / "deploy/haproxy.cfg"


class TlsProxy:
    """Runs until the end of the test. `settings` are environment variables of the proxy."""

    def __init__(self, test, node, **settings):
        folder, self.port = test.enterContext(tempfile.TemporaryDirectory()), free_port()
        self.url, self.certificate = f"https://127.0.0.1:{self.port}", os.path.join(folder, "proxy.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-nodes", "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-keyout", self.certificate + ".key", "-out", self.certificate],
                       check=True, capture_output=True)
        settings.update(GS_PROXY_BIND=f"127.0.0.1:{self.port}", GS_PROXY_CERT=self.certificate,
                        GS_PROXY_NODE=f"127.0.0.1:{node.http_port}", PATH=os.environ["PATH"] + ":/usr/sbin")
        self.process = test.enterContext(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "haproxy", "-f", CONFIGURATION], env=settings))
        test.addCleanup(self.process.kill)
        wait_for_progress("the proxy", self.serves, 120)

    def serves(self):
        assert self.process.poll() is None, "the proxy has exited"
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=90,
                                                 context=ssl.create_default_context(cafile=self.certificate))
        try:
            connection.request("GET", "/health")
            return connection.getresponse().status == 200
        except ConnectionError:
            return False
        finally:
            connection.close()
