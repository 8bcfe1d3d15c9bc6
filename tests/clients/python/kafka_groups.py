# Braid, Apache-2.0.
#
# The requests of consumer, share and Streams groups, which kafka-python lacks: each about a group and a topic of one name.
import struct

from kafka_requests import receive

REQUESTS = {68: "ConsumerGroupHeartbeat", 69: "ConsumerGroupDescribe", 76: "ShareGroupHeartbeat", 77: "ShareGroupDescribe",
            78: "ShareFetch", 79: "ShareAcknowledge", 88: "StreamsGroupHeartbeat", 89: "StreamsGroupDescribe",
            90: "DescribeShareGroupOffsets", 91: "AlterShareGroupOffsets", 92: "DeleteShareGroupOffsets"}
# What makes the group that a request wants to find.
BEFORE = {"ConsumerGroupDescribe": ("ConsumerGroupHeartbeat", 1), "ShareGroupDescribe": ("ShareGroupHeartbeat", 1),
          "StreamsGroupDescribe": ("StreamsGroupHeartbeat", 0), "ShareFetch": ("ShareGroupHeartbeat", 1),
          "ShareAcknowledge": ("ShareGroupHeartbeat", 1), "DeleteShareGroupOffsets": ("AlterShareGroupOffsets", 0)}


def one(*fields):
    """A list of one struct."""
    return b"\2" + b"".join(fields) + b"\0"


def layout(request, version, name, topic_id):
    """The fields of the request, and where the errors of its answer are."""
    text, none, empty, number = bytes([len(name) + 1]) + name.encode(), b"\0", b"\1", struct.Struct(">i").pack
    joins, zero = text + text + number(0), number(0)
    if request.endswith("Describe"):
        return b"\2" + text + b"\0", [10]
    return {"ConsumerGroupHeartbeat": (joins + none * 2 + number(60000) + b"\2" + text + none * (version + 1) + empty, [9]),
            "ShareGroupHeartbeat": (joins + none + b"\2" + text, [9]),
            "ShareFetch": (joins + zero * 2 + number(1) * 3 + b"\0\0" * (version - 1) + one(topic_id, one(zero, empty)) + empty, [9, 38]),
            "ShareAcknowledge": (text + text + number(-1) + b"\0" * (version - 1) + one(topic_id, one(zero, empty)), [9, 30 + 4 * version]),
            "StreamsGroupHeartbeat": (joins + zero + none * 2 + number(60000) + b"\1" + zero + one(text, b"\2" + text, empty * 5) + b"\0"
                                      + empty * 3 + text + b"\xff" + none * 3 + b"\0", [9]),
            "DescribeShareGroupOffsets": (one(text, one(text, b"\2" + zero)), [-5, -10]),
            "AlterShareGroupOffsets": (text + one(text, one(zero * 3)), [9, -6]),
            "DeleteShareGroupOffsets": (text + one(text), [9, -5])}[request]


def exchange(connection, request, version, fields):
    """The answer from its correlation id on; None when the connection ends."""
    key = next(key for key, each in REQUESTS.items() if each == request)
    message = struct.pack(">hhihx", key, version, 1, -1) + fields + b"\0"
    try:
        connection.sendall(struct.pack(">i", len(message)) + message)
        length = receive(connection, 4)
    except ConnectionError:
        return None
    if not length:
        return None
    return receive(connection, struct.unpack(">i", length)[0])


def ask(connection, request, version, name, topic_id):
    """The first error of the answer, or 0; None when the connection ends."""
    fields, errors_at = layout(request, version, name, topic_id.bytes)
    answer = exchange(connection, request, version, fields)
    return answer and next(filter(None, (struct.unpack_from(">h", answer, at)[0] for at in errors_at)), 0)
