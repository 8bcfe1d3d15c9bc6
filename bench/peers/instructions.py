# Braid, Apache-2.0.
#
# What a message costs on Braid's hot paths, in instructions (by callgrind) and in system calls (by strace): figures that
# neither other processes nor the clock's speed touch. A path is run twice with windows of different length, and the
# difference of the counts is divided by the difference of the messages, so that starting and stopping do not count. Both
# tools slow the broker down so much that its clients always have the next messages ready for it: what a read brings is
# about the same each time.
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

import brokers
import measure


@dataclasses.dataclass(frozen=True)
class Path:
    title: str
    protocol: str
    durability: str
    arguments: dict


PATHS = [
    Path("MQTT QoS 0, publish to one subscriber", "mqtt", "memory",
         dict(qos=0, publishers=1, subscribers=1, topics=1, payload=64, window=20)),
    Path("MQTT QoS 1, 50 pairs, publish to deliver", "mqtt", "memory",
         dict(qos=1, publishers=50, subscribers=50, topics=50, payload=64, window=20)),
    Path("MQTT QoS 1, one message at a time", "mqtt", "memory",
         dict(qos=1, publishers=1, subscribers=1, topics=1, payload=64, window=1)),
    Path("MQTT QoS 1 into a topic, durability os", "mqtt", "os",
         dict(qos=1, publishers=10, subscribers=10, topics=10, payload=64, window=20)),
    Path("MQTT QoS 2, 10 pairs", "mqtt", "memory",
         dict(qos=2, publishers=10, subscribers=10, topics=10, payload=64, window=20)),
    Path("MQTT QoS 1, 10 pairs of sessions that last", "mqtt", "sync",
         dict(qos=1, publishers=10, subscribers=10, topics=10, payload=64, window=20, lasting=1)),
    Path("MQTT QoS 2, 10 pairs of sessions that last", "mqtt", "sync",
         dict(qos=2, publishers=10, subscribers=10, topics=10, payload=64, window=20, lasting=1)),
    Path("MQTT QoS 0, one to 200, each delivery", "mqtt", "memory",
         dict(qos=0, publishers=1, subscribers=200, topics=1, fan=200, payload=64, window=20)),
    Path("MQTT QoS 1, a shared group of 10", "mqtt", "memory",
         dict(qos=1, publishers=10, subscribers=10, topics=10, payload=64, window=20, filter="shared")),
    Path("Kafka produce, acks=all, durability os, 100 B", "kafka", "os",
         dict(partitions=1, payload=100, window=5000, consumers=0, batch=100)),
    Path("Kafka produce and fetch, durability os, 100 B", "kafka", "os",
         dict(partitions=1, payload=100, window=5000, batch=100)),
    Path("Kafka produce, one record at a time", "kafka", "os",
         {"partitions": 1, "payload": 100, "window": 1, "consumers": 0, "synchronous": 1, "linger-ms": 0}),
    Path("MQTT QoS 1 in, Kafka group out, 64 B", "across", "os",
         dict(publishers=10, topics=10, partitions=1, payload=64, window=100)),
    Path("AMQP transient, publish to deliver, 16 B", "amqp", "memory", dict(payload=16, window=100)),
    Path("AMQP persistent, publish to acknowledgement, 16 B", "amqp", "sync", dict(payload=16, window=100, persistent=1)),
    Path("AMQP persistent, one message at a time", "amqp", "sync", dict(payload=16, window=1, persistent=1)),
    Path("AMQP transient, to ten queues, each delivery", "amqp", "memory", dict(payload=64, window=100, subscribers=10, fan=10)),
    Path("AMQP persistent, to ten queues, each delivery", "amqp", "sync",
         dict(payload=64, window=100, subscribers=10, fan=10, persistent=1)),
]
SHORT_S, LONG_S = 1, 4


@dataclasses.dataclass(frozen=True)
class Cost:
    """Of one message."""
    instructions: float
    calls: float


