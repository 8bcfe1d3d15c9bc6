# Braid, Apache-2.0.
#
# Real database servers for the tests of connectors, each in a folder of its own, with a password and TLS, and asked by
# its makers' own client. With BRAID_DATABASES they are those that databases/prepare.py has brought.
import contextlib
import glob
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

from authority import Authority
from broker import HOST, eventually
from connect_case import PATIENCE_S, ConnectCase, Server, free_port

BROUGHT = pathlib.Path(os.environ["BRAID_DATABASES"]) if os.environ.get("BRAID_DATABASES") else None
PASSWORD = "s3cret 'of\\ ours"


def output_of(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=3 * PATIENCE_S, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command[0]}: {done.stderr}{done.stdout}")
    return done.stdout


class Database(Server):
    def prepare(self, owner=None):
        """`owner`: who runs a server that refuses to be root."""
        self.port, self.folder = free_port(), pathlib.Path(tempfile.mkdtemp(prefix="braid-database-"))
        self.authority, self.stranger = Authority(self.folder, "ours"), Authority(self.folder, "strangers")
        self.identity = self.authority.issue("server", address=HOST)
        self.client = self.authority.issue("certified")
        self.as_owner = {"user": owner, "cwd": self.folder} if owner and os.geteuid() == 0 else {}
        for each in (self.identity.key, self.client.key):
            os.chmod(each, 0o600)
        for each in (self.folder, self.identity.key) if self.as_owner else ():
            shutil.chown(each, owner)

    def tls(self, **more):
        return {"tls.enabled": True, "tls.ca": self.authority.certificate} | {f"tls.{name}": value for name, value in more.items()}

    def answers(self):
        try:
            self.ping()
            return True
        except AssertionError:
            time.sleep(0.05)
            return False

    def signal_all(self, number):
        """PostgreSQL's children have process groups of their own. Their parent is halted, so that none is missed."""
        pid = self.process.pid
        os.kill(pid, signal.SIGSTOP)
        children = [int(each) for path in glob.glob(f"/proc/{pid}/task/*/children") for each in pathlib.Path(path).read_text().split()]
        for each in [*children, pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(each, number)
        return children

    def kill(self):
        if self.process and self.process.poll() is None:
            children = self.signal_all(signal.SIGKILL)
            self.process.wait()
            eventually(lambda: not any(map(runs, children)), "the end of the server's children")

    @contextlib.contextmanager
    def frozen(self):
        self.signal_all(signal.SIGSTOP)
        try:
            yield
        finally:
            self.signal_all(signal.SIGCONT)

    def remove(self):
        self.kill()
        self.log.close()
        shutil.rmtree(self.folder)


def runs(pid):
    try:
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False


class Postgres(Database):
    """Without syncs unless told: what a killed process has written is kept all the same."""

    def __init__(self, *settings):
        self.prepare("postgres")
        self.programs, data = pathlib.Path(max(glob.glob("/usr/lib/postgresql/*/bin"))), self.folder / "data"
        output_of(self.programs / "initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "admin", data, **self.as_owner)
        (data / "pg_hba.conf").write_text("host all admin 127.0.0.1/32 trust\nhostssl all certified 127.0.0.1/32 cert\n"
                                          "host all all 127.0.0.1/32 scram-sha-256\n")
        settings = [f"listen_addresses={HOST}", f"port={self.port}", "unix_socket_directories=", "wal_level=logical", "fsync=off",
                    "max_replication_slots=30", "timezone=Asia/Tokyo", "dynamic_shared_memory_type=mmap", "ssl=on",
                    f"ssl_cert_file={self.identity.certificate}", f"ssl_key_file={self.identity.key}",
                    f"ssl_ca_file={self.authority.certificate}", *settings]
        super().__init__([self.programs / "postgres", "-D", data, *(f"--{each}" for each in settings)], self.port, self.answers,
                         **self.as_owner)
        self.start()
        self.sql(f"CREATE ROLE braid LOGIN REPLICATION PASSWORD $${PASSWORD}$$; CREATE ROLE certified LOGIN IN ROLE braid;"
                 "GRANT ALL ON SCHEMA public TO braid; GRANT ALL ON DATABASE postgres TO braid", role="admin")

    def ping(self):
        self.sql("SELECT 1", role="admin")

    def sql(self, text, role="braid"):
        """Rows of texts."""
        lines = output_of(self.programs / "psql", "-XqAt", "-F", "\x1f", "-R", "\x1e", "-P", "null=NULL", "-v", "ON_ERROR_STOP=1",
                          f"host={HOST} port={self.port} user=admin dbname=postgres sslmode=disable client_encoding=UTF8",
                          input=f"SET ROLE {role}; SET TimeZone = UTC; {text}")
        return [tuple(line.split("\x1f")) for line in lines[:-1].split("\x1e") if line]

    def settings(self):
        return {"host": HOST, "port": self.port, "database": "postgres", "user": "braid", "password": PASSWORD}


class MySql(Database):
    """MariaDB, or MySQL itself. It is lax, as many are: the connector has to ask for strictness."""

    def __init__(self):
        self.prepare()
        common = ["--no-defaults", f"--datadir={self.folder}/data", *(["--user=root"] if os.geteuid() == 0 else [])]
        if BROUGHT:
            program, own = BROUGHT / "mysql/bin/mysqld", ["--mysqlx=OFF", "--skip-log-bin"]
            output_of(program, *common, "--initialize-insecure")
        else:
            program, own = "/usr/sbin/mariadbd", ["--innodb-log-file-size=16M", "--debug-no-sync"]
            output_of("mariadb-install-db", *common, *own, "--auth-root-authentication-method=normal", "--skip-test-db")
        super().__init__([program, *common, *own, f"--bind-address={HOST}", f"--port={self.port}", f"--socket={self.folder}/socket",
                          "--sql-mode=", "--default-time-zone=+09:00", "--max-allowed-packet=512K", "--character-set-server=utf8mb4",
                          "--innodb-flush-log-at-trx-commit=2", f"--ssl-cert={self.identity.certificate}",
                          f"--ssl-key={self.identity.key}", f"--ssl-ca={self.authority.certificate}"], self.port, self.answers)
        self.start()
        password = PASSWORD.replace("\\", "\\\\")
        self.sql(f'CREATE DATABASE shop; CREATE USER braid@"{HOST}" IDENTIFIED BY "{password}"; CREATE USER certified@"{HOST}" REQUIRE X509;'
                 f'GRANT ALL ON shop.* TO braid@"{HOST}", certified@"{HOST}"', "mysql")

    def ping(self):
        self.sql("SELECT 1", "mysql")

    def sql(self, text, database="shop"):
        lines = output_of("mariadb", "--no-defaults", f"--socket={self.folder}/socket", "-uroot", "-NB", "--default-character-set=utf8mb4",
                          database, input=f"SET time_zone = '+00:00'; {text}")
        plain = lambda cell: "\\".join(part.replace("\\n", "\n").replace("\\t", "\t") for part in cell.split("\\\\"))
        return [tuple(map(plain, line.split("\t"))) for line in lines.split("\n") if line]

    def settings(self):
        return {"host": HOST, "port": self.port, "database": "shop", "user": "braid", "password": PASSWORD}


class PowerCut:
    """Stands before a server. Of the first client that says `word` the server hears no more, not even that it has gone."""

    def __init__(self, target, word):
        self.target, self.word, self.left_open = target, word, None
        self.listener = socket.create_server((HOST, 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        if self.left_open:
            self.left_open.close()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.pass_on, args=self.listener.accept()[:1], daemon=True).start()

    def pass_on(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection((HOST, self.target)) as server:
            while data := (speaker := select.select([client, server], [], [])[0][0]).recv(1 << 20):
                if self.word in data and not self.left_open:
                    self.left_open = server.dup()
                    return
                (server if speaker is client else client).sendall(data)


class DatabaseCase(ConnectCase):
    """A server for the class, and a broker for each test. `TYPE` is the preset."""

    URL_EXTRAS = {}

    @classmethod
    def setUpClass(cls):
        cls.server = cls.make_server()
        cls.addClassCleanup(cls.server.remove)

    def setUp(self):
        self.start(environment={"DB_PASSWORD": PASSWORD})

    def sink_settings(self, name, **more):
        return {"name": name, "type": self.TYPE, "from.topics": name, "from.start": "earliest", "batch.time": "5ms",
                "retry.first": "50ms", "retry.most": "200ms"} | self.server.settings() | more

    def sink(self, name, records=(), partitions=1, **more):
        """Of a topic of that name, which has the records first: so they come in one batch."""
        self.produce(self.topic(name, partitions), records)
        self.apply(self.sink_settings(name, **more))
        self.drained(name)
        return name

    def assert_takes_url(self, url):
        """The URL has `{password}` for the password, and replaces all options that name the server."""
        password = "".join(f"%{byte:02X}" for byte in PASSWORD.encode())
        settings = self.sink_settings("by-url", **self.URL_EXTRAS, url=url.format(password=password, host=HOST, port=self.server.port))
        for replaced in self.server.settings():
            del settings[replaced]
        self.produce(self.topic("by-url"), ['{"n": 7}'])
        self.drained(self.apply(settings))
        self.assertNotIn(password, json.dumps(self.status("by-url")))

    def read_again(self, name):
        """As after a crash that has lost the commit."""
        self.braid("connect", "pause", name)
        self.wait_for(name, lambda status: status["state"] == "paused")
        self.braid("connect", "reset", name, "--to", "earliest", "--yes")
        self.wait_for(name, lambda status: status["lag"])
        self.braid("connect", "resume", name)
        self.drained(name)

    def assert_gives_up_on_frozen_server(self, name, record, said):
        """The connector has `timeout: 1s`. Nothing but that can end its call."""
        with self.server.frozen():
            self.produce(name, [record])
            self.await_complaint(name, said)
        self.drained(name)

    def await_complaint(self, name, said):
        """Sooner than the usual timeout of 30 s."""
        eventually(lambda: said in self.logs(name) or time.sleep(0.1), lambda: self.logs(name), 25)
