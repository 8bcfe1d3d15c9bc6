# Braid, Apache-2.0.
#
# Who has fallen behind gets the rest without saying a word that it does not owe. Libraries hide a broker that waits for
# one: their pings wake it. So these are plain sockets, for each way to read, over each transport, with backlogs on both
# sides of every mark. The broker's send buffer is 256 KiB, and a consumer's window so much smaller that a backlog
# can come to rest between two marks.
#
# A way to read is a generator: it subscribes and has its messages published, yields, and then reads them.
import base64
import functools
import os
import socket
import ssl
import struct
import unittest
import uuid

from pika import frame, spec

import amqp10_wire as wire
import greedy_clients as greedy
import kafka_groups
import kafka_requests
from broker import HOST, eventually, http, unique
from greedy_clients import method, packet, text

PATIENCE_S = 40
BODY = b"<body>".ljust(16 << 10, b".")
COUNTS = (6, 10, 16, 24, 110)  # of messages; the system takes a few, and retained ones are looked up by the hundred


class Line:
    """A connection of which the system buffers little, on either side."""

    def __init__(self, protocol, transport):
        self.is_framed = False
        if "websocket" in transport and protocol not in ("mqtt", "amqp"):
            raise NotImplementedError  # there is no such cell in the table
        port = "http" if "websocket" in transport and protocol == "mqtt" else protocol
        self.socket, self.unread = socket.socket(), bytearray()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(PATIENCE_S)
        self.socket.connect((HOST, int(os.environ[f"BRAID_{port.upper()}{'_TLS' * ('tls' in transport)}"])))
        if "tls" in transport:
            self.socket = trust().wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")
        if "websocket" in transport:
            self.get("/mqtt", "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13",
                     f"Sec-WebSocket-Key: {'A' * 22}==", f"Sec-WebSocket-Protocol: {protocol}")
            self.is_framed = True

    def get(self, path, *fields):
        self.send("\r\n".join([f"GET {path} HTTP/1.1", "Host: localhost", *fields, "", ""]).encode())
        assert (status := self.input.readline()).split()[1] in (b"101", b"200"), status
        while self.input.readline().strip():
            pass

    def send(self, *parts):
        data = b"".join(parts)
        if self.is_framed:
            data = b"".join(bytes([0x82, 128 | len(part := data[at:at + 125])]) + bytes(4) + part for at in range(0, len(data), 125))
        self.socket.sendall(data)

    def exactly(self, count):
        assert len(data := self.input.read(count)) == count, "the broker ended the connection"
        return data

    def take(self, count):
        while len(self.unread) < count:
            size = self.exactly(2)[1] if self.is_framed else count - len(self.unread)
            if self.is_framed and size >= 126:
                size = int.from_bytes(self.exactly(2 if size == 126 else 8))
            self.unread += self.exactly(size)
        data = bytes(self.unread[:count])
        del self.unread[:count]
        return data

    def __del__(self):
        if hasattr(self, "input"):
            self.input.close(), self.socket.close()


@functools.cache
def trust():
    return ssl.create_default_context(cafile=os.environ["BRAID_CA"])


# MQTT

def publish(topics, retain=False):
    with greedy.mqtt() as publisher:
        greedy.exchange(publisher, b"".join(packet(0x34 | retain, text(topic) + struct.pack(">H", number) + BODY)
                                            for number, topic in enumerate(topics, 1)), 4 * len(topics))
        greedy.exchange(publisher, b"".join(packet(0x62, struct.pack(">H", number + 1)) for number in range(len(topics))), 4 * len(topics))


