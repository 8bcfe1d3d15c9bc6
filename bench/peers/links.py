# Braid, Apache-2.0.
"""Measures links: the use of a thin line, the bytes for each reading beside Mosquitto's bridge, and memory."""

import argparse
import contextlib
import json
import pathlib
import random
import re
import shutil
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

import brokers
from paho.mqtt import client as mqtt

import launch
from line import HOST, Line

LINE_BYTES_PER_S, DELAY_S = 256_000 // 8, 0.3
LINKS_OF_AN_EDGE = 50


def reading(number: int, dice: random.Random) -> tuple[str, str]:
    """Returns an MQTT topic, and about 100 bytes of JSON."""
    machine = f"press-{dice.randrange(50):02}"
    return f"sensors/{machine}", json.dumps(
        {
            "id": machine,
            "time": 1_800_000_000_000 + 10 * number + dice.randrange(10),
            "celsius": round(dice.gauss(60, 5), 2),
            "bar": round(dice.gauss(4, 0.3), 3),
            "rpm": dice.randrange(900, 1500),
            "state": "running",
        },
        separators=(",", ":"),
    )


def wait(condition: Callable[[], object], timeout_s: float = 300) -> None:
    deadline = time.monotonic() + timeout_s
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.05)


def request(broker: launch.Broker, path: str, body: object = None) -> Any:
    message = urllib.request.Request(
        f"http://{HOST}:{broker.ports['http']}{path}",
        None if body is None else json.dumps(body).encode(),
        {"Content-Type": "application/json"},
    )
    with urllib.request.urlopen(message) as answer:
        return json.load(answer)


def api(broker: launch.Broker, path: str, body: object = None) -> Any:
    return request(broker, f"/api/v1/{path}", body)


def resident_kb(broker: launch.Broker) -> int:
    return (
        int(re.findall(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{broker.process.pid}/status").read_text())[0])
        * 1024
        // 1000
    )


class Bench(contextlib.ExitStack):
    def __init__(self, binary: str) -> None:
        super().__init__()
        self.binary = binary

    def braid(self, *settings: str) -> launch.Broker:
        broker = launch.Broker(self.binary, list(settings))
        self.callback(shutil.rmtree, broker.directory)
        broker.start()
        self.callback(broker.kill)
        return broker

    def line(self, port: int, delay_s: float, bytes_per_s: float = 0) -> Line:
        return self.enter_context(contextlib.closing(Line(port, bytes_per_s, delay_s)))

    def link(self, edge: launch.Broker, port: int, name: str = "cloud", site: str = "plant7") -> None:
        api(
            edge,
            "links",
            {"name": name, "to": f"http://{HOST}:{port}", "site": site, "push": ["sensors"], "pull": ["commands"]},
        )

    def mosquitto(self, more: str = "") -> int:
        with socket.create_server((HOST, 0)) as probe:
            port: int = probe.getsockname()[1]
        settings = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory())) / "mosquitto.conf"
        settings.write_text(
            f"listener {port} {HOST}\nallow_anonymous true\nmax_queued_messages 0\n"
            f"max_inflight_messages 1000\nlog_dest none\n{more}"
        )
        process = self.enter_context(subprocess.Popen([brokers.debian("mosquitto", "mosquitto"), "-c", settings]))
        self.callback(process.terminate)
        wait(lambda: brokers.accepts(port))
        return port

    def client(self, port: int) -> mqtt.Client:
        client = mqtt.Client()
        client.max_inflight_messages_set(500)
        client.connect(HOST, port)
        client.loop_start()
        self.callback(client.loop_stop)
        self.callback(client.disconnect)
        return client

    def braid_pair(self, delay_s: float, bytes_per_s: float = 0) -> tuple[int, Line, int]:
        """Returns the edge's MQTT port, the line, and the cloud's MQTT port."""
        cloud, edge = self.braid(), self.braid()
        for topic in "sensors", "commands":
            api(cloud, "topics", {"name": topic})
        line = self.line(cloud.ports["http"], delay_s, bytes_per_s)
        self.link(edge, line.port)
        return edge.ports["mqtt"], line, cloud.ports["mqtt"]

    def mosquitto_pair(self, delay_s: float) -> tuple[int, Line, int]:
        cloud = self.mosquitto()
        line = self.line(cloud, delay_s)
        return (
            self.mosquitto(f"connection cloud\naddress {HOST}:{line.port}\nrestart_timeout 1\ntopic sensors/# out 1\n"),
            line,
            cloud,
        )

    def publish(self, port: int, count: int, per_s: float = 0) -> None:
        client, dice, began = self.client(port), random.Random(1), time.monotonic()
        for number in range(count):
            time.sleep(max(0, began + number / per_s - time.monotonic()) if per_s else 0)
            sent = client.publish(*reading(number, dice), qos=1)
            if number % 500 == 0 or number == count - 1:
                sent.wait_for_publish()

    def bytes_per_reading(self, pair: tuple[int, Line, int], count: int, per_s: float) -> float:
        """Counts both directions. Without a rate, the readings are a backlog."""
        edge, line, cloud = pair
        arrived: list[None] = []
        reader = self.client(cloud)
        reader.on_message = lambda *_: arrived.append(None)
        reader.subscribe("sensors/#", 1)
        wait(lambda: line.down_bytes)
        time.sleep(3)
        before = line.up_bytes + line.down_bytes
        if not per_s:
            line.cut()
        self.publish(edge, count, per_s)
        line.restore()
        wait(lambda: len(arrived) >= count)
        return (line.up_bytes + line.down_bytes - before) / count


