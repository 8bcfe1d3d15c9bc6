# Braid, Apache-2.0.
#
# What the tests of MQTT beyond the specification share: brokers with settings of their own, and the programs that stand
# before and behind them.
import contextlib
import json
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.request

import launch
from broker import HOST, eventually
from command_case import CommandCase
from mqtt_puppets import PahoPython

NO_SUBSCRIBERS, NOT_AUTHORIZED, BANNED, FILTER_INVALID, NAME_INVALID = 0x10, 0x87, 0x8A, 0x8F, 0x90
QUOTA_EXCEEDED, ADMINISTRATIVE_ACTION, RETAIN_NOT_SUPPORTED, QOS_NOT_SUPPORTED = 0x97, 0x98, 0x9A, 0x9B
USE_ANOTHER_SERVER, SERVER_MOVED, RATE_EXCEEDED = 0x9C, 0x9D, 0x9F


def setting(name, value):
    """For `--set`; JSON is YAML."""
    return f"{name}={value if isinstance(value, str) else json.dumps(value)}"


def port_of(broker, listener):
    return int(re.findall(rf"\b{listener} on \S*:(\d+)", broker.text())[-1])


def set_shared(broker, name, value):
    """None takes it back."""
    text = None if value is None else setting(name, value).partition("=")[2]
    request = urllib.request.Request(f"http://{HOST}:{broker.ports['http']}/api/v1/settings", method="PATCH",
                                     data=json.dumps({"settings": {name: text}}).encode(),
                                     headers={"Content-Type": "application/json"})
    urllib.request.urlopen(request).close()


def metric(broker, name):
    with urllib.request.urlopen(f"http://{HOST}:{broker.ports['http']}/metrics") as answer:
        rows = dict(line.rsplit(" ", 1) for line in answer.read().decode().splitlines() if line.startswith("braid_"))
    return float(rows["braid_" + name])


@contextlib.contextmanager
def standing_still(process):
    threads = lambda: pathlib.Path(f"/proc/{process.pid}/task").glob("*/stat")
    process.send_signal(signal.SIGSTOP)
    try:
        eventually(lambda: all(it.read_text().rpartition(") ")[2][0] == "T" for it in threads()), "it stands still")
        yield
    finally:
        process.send_signal(signal.SIGCONT)


class Server:
    """A program of Debian's with one file of settings, in which {port} is where it listens."""

    def __init__(self, directory, program, settings, *options):
        self.held = launch.Ports()
        self.port = self.held.numbers[0]
        file = directory / f"{program}-{self.port}.conf"
        file.write_text(settings.replace("{port}", str(self.port)))
        self.command = [shutil.which(program, path="/usr/sbin:/usr/bin"), *options, file]
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        eventually(lambda: f":{self.port:04X} 00000000:0000 0A" in open("/proc/net/tcp").read(), "it listens")

    def stop(self):
        self.process.terminate()
        self.process.wait()


def haproxy(directory, to_port, sends):
    return Server(directory, "haproxy", f"""defaults
  mode tcp
  timeout connect 10s
  timeout client 1m
  timeout server 1m
listen front
  bind {HOST}:{{port}}
  server braid {HOST}:{to_port} {sends}
""", "-db", "-f")


class MqttCase(CommandCase):
    def start(self, settings={}, tls=False):
        super().start(*(setting(*each) for each in settings.items()), tls=tls)

    def paho(self, client_id="", port=None, **options):
        client = PahoPython(port or self.broker.ports["mqtt"], client_id, **options)
        self.addCleanup(client.close)
        return client

    def subscriber(self, names, client_id="", **options):
        client = self.paho(client_id, **options)
        self.assertEqual(client.subscribe(names), 1)
        return client

    def running(self, server):
        self.addCleanup(server.stop)
        return server

    def metric(self, name):
        return metric(self.broker, name)
