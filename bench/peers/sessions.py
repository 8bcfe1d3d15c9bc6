#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# `./dev bench sessions`: what sessions cost whose clients are away, and how they come back. Each broker in turn gets so
# many sessions with one subscription each, is started again, gets a message for very many of them, and then a crowd of
# clients returns at once while others go on with their work. Load and broker share the machine's cores, so the broker's
# CPU time stands beside every duration.
import argparse
import pathlib
import re
import shutil
import socket
import sys
import tempfile
import threading
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import measure

PORT = 21983
LOAD = brokers.BUILD / "bench/peers/bench_session_load"
OTHERS = brokers.BUILD / "bench/peers/bench_mqtt_load"
CONNECT = b"\x10\x11\x00\x04MQTT\x04\x02\x00\x00\x00\x05probe"


def parse():
    parser = argparse.ArgumentParser(prog="./dev bench sessions")
    parser.add_argument("--sessions", type=int, default=1_000_000, help="clients that are away (default 1,000,000)")
    parser.add_argument("--group", type=int, default=100_000, help="sessions that get one and the same message")
    parser.add_argument("--returning", type=int, default=19_000,
                        help="clients that come back at once (default 19,000: as many as 20,000 descriptors allow)")
    parser.add_argument("--rate", type=int, default=500, help="messages a second of the others (default 500)")
    parser.add_argument("--only", choices=["braid", "mosquitto"], help="this broker alone")
    return parser.parse_args()


class Run:
    def __init__(self, broker, options, directory):
        self.broker, self.options, self.directory = broker, options, directory
        self.figures = []

    def say(self, what, value):
        self.figures.append((what, value))
        print(f"  {what}: {value}", flush=True)

    def start(self):
        """Until a client has its CONNACK: some brokers listen before they know their sessions."""
        began = time.monotonic()
        # Braid's sessions are synced before the client hears of them, whatever is said of topics here.
        self.broker.start(self.directory, PORT, "mqtt", "memory" if self.broker.name == "braid" else "os", "0-1")
        with socket.create_connection(("127.0.0.1", PORT), timeout=brokers.START_TIMEOUT_S) as probe:
            probe.sendall(CONNECT)
            probe.recv(4)
        return time.monotonic() - began

    def usage(self):
        cpu_s, resident_kib = measure.usage(self.broker.roots())
        return cpu_s, resident_kib * 1024

    def load(self, **arguments):
        """The result of the load, and the broker's CPU time meanwhile."""
        before = self.usage()[0]
        events = measure.generate(LOAD, {"port": PORT, **arguments}, "0-1", self.broker.roots(), limit_s=7200)
        return events["result"], events["result"]["broker_cpu_s"] - before

    def longest_handler(self):
        """What else the loop's clients had to wait for, at most, since the start."""
        if self.broker.name != "braid":
            return "-"
        text = urllib.request.urlopen(f"http://127.0.0.1:{self.broker.port_of('http')}/metrics").read().decode()
        found = re.findall(r'handler_longest_seconds\{clock="cpu",handler="([^"]+)"\} (\S+)', text)
        name, seconds = max(found, key=lambda one: float(one[1]))
        return f"{float(seconds) * 1000:.1f} ms ({name})"

    def measure(self):
        options = self.options
        self.start()
        empty = self.usage()[1]
        made, cpu_s = self.load(do="make", count=options.sessions)
        self.say("sessions made a second", f"{options.sessions / made['seconds']:.0f}, {cpu_s * 1e6 / options.sessions:.0f} us of CPU each")
        time.sleep(2)
        self.say("resident, each", f"{(self.usage()[1] - empty) / options.sessions:.0f} B")

        self.broker.stop()
        seconds = self.start()
        cpu_s, resident = self.usage()
        self.say("start again, to the first CONNACK", f"{seconds:.1f} s, {cpu_s:.1f} s of CPU")
        self.say("resident behind that, each", f"{(resident - empty) / options.sessions:.0f} B")
        self.say("longest handler so far", self.longest_handler())

        self.load(do="make", count=options.group, first=options.sessions, topic="all/cmd")
        sent, cpu_s = self.load(do="send", topic="all/cmd")
        self.say(f"one message for {options.group:,}, to its PUBACK", f"{sent['seconds'] * 1000:.0f} ms, {cpu_s * 1000:.0f} ms of CPU")
        self.say("longest handler so far", self.longest_handler())

        self.load(do="send", count=options.returning, window=1000)
        others = {}
        window_s = 10
        beside = threading.Thread(target=lambda: others.update(measure.generate(
            OTHERS, dict(port=PORT, qos=1, publishers=10, subscribers=10, topics=10, window=1000, rate=options.rate,
                         warmup=2, seconds=window_s), "0-1", self.broker.roots())))
        beside.start()
        time.sleep(3)
        back, cpu_s = self.load(do="return", count=options.returning, stay=window_s)
        beside.join()
        self.say(f"{options.returning:,} clients back at once, each with its message",
                 f"{back['seconds']:.1f} s, {cpu_s:.1f} s of CPU")
        result = others["result"]
        self.say(f"p99 and longest of the others' in those {window_s} s",
                 f"{result['p99_us'] / 1000:.0f} ms, {result['max_us'] / 1000:.0f} ms")
        self.say("longest handler so far", self.longest_handler())


def main():
    options = parse()
    for kind in (brokers.Braid, brokers.Mosquitto):
        if options.only not in (None, kind.name):
            continue
        broker = kind()
        # What the journal keeps in memory of its newest part is not the sessions'.
        broker.more = ("node.loops=2", f"mqtt.max_offline_sessions={options.sessions + options.group}",
                       "storage.tail_cache_bytes=4MiB")
        print(f"{kind.name}: {broker.prepare()}", flush=True)
        directory = pathlib.Path(tempfile.mkdtemp(prefix=f"braid-sessions-{kind.name}-"))
        try:
            Run(broker, options, directory).measure()
        finally:
            broker.stop()
            shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
