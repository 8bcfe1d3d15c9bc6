# Braid, Apache-2.0.
#
# The longest pause of clients that use neither a killed node nor its shards.
import concurrent.futures
import queue
import time
from collections.abc import Callable
from typing import Any

import many_queues

BEFORE_KILL_S, AFTER_KILL_S = 2, 8


def mqtt_round_trip(port: int, is_persistent: bool) -> Callable[[], object]:
    import paho.mqtt.client as paho
    name = f"bystander-{is_persistent}"
    events: queue.SimpleQueue[None] = queue.SimpleQueue()
    client = paho.Client(name, not is_persistent, reconnect_on_failure=False)
    client.on_subscribe = client.on_publish = client.on_message = lambda *_: events.put(None)
    client.connect("127.0.0.1", port)
    client.loop_start()
    client.subscribe(name, 1)
    events.get(timeout=30)
    return lambda: (client.publish(name, b"", 1), events.get(timeout=30), events.get(timeout=30))


def amqp_round_trip(port: int) -> Callable[[], object]:
    channel = many_queues.open_channel(port)
    channel.queue_declare("bystander", durable=True)
    channel.confirm_delivery()
    return lambda: (channel.basic_publish("", "bystander", b""), channel.basic_get("bystander", auto_ack=True))


def longest_pause(round_trip: Callable[[], object]) -> float:
    longest, until = 0.0, time.monotonic() + BEFORE_KILL_S + AFTER_KILL_S
    while (began := time.monotonic()) < until:
        round_trip()
        longest = max(longest, time.monotonic() - began)
        time.sleep(0.005)
    return longest


def after_kill(cluster: Any, kills_data_node: bool) -> list[float]:
    """Returns the seconds for a clean MQTT session, a persistent one and a queue. Their leader is a third node."""
    data_node = cluster.leader_when_whole()
    leader, third = (port for port in cluster.ports if port != data_node)
    doomed, own = (data_node, third) if kills_data_node else (third, data_node)
    many_queues.gather(cluster, cluster.ports.index(leader) + 1)
    mqtt, amqp = (cluster.ports_of(protocol)[cluster.ports.index(own)] for protocol in ("mqtt", "amqp"))
    round_trips = [mqtt_round_trip(mqtt, False), mqtt_round_trip(mqtt, True), amqp_round_trip(amqp)]
    with concurrent.futures.ThreadPoolExecutor(len(round_trips)) as pool:
        pauses = pool.map(longest_pause, round_trips)
        time.sleep(BEFORE_KILL_S)
        cluster.kill(doomed)
        return list(pauses)