def mqtt(transport, name, count, qos, stored=False, prefix="", retained=False):
    """It owes nothing, but where a share's megabyte of unacknowledged messages is reached."""
    line = Line("mqtt", transport)
    line.send(packet(0x10, text("MQTT") + bytes([4, 0 if stored else 2, 0, 0]) + text(name)))
    assert line.take(4) == b"\x20\2\0\0"
    if retained:
        publish([f"{name}/{number}" for number in range(count)], retain=True)
    line.send(packet(0x82, b"\0\1" + text(f"{prefix}{name}/#") + bytes([qos])))
    assert line.take(5) == b"\x90\3\0\1" + bytes([qos])
    if not retained:
        publish([f"{name}/live"] * count)
    yield
    owed = []
    for _ in range(count):
        kind, *digits = line.take(4)
        rest = line.take(sum((digit & 127) << 7 * at for at, digit in enumerate(digits)))
        assert kind >> 4 == 3 and rest.endswith(BODY)
        owed.append(packet(0x40, rest[-len(BODY) - 2:-len(BODY)]))
        if prefix and len(owed) == 50:
            line.send(*owed)
            owed.clear()


# AMQP

def until(line, wanted):
    """The next frame of 0-9-1 of this kind, or with this method."""
    while True:
        head = line.take(7)
        it = frame.decode_frame(head + line.take(int.from_bytes(head[3:]) + 1))[1]
        if isinstance(it := getattr(it, "method", it), wanted):
            return it
        assert not isinstance(it, (spec.Connection.Close, spec.Channel.Close)), it


def channel(transport):
    line = Line("amqp", transport)
    line.send(b"AMQP\0\0\x09\1")
    until(line, spec.Connection.Start)
    line.send(method(0, spec.Connection.StartOk({}, "PLAIN", "\0guest\0guest", "en_US")))
    until(line, spec.Connection.Tune)
    line.send(method(0, spec.Connection.TuneOk(1, 131072, 0)), method(0, spec.Connection.Open("/")), method(1, spec.Channel.Open()))
    until(line, spec.Channel.OpenOk)
    return line


def queue(name, kind):
    """Returns what fills it."""
    line = channel("plain")
    line.send(method(1, spec.Confirm.Select()), method(1, spec.Queue.Declare(queue=name, durable=True, arguments={"x-queue-type": kind})))
    until(line, spec.Queue.DeclareOk)

    def fill(count):
        line.send((method(1, spec.Basic.Publish(routing_key=name)) + frame.Header(1, len(BODY), spec.BasicProperties()).marshal()
                   + frame.Body(1, BODY).marshal()) * count)
        while until(line, spec.Basic.Ack).delivery_tag < count:
            pass
    return fill


def amqp(transport, name, count, prefetch=0, kind="classic"):
    """It acknowledges only when its prefetch is used up."""
    if "websocket" in transport:
        raise NotImplementedError
    fill, line = queue(name, kind), channel(transport)
    line.send(method(1, spec.Basic.Qos(prefetch_count=prefetch)),
              method(1, spec.Basic.Consume(queue=name, no_ack=not prefetch)))
    until(line, spec.Basic.ConsumeOk)
    fill(count)
    yield
    for tag in range(1, count + 1):
        assert until(line, frame.Body).fragment == BODY
        if prefetch and tag % prefetch == 0:
            line.send(method(1, spec.Basic.Ack(tag, multiple=True)))


def amqp10(transport, name, count, settled=False, kind="classic"):
    def up_to(wanted):
        while (head := line.take(8)).startswith(b"AMQP") or (it := wire.decoded(line.take(int.from_bytes(head[:4]) - 8))).name != wanted:
            pass
        return it

    fill, line = queue(name, kind), Line("amqp", transport)
    line.send(wire.opening(window=100000), wire.receiver(0, f"/queues/{name}", settled=settled),
              wire.flow(0, 0, 100000, window=100000))
    up_to("attach")
    fill(count)
    yield
    for _ in range(count):
        assert up_to("transfer").payload.endswith(BODY)


# Kafka and HTTP

@functools.cache
def batch():
    return greedy.batch_of_zeros(len(BODY), greedy.PLAIN)


def topic(name):
    assert http("POST", "/api/v1/topics", {"name": name, "partitions": 1})[0] < 300


def produce(name, count):
    with greedy.connect(greedy.KAFKA) as producer:
        for _ in range(count):
            greedy.produce(producer, name, batch())
        for _ in range(count):
            answer = greedy.exchange(producer, b"", int.from_bytes(greedy.exchange(producer, b"", 4)))
            assert answer[18 + len(name):][:2] == b"\0\0", answer


