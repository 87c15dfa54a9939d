"""A Prometheus of a test's own that watches a cluster with the project's rules: on loopback, with its own folder."""
import json
import pathlib
import shutil
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request

import yaml

from support.cluster import free_port
from support.waits import wait_for_progress

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"
# These alerts depend on the machine that runs the test.
MACHINE = {"GlobalStateStoreSlow", "GlobalStateDiskFull", "GlobalStateDiskFills", "GlobalStateOverload",
           "GlobalStateQueue"}


class Prometheus:
    """With the example of a configuration, and rules that wait for nothing."""

    def __init__(self, cluster, scrape="1s", processes=None):
        """`processes` maps names to the processes of one region with standbys, which replace the cluster's nodes."""
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="gs-prometheus-"))
        self.port, self.process = free_port(), None
        config = yaml.safe_load((DEPLOY / "prometheus/prometheus.yml").read_text(encoding="utf-8"))
        rules = yaml.safe_load((DEPLOY / "prometheus/alerts.yml").read_text(encoding="utf-8"))
        config["global"] = {"scrape_interval": scrape, "scrape_timeout": scrape, "evaluation_interval": scrape}
        job = config["scrape_configs"][0]
        if processes:
            job["static_configs"] = [{"labels": {"instance": node.region, "process": name}}
                                     for name, node in processes.items()]
        for target in job["static_configs"]:
            node = processes[target["labels"]["process"]] if processes else cluster[target["labels"]["instance"]]
            target["targets"] = [f"127.0.0.1:{node.http_port}"]
        for group in rules["groups"]:
            for rule in group["rules"]:
                rule["for"] = "1s"
        self.write("prometheus.yml", config)
        self.write("alerts.yml", rules)

    def write(self, name, document):
        (self.folder / name).write_text(yaml.safe_dump(document), encoding="utf-8")

    def __enter__(self):
        guard = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                [*guard, "prometheus", f"--config.file={self.folder / 'prometheus.yml'}",
                 f"--storage.tsdb.path={self.folder / 'data'}", f"--web.listen-address=127.0.0.1:{self.port}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for_progress(lambda: f"Prometheus is ready: {self.log()}", self.ready)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def log(self):
        return (self.folder / "log").read_text(encoding="utf-8", errors="replace")[-2000:]

    def ready(self):
        assert self.process.poll() is None, f"Prometheus has ended: {self.log()}"
        try:
            return bool(self.get("query", query="vector(1)"))
        except OSError:
            return False

    def get(self, what, **parameters):
        """The data of an answer of its API."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        address = f"http://127.0.0.1:{self.port}/api/v1/{what}?{urllib.parse.urlencode(parameters)}"
        with direct.open(address, timeout=10) as answer:
            return json.load(answer)["data"]

    def query(self, expression):
        """[(labels, value)], without those that are no number."""
        found = self.get("query", query=expression, time=time.time())["result"]
        return [(one["metric"], float(one["value"][1])) for one in found if one["value"][1] != "NaN"]

    def alerts(self):
        """Those that fire: {(name, instance, peer)}."""
        return {(alert["labels"]["alertname"], alert["labels"].get("instance", ""), alert["labels"].get("peer", ""))
                for alert in self.get("alerts")["alerts"] if alert["state"] == "firing"}
