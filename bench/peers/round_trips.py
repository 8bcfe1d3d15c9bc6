# Braid, Apache-2.0.
#
# How long one AMQP operation takes in an otherwise idle cluster: a remote procedure call, or a confirmed fan-out.
import statistics
import time
from collections.abc import Callable
from typing import Any

QUORUM = {"x-queue-type": "quorum"}
FAN_OUT_QUEUES = 100
BODY = b"x" * 100
PERSISTENT = 2


def median_ms(operation: Callable[[], object], seconds: float) -> float:
    """The first half of the time warms up."""
    times: list[float] = []
    began = time.monotonic()
    while (before := time.monotonic()) < began + 2 * seconds or not times:
        operation()
        if before > began + seconds:
            times.append(time.monotonic() - before)
    return statistics.median(times) * 1000


def measure_calls(client: Any, server: Any, persistent: Any, seconds: float) -> list[float]:
    """Returns the times with one reply queue for all calls, and with a new one for each."""
    server.queue_declare("requests", durable=True, arguments=QUORUM)
    requests = server.consume("requests")

    def call(reply_queue: str, replies: Any) -> None:
        client.basic_publish("", "requests", BODY, persistent(reply_to=reply_queue))
        method, properties, body = next(requests)
        server.basic_publish("", properties.reply_to, body)
        server.basic_ack(method.delivery_tag)
        next(replies)

    def open_reply_queue() -> tuple[str, Any]:
        name = client.queue_declare("", exclusive=True, auto_delete=True).method.queue
        return name, client.consume(name, auto_ack=True)

    def call_with_new_queue() -> None:
        call(*open_reply_queue())
        client.cancel()

    shared = open_reply_queue()
    with_one_queue = median_ms(lambda: call(*shared), seconds)
    client.cancel()
    return [with_one_queue, median_ms(call_with_new_queue, seconds)]


def measure_fan_out(client: Any, persistent: Any, seconds: float) -> float:
    client.exchange_declare("fan", "fanout", durable=True)
    for number in range(FAN_OUT_QUEUES):
        client.queue_declare(f"fan-{number}", durable=True, arguments=QUORUM)
        client.queue_bind(f"fan-{number}", "fan")
    client.confirm_delivery()
    return median_ms(lambda: client.basic_publish("fan", "", BODY, persistent()), seconds)


def measure_all(ports: list[int], seconds: float) -> list[float]:
    """The client is on each node in turn and the server on the next. Returns the means over these placements."""
    import pika  # It is on the path only after `clusters` has been imported.

    def persistent(**more: str) -> Any:
        return pika.BasicProperties(delivery_mode=PERSISTENT, **more)

    def connect(port: int) -> Any:
        return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port))

    rows = []
    for own, other in zip(ports, ports[1:] + ports[:1], strict=True):
        with connect(own) as client, connect(other) as server:
            calls = measure_calls(client.channel(), server.channel(), persistent, seconds)
            rows.append([*calls, measure_fan_out(client.channel(), persistent, seconds)])
    return [statistics.mean(column) for column in zip(*rows, strict=True)]