def wire_bytes(binary: str) -> Iterator[str]:
    for name, count, per_s, delay_s in (
        ("a backlog", 20_000, 0, 0),
        ("100 a second, 600 ms", 1500, 100, DELAY_S),
        ("100 a second, no delay", 1500, 100, 0),
        ("1 a second", 15, 1, DELAY_S),
    ):
        with Bench(binary) as bench:
            ours, theirs = (
                bench.bytes_per_reading(pair(delay_s), count, per_s)
                for pair in (bench.braid_pair, bench.mosquitto_pair)
            )
        yield f"bytes for a reading, {name}: {ours:.0f}; Mosquitto's bridge {theirs:.0f}"


def line_use(binary: str) -> Iterator[str]:
    with Bench(binary) as bench:
        edge, line, _ = bench.braid_pair(DELAY_S, LINE_BYTES_PER_S)
        line.cut()
        bench.publish(edge, 80_000)
        before = line.up_bytes
        line.restore()
        wait(lambda: line.up_bytes > before + 10_000)
        before, began = line.up_bytes, time.monotonic()
        time.sleep(30)
        used = (line.up_bytes - before) / (time.monotonic() - began) / LINE_BYTES_PER_S
        yield f"use of a line of 256 kbit/s with 600 ms of round trip: {used:.0%}"


def memory(binary: str, sites: int) -> Iterator[str]:
    with Bench(binary) as bench:
        cloud, first = bench.braid(), bench.braid()
        for topic in "sensors", "commands":
            api(cloud, "topics", {"name": topic})
        bench.link(first, cloud.ports["http"])
        bench.publish(first.ports["mqtt"], 10)
        time.sleep(10)
        yield f"an idle edge: {resident_kb(first) / 1000:.1f} MB"
        before = resident_kb(cloud)
        for start in range(0, sites, LINKS_OF_AN_EDGE):
            edge = bench.braid()
            for number in range(start, min(sites, start + LINKS_OF_AN_EDGE)):
                bench.link(edge, cloud.ports["http"], f"link{number}", f"site{number}")
            bench.publish(edge.ports["mqtt"], 10)
        wait(lambda: sum(it["end"] for it in api(cloud, "topics/sensors")["partitions"]) >= 10 * sites)
        time.sleep(10)
        yield f"each of {sites} sites in the cloud: {(resident_kb(cloud) - before) / sites:.0f} kB"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=str(brokers.BUILD / "braid"))
    parser.add_argument("--sites", type=int, default=1000)
    parser.add_argument("--only", choices=("bytes", "line", "memory"))
    options = parser.parse_args()
    parts = {
        "bytes": wire_bytes(options.binary),
        "line": line_use(options.binary),
        "memory": memory(options.binary, options.sites),
    }
    for name, results in parts.items():
        for result in results if options.only in (None, name) else ():
            print(result, flush=True)


if __name__ == "__main__":
    main()
