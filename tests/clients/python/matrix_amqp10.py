# Braid, Apache-2.0.
#
# The writer and the reader of AMQP 1.0 in the matrix (matrix_test.py): Qpid Proton, to amq.topic and from streams.
import datetime
import struct
import urllib.parse

import proton

from matrix_rows import Seen, Typed, plain
from proton_client import drained, filtered

# By the letters of AMQP 0-9-1's types.
NUMBERS = {b"b": (proton.byte, "b"), b"B": (proton.ubyte, "B"), b"s": (proton.short, "h"), b"u": (proton.ushort, "H"),
           b"I": (proton.int32, "i"), b"i": (proton.uint, "I"), b"l": (int, "q"), b"f": (proton.float32, "f"), b"d": (float, "d")}
TEXTS = {"content_type": "content_type", "response_topic": "reply_to", "correlation": "correlation_id", "message_id": "id",
         "app_id": "group_id"}
EPOCH = datetime.datetime(1970, 1, 1)


def to_proton(value):
    if isinstance(value, Typed):
        kind, layout = NUMBERS[value.kind]
        return kind(*struct.unpack(">" + layout, value.raw))
    return proton.timestamp((value - EPOCH).total_seconds() * 1000) if isinstance(value, datetime.datetime) else value


def from_proton(value):
    for letter, (kind, layout) in NUMBERS.items():
        if type(value) is kind:
            return Typed(letter, struct.pack(">" + layout, value))
    return EPOCH + datetime.timedelta(milliseconds=value) if isinstance(value, proton.timestamp) else plain(value)


def write_amqp10(sender, topic, written):
    key = urllib.parse.quote(written.key.decode().format(topic=topic), safe="")
    sender.send(proton.Message(
        written.value, inferred=True, durable=True, address=f"/exchanges/amq.topic/{key}",
        properties={name: to_proton(value) for name, value in written.headers} or None,
        ttl=written.properties.get("expiry", 0), creation_time=(written.time_ms or 0) / 1000,
        **{TEXTS[name]: value.decode() for name, value in written.properties.items() if name in TEXTS}))


def read_amqp10(connection, topics):
    seen = []
    for topic in topics:
        receiver = connection.create_receiver(f"/queues/{topic}", 0, options=filtered(offset="first"))
        for message in drained(receiver):
            given = {name: plain(getattr(message, field)) for name, field in TEXTS.items()} | {"expiry": message.ttl}
            headers = [(name, from_proton(value)) for name, value in (message.properties or {}).items()]
            seen.append(Seen("AMQP 1.0", topic, plain(message.annotations["x-routing-key"]), message.body, headers, given,
                             time_ms=int(message.creation_time * 1000) or None))
        receiver.close()
    return seen
