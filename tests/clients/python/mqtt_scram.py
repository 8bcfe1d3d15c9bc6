# Braid, Apache-2.0.
#
# Enhanced authentication over a bare socket, which Paho does not have; the client of SCRAM is kafka-python's.
import struct

from kafka.net.sasl.scram import ScramClient

from tls_case import packet, receive


def sized(data):
    return struct.pack(">H", len(data)) + data


def take(connection):
    """(first byte, rest)"""
    first, size, shift = receive(connection, 1)[0], 0, 0
    while True:
        byte = receive(connection, 1)[0]
        size, shift = size | (byte & 127) << shift, shift + 7
        if byte < 128:
            return first, receive(connection, size)


def log_in(connection, user, password, again=False, method="SCRAM-SHA-512"):
    """(the reason code at the end, the broker's first message)"""
    scram, named = ScramClient(user, password, method), b"\x15" + sized(method.encode()) + b"\x16"
    properties = lambda data: packet(0, named + sized(data))[1:]
    data_of = lambda body: body.partition(named)[2][2:]
    first = properties(scram.first_message())
    connection.sendall(packet(0xF0, b"\x19" + first) if again else packet(0x10, b"\0\4MQTT\5\2\0\0" + first + b"\0\0"))
    kind, challenge = take(connection)
    assert (kind, challenge[0]) == (0xF0, 0x18)
    scram.process_server_first_message(data_of(challenge))
    connection.sendall(packet(0xF0, b"\x18" + properties(scram.final_message())))
    kind, body = take(connection)
    code = body[1 if kind == 0x20 else 0]
    if code == 0:
        scram.process_server_final_message(data_of(body))
    return code, data_of(challenge).decode()
