# Braid, Apache-2.0.
#
# Any request of Kafka in any version, as kafka-python writes and reads it: clients send few of them, and only the newest.
import contextlib
import socket
import struct

from kafka.protocol import admin, consumer, metadata, producer, sasl
from kafka.record import MemoryRecordsBuilder

from broker import HOST
from tls_case import PATIENCE_S, receive

MESSAGES = {name: getattr(module, name) for module in (admin, consumer, metadata, producer, sasl) for name in dir(module)
            if name.endswith(("Request", "Response"))}


def batch(value=b"x"):
    builder = MemoryRecordsBuilder(2, 0, 1024)
    builder.append(None, None, value)
    builder.close()
    return bytes(builder.buffer())


def filled(kind, version, values):
    """With `values` for the fields of those names, wherever they are, and one element in every other list of structs."""
    fields = {}
    for name, field in kind.fields.items():
        if field.for_version_q(version):
            if name in values and not (field.is_struct_array() and values[name]):
                fields[name] = values[name]
            elif field.is_struct_array():
                fields[name] = [filled(field.data_class, version, values)]
    return kind(**fields)


def found(message, name):
    """All values of fields of that name."""
    if isinstance(message, list):
        return [value for each in message for value in found(each, name)]
    return [value for field in getattr(message, "fields", ()) if isinstance(field, str)  # a UUID has other fields
            for value in ([getattr(message, field)] if field == name else found(getattr(message, field), name))]


def ask(connection, request, version, **values):
    """The answer; None when the connection ends."""
    return exchange(connection, request, version, filled(MESSAGES[request + "Request"], version, values))


def key_coordinated_by(connection, node, is_transaction=False):
    """A name of a group or a transaction whose coordinator is that node."""
    return next(key for key in (f"key-{number}" for number in range(1000))
                if ask(connection, "FindCoordinator", 2, key=key, key_type=int(is_transaction)).node_id == node.id)


def set_default(node, name, value):
    """For the topics of the whole cluster, which librdkafka cannot name. Yields the error's code."""
    with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
        return ask(connection, "IncrementalAlterConfigs", 1, resource_type=4, resource_name="", name=name, value=value).responses[0].error_code


def ask_at_once(connection, *questions):
    """Each is a request, its version and its values. They go in one write."""
    with contextlib.suppress(ConnectionError):
        connection.sendall(b"".join(framed(filled(MESSAGES[request + "Request"], version, values), version)
                                    for request, version, values in questions))
    return [answer(connection, request, version) for request, version, _ in questions]


def exchange(connection, request, version, message):
    try:
        connection.sendall(framed(message, version))
    except ConnectionError:
        return None
    return answer(connection, request, version)


def framed(message, version):
    message.API_VERSION = version
    message.with_header()
    return message.encode(header=True, framed=True)


def answer(connection, request, version):
    try:
        length = receive(connection, 4)
    except ConnectionError:
        return None
    if not length:
        return None
    return MESSAGES[request + "Response"].decode(receive(connection, struct.unpack(">i", length)[0]), version=version, header=True)


def log_in(connection, message, mechanism="PLAIN"):
    assert ask(connection, "SaslHandshake", 1, mechanism=mechanism).error_code == 0
    return ask(connection, "SaslAuthenticate", 2, auth_bytes=message.encode())
