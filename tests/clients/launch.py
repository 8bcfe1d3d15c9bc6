#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# The clients are programs of other languages, and each of them would have to start, find and end a broker. This does it
# for all: it starts the real binary on free ports with a data directory of its own, runs one command with the addresses
# in its environment, and ends the broker by its process id. It fails if the command fails, or if the broker does not end
# with exit code 0; what the broker logged is shown then.
#
#   launch.py --braid BINARY [--tls] [--set a.b=c]... -- COMMAND [ARGUMENTS]
#
# The command finds in its environment
#   BRAID_HOST, BRAID_KAFKA, BRAID_MQTT, BRAID_AMQP, BRAID_HTTP   the address, and the port of each protocol
#   BRAID_KAFKA_TLS and so on, BRAID_CA               with --tls: the TLS ports, and who signed for `localhost`
#   BRAID_BINARY                                      the binary, for its commands (`braid topic create`)
#   BRAID_DIRECTORY                                   has the broker's `log` and its `data`
#   BRAID_CONTROL                                     a port that takes one line, `restart` (in order) or `crash` (kill -9
#                                                     and start), and answers `ok` when the broker is ready again; or
#                                                     `pid`, which it answers
#
# With BRAID_CLUSTER=1 in its own environment the ports are those of a node that keeps nothing, in front of three that do;
# `restart` and `crash` then meet the one of these that leads. With BRAID_AMQP_ACROSS_NODES=1 too, BRAID_AMQP_PORTS has the
# AMQP ports of all four.
import argparse
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

START_TIMEOUT_S = 60
STOP_TIMEOUT_S = 60
LOG_LINES_SHOWN = 80


def is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


class Ports:
    """Four ports that no other test has, for as long as this process lives; tests/e2e/support/ports.hpp says how."""

    COUNT = 4

    def __init__(self):
        while True:
            # Below those that outgoing connections get: none of them may hold one while the broker is down.
            first = 10000 + self.COUNT * random.randrange(5000)
            self.numbers = range(first, first + self.COUNT)
            self.name = socket.socket(socket.AF_UNIX)
            try:
                self.name.bind(f"\0braid-test-ports-{first}")
            except OSError:
                continue
            if all(is_free(port) for port in self.numbers):
                return