class Watched(brokers.Braid):
    """A broker under a tool that leaves a file with a count when it ends. Its binary may be another revision's."""

    def __init__(self, binary):
        super().__init__()
        self.binary = binary

    def command(self, directory, port, protocol, durability):
        command, environment = super().command(directory, port, protocol, durability)
        self.output = directory / "counts"
        return [*self.tool(), *command], environment

    def tool(self):
        raise NotImplementedError

    def counted(self):
        """Of the whole run, threads together."""
        raise NotImplementedError

    def found(self, pattern):
        found = re.findall(pattern, self.output.read_text(errors="replace"), re.M)
        if not found:
            raise measure.Failed("nothing was counted")
        return max(map(int, found))


class Callgrind(Watched):
    def tool(self):
        # Its start would take longer than all the rest.
        return ["valgrind", "--tool=callgrind", "-q", "--instr-atstart=no", f"--callgrind-out-file={self.output}"]

    def after_start(self, directory, port, protocol, durability):
        super().after_start(directory, port, protocol, durability)
        subprocess.run(["callgrind_control", "-i", "on", str(self.process.pid)], check=True, capture_output=True)

    def counted(self):
        return self.found(r"^(?:summary|totals): (\d+)")


class Strace(Watched):
    def tool(self):
        # In a session of its own: the process that is told to end is the broker, and what is killed behind it its group.
        # The CPU clock is asked once in a millisecond of work, and under this tool everything takes many times as long.
        return ["strace", "-DDD", "-f", "-c", "-e", "trace=!clock_gettime", "-o", self.output]

    def counted(self):
        # The last line has the sum; strace writes it a moment after the broker has ended.
        until = time.monotonic() + brokers.STOP_TIMEOUT_S
        while not (self.output.exists() and " total" in self.output.read_text()) and time.monotonic() < until:
            time.sleep(0.05)
        return self.found(r"^100\.00 +\S+ +\S+ +(\d+) .*total$")


def once(watched, path, seconds, binary, ports):
    """What was counted, and the messages of a run."""
    broker = watched(binary)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="braid-peers-count-"))
    try:
        port = ports[path.protocol]
        broker.start(directory, port, path.protocol, path.durability, "0")
        arguments = {**path.arguments, "port": port, "warmup": 0, "seconds": seconds}
        if path.protocol == "across":
            arguments["kafka-port"] = port + 1
        if path.protocol in ("kafka", "across"):
            arguments["topic-config"] = broker.topic_config(path.durability)
        # Whatever else the machine does, the clients have to be quicker than a broker under such a tool.
        first = ["nice", "-n", "-15"] if os.geteuid() == 0 else []
        events = measure.generate(brokers.BUILD / f"bench/peers/bench_{path.protocol}_load", arguments, "1",
                                  broker.roots(), first=first)
        broker.stop()
        return broker.counted(), events["result"]["all_messages"]
    finally:
        broker.stop()
        shutil.rmtree(directory, ignore_errors=True)


def of_one_message(watched, path, binary, ports):
    """Raises measure.Failed or RuntimeError when the path is not served."""
    few, many = (once(watched, path, seconds, binary, ports) for seconds in (SHORT_S, LONG_S))
    if many[1] <= few[1]:
        raise measure.Failed("a longer run brought no more messages")
    return (many[0] - few[0]) / (many[1] - few[1])


def cost(path, binary, ports):
    return Cost(of_one_message(Callgrind, path, binary, ports), of_one_message(Strace, path, binary, ports))


def count(ports):
    """[(title, instructions per message)]; a path that Braid does not serve is left out, and said to be."""
    try:
        brokers.debian("valgrind", "valgrind")
    except brokers.Absent as why:
        print(f"peers: no instructions are counted: {why}", flush=True)
        return []
    counted = []
    for path in PATHS:
        try:
            counted.append((path.title, of_one_message(Callgrind, path, brokers.Braid.binary, ports)))
        except (measure.Failed, RuntimeError) as why:
            print(f"  {path.title}: not counted: {why}", flush=True)
            continue
        print(f"  {path.title}: {counted[-1][1]:.0f} instructions", flush=True)
    return counted
