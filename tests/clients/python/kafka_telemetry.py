# Braid, Apache-2.0.
#
# The two requests of KIP-714, which kafka-python lacks, and as much of OpenTelemetry's metrics as the tests push.
import collections
import struct

from tls_case import receive

REQUESTS = {71: "GetTelemetrySubscriptions", 72: "PushTelemetry"}
Subscription = collections.namedtuple("Subscription", "error instance id interval_ms")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def part(number, *contents):
    return varint(number << 3 | 2) + varint(sum(map(len, contents))) + b"".join(contents)


def gauge(name, value, *attributes):
    """Attributes are pairs of bytes."""
    labels = (part(7, part(1, key), part(2, part(1, text))) for key, text in attributes)
    return part(2, part(1, name), part(5, part(1, b"\x21" + struct.pack("<d", value), *labels)))


def metrics(*gauges):
    return part(1, part(2, *gauges))


def exchange(connection, key, body):
    """The answer from its error on; None when the connection ends."""
    message = struct.pack(">hhih", key, 0, 1, 3) + b"raw\0" + body + b"\0"
    try:
        connection.sendall(struct.pack(">i", len(message)) + message)
        length = receive(connection, 4)
    except ConnectionError:
        return None
    return receive(connection, struct.unpack(">i", length)[0])[9:] if length else None


def subscribe(connection, instance=bytes(16)):
    answer = exchange(connection, 71, instance)
    return answer and Subscription(*struct.unpack_from(f">h16si{answer[22]}xi", answer))


def push(connection, subscription, message, is_last=False, codec=0):
    """The error."""
    body = subscription.instance + struct.pack(">i?b", subscription.id, is_last, codec) + varint(len(message) + 1) + message
    answer = exchange(connection, 72, body)
    return answer and struct.unpack_from(">h", answer)[0]
