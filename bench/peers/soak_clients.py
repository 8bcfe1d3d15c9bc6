# Braid, Apache-2.0.
"""The short-lived clients of the soak. Each function is one visit: it connects, does some work, and leaves."""

import collections.abc
import http.client
import json
import socket
import struct
import time
import typing
import uuid

import pika
import proton
import proton.utils

HOST, TIMEOUT_S, PAYLOAD = "127.0.0.1", 30, bytes(200)
ROUND_TRIPS, PAUSE_S = 20, 0.05
ROCKETMQ_SEND, ROCKETMQ_PULL = 310, 11

Ports = dict[str, int]
# A visit gets a node's ports and its own number. It returns the times of its round trips in seconds, if it makes any.
Visit = collections.abc.Callable[[Ports, int], list[float]]


def time_round_trips(round_trip: collections.abc.Callable[[], None]) -> list[float]:
    times = []
    for _ in range(ROUND_TRIPS):
        began = time.monotonic()
        round_trip()
        times.append(time.monotonic() - began)
        time.sleep(PAUSE_S)
    return times


def visit_amqp10(ports: Ports, _: int) -> list[float]:
    connection = proton.utils.BlockingConnection(f"{HOST}:{ports['amqp']}", timeout=TIMEOUT_S)
    sender, receiver = connection.create_sender("/queues/soak"), connection.create_receiver("/queues/soak", credit=10)

    def round_trip() -> None:
        sender.send(proton.Message(PAYLOAD, durable=True))
        assert receiver.receive().body == PAYLOAD
        receiver.accept()

    times = time_round_trips(round_trip)
    connection.close()
    return times


def visit_rocketmq(ports: Ports, _: int) -> list[float]:
    with (
        socket.create_connection((HOST, ports["rocketmq"]), TIMEOUT_S) as connection,
        connection.makefile("rb") as file,
    ):

        def ask(code: int, body: bytes, **fields: str) -> tuple[dict[str, typing.Any], bytes]:
            header = json.dumps({"code": code, "opaque": 1, "flag": 0, "extFields": fields}).encode()
            connection.sendall(struct.pack(">II", 4 + len(header) + len(body), len(header)) + header + body)
            size, header_size = struct.unpack(">II", file.read(8))
            answer = json.loads(file.read(header_size))
            assert answer["code"] == 0, answer
            return answer["extFields"], file.read(size - 4 - header_size)

        def round_trip() -> None:
            offset = ask(ROCKETMQ_SEND, PAYLOAD, b="rocketmq", e="0")[0]["queueOffset"]
            pulled = ask(ROCKETMQ_PULL, b"", consumerGroup="soak", topic="rocketmq", queueId="0", queueOffset=offset)
            assert PAYLOAD in pulled[1]

        return time_round_trips(round_trip)


def visit_streams(ports: Ports, _: int) -> list[float]:
    connection, path = http.client.HTTPConnection(HOST, ports["http"], TIMEOUT_S), f"/streams/streams/{uuid.uuid4()}"

    def ask(method: str, query: str = "", body: bytes | None = None) -> tuple[str, bytes]:
        connection.request(method, path + query, body, {"Content-Type": "application/octet-stream"})
        response = connection.getresponse()
        content = response.read()
        assert response.status < 300, (response.status, content)
        return response.headers.get("Stream-Next-Offset", ""), content

    offset = ask("PUT")[0]

    def round_trip() -> None:
        nonlocal offset
        ask("POST", body=PAYLOAD)
        offset, content = ask("GET", f"?offset={offset}")
        assert content == PAYLOAD

    times = time_round_trips(round_trip)
    connection.close()
    return times


def churn_mqtt(ports: Ports, number: int) -> list[float]:
    """Each client is new and has a will. Every fourth has a session that expires, and every second just hangs up."""

    def text(value: str) -> bytes:
        return struct.pack(">H", len(value)) + value.encode()

    def packet(first: int, body: bytes) -> bytes:
        return bytes([first, len(body)]) + body

    name, expiry_s = f"churn-{number}", 0 if number % 4 else 10
    header = text("MQTT") + struct.pack(">BBHBBI", 5, 0x06, 60, 5, 0x11, expiry_s)
    connect = packet(0x10, header + text(name) + b"\0" + text(f"wills/{name}") + text("gone"))
    subscribe = packet(0x82, b"\0\1\0" + text(f"devices/{name}/+") + b"\1")
    with socket.create_connection((HOST, ports["mqtt"]), TIMEOUT_S) as connection, connection.makefile("rb") as file:
        for request, answer_type in (connect, 0x20), (subscribe, 0x90):
            connection.sendall(request)
            first, size = file.read(2)
            body = file.read(size)
            assert first == answer_type and body[1 if first == 0x20 else -1] < 0x80, (first, body)
        if number % 2:
            connection.sendall(packet(0xE0, b""))
    time.sleep(0.015)
    return []


def churn_amqp(ports: Ports, _: int) -> list[float]:
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, ports["amqp"])) as connection:
        channel = connection.channel()
        queue = channel.queue_declare("", exclusive=True).method.queue
        channel.queue_bind(queue, "amq.direct", queue)
        channel.basic_publish("amq.direct", queue, PAYLOAD)
        assert next(channel.consume(queue, inactivity_timeout=TIMEOUT_S))[2] == PAYLOAD
    time.sleep(0.2)
    return []


def churn_kafka(ports: Ports, number: int) -> list[float]:
    """A consumer joins one of ten groups, reads what MQTT clients publish, commits and leaves."""
    import confluent_kafka

    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": f"{HOST}:{ports['kafka']}", "group.id": f"churn-{number % 10}", "log_level": 0}
    )

    def start_at_the_end(_: object, partitions: list[confluent_kafka.TopicPartition]) -> None:
        for partition in partitions:
            partition.offset = confluent_kafka.OFFSET_END
        consumer.assign(partitions)

    consumer.subscribe(["stored"], on_assign=start_at_the_end)
    record = consumer.poll(TIMEOUT_S)
    assert record and not record.error(), record and record.error()
    consumer.close()
    return []


VISITS: dict[str, Visit] = {
    "AMQP 1.0": visit_amqp10,
    "RocketMQ": visit_rocketmq,
    "Streams": visit_streams,
    "MQTT churn": churn_mqtt,
    "AMQP churn": churn_amqp,
    "Kafka churn": churn_kafka,
}