class Broker:
    """One broker process; every start after the first uses the same ports, so that clients find it again."""

    def __init__(self, binary, settings, tls=False):
        self.binary = binary
        self.settings = settings
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="braid-clients-"))
        self.log = self.directory / "log"
        self.held = Ports()
        self.ports = dict(zip(("mqtt", "kafka", "amqp", "http"), self.held.numbers))
        self.process = None
        self.host, self.before_command = "127.0.0.1", []
        self.tls_ports = {}
        if tls:
            self.add_tls()

    def add_tls(self):
        from authority import Authority  # slow to load, and most suites do without

        self.authority = Authority(self.directory, "tests")
        identity = self.authority.issue("localhost", address="127.0.0.1")
        self.held_for_tls = Ports()
        self.tls_ports = dict(zip(self.ports, self.held_for_tls.numbers))
        self.settings = [f"tls.certificate={identity.certificate}", f"tls.key={identity.key}", *self.settings]

    def text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def launch(self):
        settings = [f"storage.path={self.directory}/data", "kafka.group_initial_rebalance_delay=0ms"]
        settings += [f"listeners.{name}.port={port}" for name, port in self.ports.items()]
        settings += [f"listeners.{name}.tls_port={port}" for name, port in self.tls_ports.items()]
        arguments = [*self.before_command, self.binary, "serve"]
        for setting in settings + self.settings:
            arguments += ["--set", setting]
        self.logged = len(self.text())
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self):
        self.launch()
        self.wait_until(self.is_ready)

    def is_ready(self):
        return "; ready" in self.text()[self.logged:]

    def wait_until(self, condition):
        deadline = time.monotonic() + START_TIMEOUT_S
        while not condition():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError("the broker did not start")
            time.sleep(0.02)

    def stop(self):
        """SIGTERM; the exit code."""
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.kill()
            raise RuntimeError("the broker did not stop")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def freeze(self):
        """Until SIGCONT. Its threads go on for a moment after the signal was sent."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def restart(self, by_force):
        if by_force:
            self.kill()
        elif (code := self.stop()) != 0:
            raise RuntimeError(f"the broker ended with exit code {code}")
        self.start()


class Entrance(Broker):
    def __init__(self, binary, settings, tls=False):
        super().__init__(binary, [*settings, "node.id=4", "node.roles=broker"], tls)
        self.keepers = [Broker(binary, [*self.settings[:-2], f"node.id={number}"]) for number in (1, 2, 3)]
        self.held_for_nodes = Ports()
        seeds = ",".join(f"127.0.0.1:{port}" for port in self.held_for_nodes.numbers[:3])
        for node, port in zip([*self.keepers, self], self.held_for_nodes.numbers):
            node.ports["cluster"] = port
            node.settings.append(f"cluster.seeds={seeds}")
        for node in self.keepers if tls else []:
            node.held_for_tls = Ports()
            node.tls_ports = dict(zip(self.tls_ports, node.held_for_tls.numbers))

    def status(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['http']}/api/v1/cluster") as answer:
            return json.load(answer)

    def leader(self):
        return next((self.keepers[each["id"] - 1] for each in self.status()["nodes"] if each["shards"] == "leader"), None)

    def is_whole(self):
        leader = self.leader()
        return leader and self.status()["state"] == "healthy" and "and runs the cluster's services" in leader.text()[leader.logged:]

    def start(self):
        for node in self.keepers:
            node.launch()
        super().start()
        self.wait_until(self.is_whole)

    def restart(self, by_force):
        leader = self.leader()
        leader.kill() if by_force else leader.stop()
        self.wait_until(lambda: self.leader() not in (leader, None))
        leader.start()
        self.wait_until(self.is_whole)


def control(broker):
    """A server that takes the orders of the tests, one connection for each."""

    class Order(socketserver.StreamRequestHandler):
        def handle(self):
            order = self.rfile.readline().strip().decode()
            try:
                if order == "pid":
                    self.wfile.write(f"{broker.process.pid}\n".encode())
                    return
                if order not in ("restart", "crash"):
                    raise RuntimeError(f"unknown order {order!r}")
                broker.restart(by_force=order == "crash")
                self.wfile.write(b"ok\n")
            except RuntimeError as error:
                self.wfile.write(f"{error}\n".encode())

    server = socketserver.TCPServer(("127.0.0.1", 0), Order)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def run(broker, command):
    broker.start()
    server = control(broker)
    environment = dict(os.environ, BRAID_HOST="127.0.0.1", BRAID_BINARY=broker.binary, BRAID_DIRECTORY=str(broker.directory),
                       BRAID_CONTROL=str(server.server_address[1]))
    for name, port in broker.ports.items():
        environment[f"BRAID_{name.upper()}"] = str(port)
    if os.environ.get("BRAID_AMQP_ACROSS_NODES"):
        environment["BRAID_AMQP_PORTS"] = ",".join(str(node.ports["amqp"]) for node in [broker, *broker.keepers])
    for name, port in broker.tls_ports.items():
        environment[f"BRAID_{name.upper()}_TLS"] = str(port)
    if broker.tls_ports:
        environment["BRAID_CA"] = broker.authority.certificate
    code = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL).returncode
    if broker.process.poll() is not None:
        raise RuntimeError(f"the broker ended by itself with exit code {broker.process.returncode}")
    stopped = broker.stop()
    if stopped != 0:
        raise RuntimeError(f"the broker ended with exit code {stopped}")
    return code


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--braid", required=True)
    parser.add_argument("--tls", action="store_true")
    parser.add_argument("--set", action="append", default=[], dest="settings")
    parser.add_argument("command", nargs="+")
    options = parser.parse_args()
    # A signal ends this script as an exception does, so that the broker is ended as well (ctest's time-out).
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))

    broker = (Entrance if os.environ.get("BRAID_CLUSTER") else Broker)(options.braid, options.settings, options.tls)
    code = 1
    try:
        code = run(broker, options.command)
    except RuntimeError as error:
        print(f"launch: {error}", file=sys.stderr)
    finally:
        for node in [broker, *getattr(broker, "keepers", [])]:
            if node.process is not None and node.process.poll() is None:
                node.kill()
            if code != 0:
                tail = node.text().splitlines()[-LOG_LINES_SHOWN:]
                print("launch: the last lines of the broker's log", *tail, sep="\n  ", file=sys.stderr)
            shutil.rmtree(node.directory, ignore_errors=True)
    return code


if __name__ == "__main__":
    sys.exit(main())
