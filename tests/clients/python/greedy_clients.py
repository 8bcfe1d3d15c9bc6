# Braid, Apache-2.0.
#
# Clients that make a broker keep much, or work long, for little: each is one function that does it over a plain socket
# and returns what has to stay open. Nothing in them is against its protocol. What is to be there before the others begin
# is a class.
import functools
import gzip
import socket
import struct
import time

import zstandard
from pika import frame, spec

from broker import AMQP, HOST, HTTP, KAFKA, MQTT, http, unique

PATIENCE_S = 3  # a broker that does not read any more has made its client wait, which is right
ANSWER_S = 120


def send(connection, data):
    """Sends what the broker takes; False when it stopped reading or ended the connection."""
    try:
        connection.sendall(data)
        return True
    except OSError:
        return False


def receive(connection, count):
    """Waits for so many bytes, or for the connection's end."""
    connection.settimeout(ANSWER_S)
    data = bytearray()
    try:
        while len(data) < count and (more := connection.recv(count - len(data))):
            data += more
    except ConnectionError:
        pass
    connection.settimeout(PATIENCE_S)
    return bytes(data)


def exchange(connection, data, count):
    """For who wants to be served, however long it takes."""
    connection.settimeout(ANSWER_S)
    connection.sendall(data)
    answer = receive(connection, count)
    assert len(answer) == count, "the broker ended the connection"
    return answer


def connect(port):
    connection = socket.create_connection((HOST, port), timeout=ANSWER_S)
    connection.settimeout(PATIENCE_S)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


# MQTT 3.1.1

def text(value):
    return struct.pack(">H", len(value)) + value.encode()


def packet(kind, body):
    length, size = b"", len(body)
    while True:
        size, digit = divmod(size, 128)
        length += bytes([digit | (0x80 if size else 0)])
        if not size:
            return bytes([kind]) + length + body


def mqtt(will=b"", port=MQTT):
    connection = connect(port)
    flags, payload = (2, b"") if not will else (6, text("last/word") + struct.pack(">H", len(will)) + will)
    hello = packet(0x10, text("MQTT") + bytes([4, flags, 0, 0]) + text(unique("greedy")) + payload)
    answer = exchange(connection, hello, 4)
    # When memory is short a large will may be the most that anybody keeps, even before its CONNACK.
    assert answer == b"\x20\2\0\0" or (will and answer == b"\x20\2\0\3"), answer
    return connection


def subscribe(connection, filters, qos=0):
    granted = packet(0x90, b"\0\1" + bytes([qos]) * len(filters))
    wish = packet(0x82, b"\0\1" + b"".join(text(name) + bytes([qos]) for name in filters))
    assert exchange(connection, wish, len(granted)) == granted


def wills(count):
    return [mqtt(bytes(60000)) for _ in range(count)]


class OverlappingFilters:
    """Each of 2^levels filters matches each message: a few bytes in one write are that many matches."""

    def __init__(self, levels):
        self.subscriber, self.levels = mqtt(), "abcdefghijklmnopqrstuvwxyz"[:levels]
        names = [[]]
        for level in self.levels:
            names = [name + [part] for name in names for part in (level, "+")]
        for at in range(0, len(names), 500):
            subscribe(self.subscriber, ["/".join(name) for name in names[at:at + 500]])

    def publish(self, count):
        """Later ones may find the subscriber gone: it keeps much."""
        publisher, message = mqtt(), packet(0x30, text("/".join(self.levels)) + b"x")
        send(publisher, message * count)
        assert receive(self.subscriber, len(message)) == message
        return [publisher]


class Audience:
    """Subscribers of one name, for all of whom one read of 60 KB is."""

    MESSAGES = packet(0x30, text("t") + b"x") * 10000

    def __init__(self, count):
        self.subscribers = [mqtt() for _ in range(count)]
        for subscriber in self.subscribers:
            subscribe(subscriber, ["t"])

    def publish(self):
        publisher = mqtt()
        assert send(publisher, self.MESSAGES)
        served = sum(receive(subscriber, len(self.MESSAGES)) == self.MESSAGES for subscriber in self.subscribers)
        assert served == len(self.subscribers), f"{served} subscribers got all"
        return [publisher]


class Lamps:
    """Retained messages that keep their size when they are set again. From the last name to the first: a snapshot
    that begins meanwhile would else follow them to the end, and the next be due after four times as many."""

    AT_ONCE = 1000

    def __init__(self, count, size):
        self.count, self.size, self.sent, self.publisher = count, size, 0, mqtt()
        while self.sent < count:
            self.set_some()

    def set_some(self):
        numbers = range(self.sent, self.sent + self.AT_ONCE)
        exchange(self.publisher, b"".join(
            packet(0x33, text(f"lamp/{~number % self.count:06}") + struct.pack(">H", number % 65535 + 1) + bytes(self.size))
            for number in numbers), 4 * self.AT_ONCE)
        self.sent += self.AT_ONCE