def batches_in_answer(line):
    return line.take(int.from_bytes(line.take(4))).count(batch()[17:])


def fetches(transport, name, count):
    """All are asked for at once, each for two batches."""
    line = Line("kafka", transport)
    topic(name), produce(name, count)
    for offset in range(0, count, 2):
        greedy.kafka_request(line.socket, 1, 4, struct.pack(">iiiibi", -1, 0, 1, 1 << 20, 0, 1), text(name),
                             struct.pack(">iiqi", 1, 0, offset, 2 * len(batch())))
    yield
    assert sum(batches_in_answer(line) for _ in range(0, count, 2)) == count


def share_fetches(transport, name, count):
    """Two at once would not both bring records. So it is one, and a request behind it that has to be answered too."""
    def fetch(epoch):
        wanted = struct.pack(">6i", epoch, 1000 * PATIENCE_S, 1, 1 << 24, count, count)
        body = struct.pack(">hhihx", 78, 1, 1, -1) + (bytes([len(name) + 1]) + name.encode()) * 2 + wanted + b"\1\1\0"
        line.send(struct.pack(">i", len(body)), body)
        greedy.kafka_request(line.socket, 18, 0)

    line, epoch = Line("kafka", transport), 1
    topic(name)
    topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(http("GET", f"/api/v1/topics/{name}")[1]["topic"]["id"] + "=="))
    told = kafka_requests.ask(line.socket, "IncrementalAlterConfigs", 1, resource_type=32, resource_name=name,
                              name="share.auto.offset.reset", config_operation=0, value="earliest")
    assert kafka_requests.found(told, "error_code") == [0], told
    for request in ("ShareGroupHeartbeat", "ShareFetch"):
        eventually(lambda: kafka_groups.ask(line.socket, request, 1, name, topic_id) == 0, request)
    produce(name, count)
    fetch(epoch)
    yield
    while count := count - batches_in_answer(line) - batches_in_answer(line):
        fetch(epoch := epoch + 1)


def tail(transport, name, count, of):
    line = Line("http", transport)
    if of == "topic":
        topic(name)
        path, fill = f"topics/{name}/tail?", functools.partial(produce, name)
    elif of == "queue":
        path, fill = f"queues/%2F/{name}/tail?", queue(name, "classic")
    else:
        path, fill = f"mqtt/tail?name={name}&", lambda count: publish([name] * count)
    line.get(f"/api/v1/{path}max_value_bytes={len(BODY)}", "Authorization: Basic " + base64.b64encode(b"guest:guest").decode())
    assert b"event: ready\n" in line.input
    fill(count)
    yield
    for _ in range(count):
        assert any(len(each) > len(BODY) for each in line.input)


# Of QoS 0 only retained messages wait for a reader.
WAYS = [*((mqtt, dict(qos=qos, stored=stored)) for qos in (1, 2) for stored in (False, True)),
        *((mqtt, dict(qos=1, stored=stored, prefix="$share/g/")) for stored in (False, True)),
        *((mqtt, dict(qos=qos, stored=stored, retained=True)) for qos in (0, 1) for stored in (False, True)),
        (amqp, {}), (amqp, dict(prefetch=20)), (amqp, dict(prefetch=1000)), (amqp, dict(prefetch=1000, kind="stream")),
        (amqp10, {}), (amqp10, dict(settled=True)), (amqp10, dict(kind="stream")),
        (fetches, {}), (share_fetches, {}), *((tail, dict(of=of)) for of in ("topic", "queue", "mqtt"))]


class Backlogs(unittest.TestCase):
    def test_a_reader_that_was_behind_and_says_nothing_gets_the_rest(self):
        for way, options in WAYS:
            for transport in ("plain", "tls", "websocket", "websocket over tls"):
                with self.subTest(way.__name__, transport=transport, **options):
                    readers = [way(transport, unique("behind"), count, **options) for count in COUNTS]
                    try:
                        for reader in readers:
                            next(reader)
                    except NotImplementedError:
                        continue
                    for reader in reversed(readers):
                        next(reader, None)
