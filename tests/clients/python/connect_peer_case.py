# Braid, Apache-2.0.
#
# What the tests of connectors to other brokers share: another Braid to stand there, and the trials that each family has
# to pass.
import json
import os
import shutil
import signal
import socket
import subprocess
import threading

import launch
from broker import HOST, eventually
from connect_case import LONG, ConnectCase, Load, free_port

PASSWORD = "guest"
SOON = {"retry.first": "50ms", "retry.most": "200ms"}


def number_in(value):
    return json.loads(value)["n"]


class FarBraid(launch.Broker):
    def __init__(self, *settings, users=()):
        """With users it needs a log-in, and has TLS."""
        login = ["security.authentication=required", f"security.admin_password={PASSWORD}"] if users else []
        super().__init__(os.environ["BRAID_BINARY"], ["node.loops=1", *login, *settings], tls=bool(users))
        if users:
            self.settings += [f"tls.client_ca={self.authority.certificate}", "tls.client_certificates=wanted"]
        self.start()
        for user in users:
            done = subprocess.run(
                [self.binary, "user", "create", user, "--role", "administrator", "--password-file", "-", "--broker", f"{HOST}:{self.ports['http']}"],
                input=PASSWORD, text=True, capture_output=True, env={**os.environ, "BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD})
            assert done.returncode == 0, done.stderr

    def shown_by(self, user):
        """The options of a connector that logs in by a certificate."""
        identity = self.authority.issue(user)
        return {"user": None, "password": None, "tls.enabled": True, "tls.ca": self.authority.certificate,
                "tls.certificate": identity.certificate, "tls.key": identity.key}

    def end(self):
        self.kill()
        shutil.rmtree(self.directory)


class PeerCase(ConnectCase):
    def setUp(self):
        self.start(environment={"PEER_PASSWORD": PASSWORD})

    def connector(self, preset, port, **changes):
        return self.example(preset, servers=f"{HOST}:{port}", **SOON | changes)

    def complaint(self, preset, port, **changes):
        return self.probe(self.example_settings(preset, servers=f"{HOST}:{port}", **changes))

    def complains(self, name, text):
        self.wait_for(name, lambda status: text in (status["error"] or ""))

    def assert_all_here(self, topic, count, once=False):
        numbers = lambda records: [number_in(each.value()) for each in records]
        got = numbers(self.records(topic, lambda got: len(got) >= count and len(set(numbers(got))) >= count))
        self.assertEqual(sorted(got if once else set(got)), list(range(count)))

    def kill_braid(self, name, topic, send, first=0, once=False):
        """While a source brings what send(numbers) gives to the other side, from `first` on. Returns the next number."""
        load = Load(lambda numbers: send([first + each for each in numbers]), pause_s=0.002)
        self.addCleanup(load.ending.set)
        for _ in range(5 if LONG else 1):
            before = self.wait_for(name, lambda status: True)["messages"]
            self.wait_for(name, lambda status: load.failure or status["messages"] >= before + 150)
            self.broker.restart(by_force=True)
            self.await_connect()
        count = first + load.end()
        self.assert_all_here(topic, count, once)
        return count

    def stand_still(self, server, names, poke):
        """Connectors with a timeout of a second or two. poke() gives the sinks something to send."""
        for name in names:
            self.wait_for(name, lambda status: status["messages"] > 0 and not status["error"])
        send = lambda number: (os.killpg if os.getpgid(server.process.pid) == server.process.pid else os.kill)(server.process.pid, number)
        send(signal.SIGSTOP)
        try:
            eventually(lambda: open(f"/proc/{server.process.pid}/stat").read().rpartition(") ")[2][0] == "T")
            poke()
            for name in names:  # long before the usual 30 s
                self.wait_for(name, lambda status: "does not answer" in (status["error"] or ""), 20)
        finally:
            send(signal.SIGCONT)

    def liar(self, *answers):
        """The port of a server that gives each connection these, one for each read, and then keeps it waiting."""
        port = free_port()
        listener = self.enterContext(socket.create_server((HOST, port)))

        def talk(connection):
            with connection:
                try:
                    for answer in answers:
                        connection.recv(1 << 16)
                        connection.sendall(answer)
                    while connection.recv(1 << 16):
                        pass
                except OSError:
                    pass

        def serve():
            try:
                while True:
                    threading.Thread(target=talk, args=[listener.accept()[0]], daemon=True).start()
            except OSError:
                pass

        threading.Thread(target=serve, daemon=True).start()
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)
        return port