def subscribers_without_acknowledgement(messages):
    """Gets one byte of every read, whose other 60 KB go with it into one batch."""
    subscriber, publisher = mqtt(), mqtt()
    subscribe(subscriber, ["small/#"], qos=1)
    for number in range(messages):
        small = packet(0x32, text("small/one") + struct.pack(">H", number % 65535 + 1) + b"x")
        if not send(publisher, small + packet(0x30, text("large/other") + bytes(60000))):
            break
    return [subscriber, publisher]


def subscribers_that_do_not_read(count, messages):
    subscribers = [mqtt() for _ in range(count)]
    for subscriber in subscribers:
        subscribe(subscriber, ["flood"])
    publisher = mqtt()
    for _ in range(messages):
        if not send(publisher, packet(0x30, text("flood") + bytes(100000))):
            break
    return [*subscribers, publisher]


def subscriber_that_only_pings():
    """Takes nothing of what it is sent, and goes on saying that it is alive, until the broker has had enough."""
    subscriber, publisher, name = mqtt(), mqtt(), unique("unread")
    subscribe(subscriber, [name])
    exchange(publisher, packet(0x30, text(name) + bytes(100000)) * 100 + packet(0xC0, b""), 2)
    deadline = time.monotonic() + ANSWER_S
    while send(subscriber, packet(0xC0, b"")):
        assert time.monotonic() < deadline, "it is still there"
        time.sleep(0.5)
    return [subscriber, publisher]


def retained_messages(count, size):
    publisher = mqtt()
    for _ in range(count):
        if not send(publisher, packet(0x31, text(unique("retained/one")) + bytes(size))):
            break
    return [publisher]


# Kafka

def kafka_request(connection, key, version, *parts, client="greedy"):
    body = struct.pack(">hhi", key, version, 1) + text(client) + b"".join(parts)
    return send(connection, struct.pack(">i", len(body)) + body)


def kafka_answer(connection, key, version, *parts):
    """Without its correlation id."""
    body = struct.pack(">hhi", key, version, 1) + text("greedy") + b"".join(parts)
    size, _ = struct.unpack(">ii", exchange(connection, struct.pack(">i", len(body)) + body, 8))
    return exchange(connection, b"", size - 4)


def long_names(count):
    connections = [connect(KAFKA) for _ in range(count)]
    for connection in connections:
        kafka_request(connection, 18, 0, client="n" * 32000)
    return connections


def fetch_sessions(count, partitions):
    """Each remembers what its client wants of a topic that nobody has."""
    wanted = b"".join(struct.pack(">iqqi", partition, 0, 0, 1) for partition in range(partitions))
    connections = [connect(KAFKA) for _ in range(count)]
    for connection in connections:
        kafka_request(connection, 1, 7, struct.pack(">iiiibiii", -1, 0, 1, 1, 0, 0, 0, 1), text("t" * 249),
                      struct.pack(">i", partitions), wanted, struct.pack(">i", 0))
    return connections


def offsets_of_many_groups(topic, count):
    committer = connect(KAFKA)
    for _ in range(count):
        if not kafka_request(committer, 8, 2, text(unique("g" * 30000)), struct.pack(">i", -1), text(""),
                             struct.pack(">qi", -1, 1), text(topic), struct.pack(">iiq", 1, 0, 5), text("")):
            break
    return [committer]


def joins_with_large_metadata(count, size):
    members = []
    for _ in range(count):
        connection = connect(KAFKA)
        members.append(connection)
        kafka_request(connection, 11, 2, text(unique("group")), struct.pack(">ii", 60000, 1800000), text(""),
                      text("consumer"), struct.pack(">i", 1), text("range"), struct.pack(">i", size), bytes(size))
    return members


CASTAGNOLI = []
for byte in range(256):
    for _ in range(8):
        byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
    CASTAGNOLI.append(byte)


def crc32c(data):
    crc = 0xFFFFFFFF
    for value in data:
        crc = crc >> 8 ^ CASTAGNOLI[(crc ^ value) & 0xFF]
    return crc ^ 0xFFFFFFFF


def varint(value):
    """Kafka's: zigzag, seven bits a byte."""
    value, out = value << 1 ^ value >> 63, b""
    while value > 127:
        out, value = out + bytes([value & 127 | 128]), value >> 7
    return out + bytes([value])


PLAIN, GZIP, ZSTD = 0, 1, 4


@functools.cache
def batch_of_zeros(size, codec):
    """With one record of `size` zeros, of which a codec leaves some KB."""
    head = b"\0" + varint(0) + varint(0) + varint(-1) + varint(size)
    parts = [varint(len(head) + size + 1) + head, *[bytes(1 << 20)] * (size >> 20), bytes(size % (1 << 20)), varint(0)]
    if codec == ZSTD:
        squeezer = zstandard.ZstdCompressor(1).compressobj()
        records = b"".join(map(squeezer.compress, parts)) + squeezer.flush()
    else:
        records = gzip.compress(b"".join(parts), 6) if codec == GZIP else b"".join(parts)
    checked = struct.pack(">hiqqqhii", codec, 0, 1, 1, -1, -1, -1, 1) + records
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked


