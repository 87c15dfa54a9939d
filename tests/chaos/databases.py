"""A region's PostgreSQL: a single server, or two servers under Patroni with the shipped deploy/patroni.yml."""
import base64
import http.client
import json
import shutil
from typing import List, Optional

from machines import Machine, Subnet
from patience import until
from support.sandbox import HOME, POSTGRES_BIN, tool
from services import Service, Supervisor
from transport import TIMEOUT_SECONDS

PASSWORD = "chaos"  # valid only inside the sandbox
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
PATRONI_PORT = 8008


def as_server(machine: Machine, *command: str) -> List[str]:
    """Wraps a command so that it runs as `postgres`, with a socket directory and IPC objects of its own."""
    shutil.chown(machine.disk, "postgres")
    script = 'mount -t tmpfs sockets /run/postgresql && exec "$@"'
    return ["unshare", "--mount", "--ipc", "sh", "-c", script, "-", *AS_POSTGRES, *command]


class Database:
    """The node connects as the role `globalstate`, which owns the database `region` and is not a superuser."""

    servers: List[Service]

    def url(self, user: str = "globalstate", name: str = "region") -> str:
        hosts = ",".join(server.machine.address for server in self.servers)
        return f"postgres://{user}:{PASSWORD}@{hosts}/{name}?target_session_attrs=read-write"

    def sql(self, statements: str, name: str = "postgres") -> str:
        rows: str = tool("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", self.url("postgres", name), text=statements,
                         PGCONNECT_TIMEOUT="10")
        return rows

    def start(self) -> None:
        for server in self.servers:
            server.start()
        until("the database accepts the node's role", lambda: self.sql(
            f"DROP ROLE IF EXISTS globalstate; CREATE ROLE globalstate LOGIN PASSWORD '{PASSWORD}'; SELECT 1;"))
        until("the database is created", self.recreate)

    def recreate(self) -> bool:
        """Replaces the region's database with an empty one."""
        self.sql("DROP DATABASE IF EXISTS region WITH (FORCE); CREATE DATABASE region OWNER globalstate;")
        return True

    def primary(self) -> Optional[Service]:
        """The server that accepts writes, if the database is ready for the next fault."""
        return self.servers[0]


class SingleServer(Database):
    def __init__(self, region: str, network: Subnet, supervisor: Supervisor) -> None:
        machine = network.add(f"{region}-db")
        self.data = machine.disk / "data"
        # With small log files, a full disk stops the log too, and not only the growth of tables.
        command = as_server(machine, "postgres", "-D", str(self.data), "-h", machine.address, "--min_wal_size=2MB")
        self.servers = [supervisor.add(machine.name, machine, command)]

    def start(self) -> None:
        tool(*AS_POSTGRES, "initdb", "-D", str(self.data), "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync",
             "--wal-segsize=1")
        (self.data / "pg_hba.conf").write_text("host all all all trust\n")
        super().start()


def call_patroni(server: Service, method: str, path: str, body: Optional[str] = None,
                 timeout: float = TIMEOUT_SECONDS) -> bool:
    """Whether the request succeeded. Patroni responds with HTTP/1.0, which the tests' strict client rejects."""
    credentials = base64.b64encode(f"patroni:{PASSWORD}".encode()).decode()
    connection = http.client.HTTPConnection(server.machine.address, PATRONI_PORT, timeout=timeout)
    try:
        connection.request(method, path, body, {"Authorization": f"Basic {credentials}"})
        response = connection.getresponse()
        response.read()
        return response.status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


class Patroni(Database):
    def __init__(self, region: str, network: Subnet, supervisor: Supervisor) -> None:
        machine = network.add(f"{region}-etcd")
        etcd = f"{machine.address}:2379"
        self.etcd = supervisor.add(machine.name, machine, [
            "etcd", "--enable-v2=true", f"--data-dir={machine.disk}/data", f"--listen-client-urls=http://{etcd}",
            f"--advertise-client-urls=http://{etcd}", "--heartbeat-interval=500", "--election-timeout=2500"])
        self.servers = []
        for machine in (network.add(f"{region}-db1"), network.add(f"{region}-db2")):
            self.servers.append(supervisor.add(
                machine.name, machine, as_server(machine, "patroni", str(HOME / "patroni.yml")), HOME=str(machine.disk),
                PATRONI_SCOPE=region, PATRONI_NAME=machine.name, PATRONI_ETCD_HOSTS=etcd,
                PATRONI_POSTGRESQL_CONNECT_ADDRESS=f"{machine.address}:5432",
                PATRONI_RESTAPI_CONNECT_ADDRESS=f"{machine.address}:{PATRONI_PORT}",
                PATRONI_POSTGRESQL_DATA_DIR=f"{machine.disk}/data", PATRONI_POSTGRESQL_BIN_DIR=POSTGRES_BIN,
                PATRONI_POSTGRESQL_PGPASS=f"{machine.disk}/pgpass", PATRONI_SUPERUSER_PASSWORD=PASSWORD,
                PATRONI_REPLICATION_PASSWORD=PASSWORD, PATRONI_RESTAPI_PASSWORD=PASSWORD))

    def start(self) -> None:
        self.etcd.start()
        super().start()
        until("Patroni has a synchronous standby", self.primary)

    @staticmethod
    def has_role(server: Service, role: str) -> bool:
        return call_patroni(server, "GET", f"/{role}")

    def other(self, server: Service) -> Service:
        return self.servers[1 - self.servers.index(server)]

    def primary(self) -> Optional[Service]:
        return next((server for server in self.servers
                     if self.has_role(server, "primary") and self.has_role(self.other(server), "sync")), None)

    def switch_over(self, primary: Service) -> bool:
        change = {"leader": primary.name, "candidate": self.other(primary).name}
        return call_patroni(primary, "POST", "/switchover", json.dumps(change), timeout=60)