def produce(connection, topic, batch):
    kafka_request(connection, 0, 7, struct.pack(">hhii", -1, 1, 30000, 1), text(topic), struct.pack(">iii", 1, 0, len(batch)), batch)


def inflating_batches(topic, count, batch):
    """For a topic that has an MQTT subscriber, for whom the broker has to look inside."""
    subscriber, producer = mqtt(), connect(KAFKA)
    subscribe(subscriber, [f"{topic}/#", topic])
    for _ in range(count):
        produce(producer, topic, batch)
    return [subscriber, producer]


class Partitions:
    """As many as are wanted or as the broker allows, each with a record, so that checkpoints have to name it."""

    IN_TOPIC = 1000

    def __init__(self, wanted):
        self.connection, self.topics, self.written = connect(KAFKA), [], 0
        while self.count() < wanted and self.create(unique("wide")):
            pass
        batch = batch_of_zeros(1, PLAIN)
        self.records = b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(self.IN_TOPIC))
        for _ in self.topics:
            self.write_some()

    def count(self):
        return len(self.topics) * self.IN_TOPIC

    def create(self, topic):
        answer = kafka_answer(self.connection, 19, 2, struct.pack(">i", 1), text(topic),
                              struct.pack(">ihiiib", self.IN_TOPIC, 1, 0, 0, 1000 * ANSWER_S, 0))
        error, = struct.unpack_from(">h", answer, 10 + len(topic))
        assert error in (0, 37), answer  # INVALID_PARTITIONS: there is no room for more
        if not error:
            self.topics.append(topic)
        return not error

    def write_some(self):
        topic = self.topics[self.written % len(self.topics)]
        answer = kafka_answer(self.connection, 0, 3, struct.pack(">hhii", -1, 1, 1000 * ANSWER_S, 1), text(topic),
                              struct.pack(">i", self.IN_TOPIC), self.records)
        assert not any(error for _, error, _, _ in struct.iter_unpack(">ihqq", answer[10 + len(topic):-4]))
        self.written += 1


# AMQP 0-9-1

def method(channel, it):
    return frame.Method(channel, it).marshal()


def skip_frame(connection):
    exchange(connection, b"", struct.unpack(">bhi", exchange(connection, b"", 7))[2] + 1)


def amqp(channels=1, port=AMQP):
    connection = connect(port)
    send(connection, b"AMQP\x00\x00\x09\x01")
    skip_frame(connection)
    send(connection, method(0, spec.Connection.StartOk({}, "PLAIN", "\0guest\0guest", "en_US")))
    skip_frame(connection)
    send(connection, method(0, spec.Connection.TuneOk(channels, 131072, 0)) + method(0, spec.Connection.Open("/")))
    return connection


def bindings(count, size):
    connection, queue = amqp(), unique("bound")
    send(connection, method(1, spec.Channel.Open()) + method(1, spec.Queue.Declare(queue=queue)))
    for number in range(count):
        if not send(connection, method(1, spec.Queue.Bind(queue=queue, exchange="amq.headers", nowait=True,
                                                          arguments={"number": number, "text": "x" * size}))):
            break
    return [connection]


def bodies_begun(channels, size):
    """A message of `size` bytes that lacks its last one, on each of many channels."""
    connection = amqp(channels)
    part = bytes(131064)
    for channel in range(1, channels + 1):
        if not send(connection, method(channel, spec.Channel.Open())
                    + method(channel, spec.Basic.Publish(routing_key="nobody"))
                    + frame.Header(channel, size, spec.BasicProperties()).marshal()):
            return [connection]
    for _ in range((size - 1) // len(part)):
        for channel in range(1, channels + 1):
            if not send(connection, frame.Body(channel, part).marshal()):
                return [connection]
    return [connection]


def patterns_that_backtrack(count):
    for i in range(count):
        answer = http("PUT", f"/api/policies/%2F/slow{i}",
                      {"pattern": "^(a+)+$", "definition": {"max-length": 10}, "apply-to": "all"})
        assert answer[0] in (201, 204) or "limits.memory_budget_bytes" in answer[1]["reason"], answer
    for _ in range(count):
        http("PUT", f"/api/queues/%2F/{'a' * 60}{unique('b')}", {"durable": False, "auto_delete": True})
    return []


# HTTP

def half_a_request(count):
    connections = [connect(HTTP) for _ in range(count)]
    for connection in connections:
        send(connection, b"GET /healthz HTTP/1.1\r\nHost: ")
    return connections
