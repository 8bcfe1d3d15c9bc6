# Braid, Apache-2.0.
#
# How long the queues of a killed node are without service, when the cluster has very many of them.
import concurrent.futures
import json
import time
import urllib.error
import urllib.request
from typing import Any

import clusters
import measure

STATE_SHARDS = 128
DECLARERS = 64
PROBES = 300  # Nearly every shard has one of them.


def open_channel(port: int) -> Any:
    import pika
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, heartbeat=0)).channel()


def declare(port: int, count: int) -> None:
    def declare_from(first: int) -> None:
        channel = open_channel(port)
        for number in range(first, count, DECLARERS):
            channel.queue_declare(f"queue-{number}", durable=True)
        channel.connection.close()

    with concurrent.futures.ThreadPoolExecutor(DECLARERS) as pool:
        list(pool.map(declare_from, range(DECLARERS)))


def gather(cluster: Any, leader: int) -> None:
    """Gives that node all state shards but the first, which stays with the data node."""
    url = f"http://127.0.0.1:{cluster.ports[0]}/api/v1/shards"

    def move(shard: int) -> bool:
        request = urllib.request.Request(f"{url}/{shard}/leader", json.dumps({"node": leader}).encode(),
                                         {"Content-Type": "application/json"}, method="PUT")
        try:
            urllib.request.urlopen(request).close()
        except urllib.error.HTTPError:
            return False
        return True

    def have_moved() -> bool:
        with urllib.request.urlopen(url) as answer:
            return all(each["preferred_leader"] in (None, each["leader"]) for each in json.load(answer)["shards"])

    clusters.wait_until(lambda: all(map(move, range(1, STATE_SHARDS))), "the shards may move")
    clusters.wait_until(have_moved, "the shards have moved")


def after_kill(cluster: Any, count: int, kills_data_node: bool) -> float:
    """Returns the seconds until each of the probed queues has confirmed a message and given it back."""
    ports = dict(zip(cluster.ports, cluster.ports_of("amqp"), strict=True))
    declare(ports[cluster.ports[0]], count)
    data_node = cluster.leader_when_whole()
    doomed, survivor = sorted(ports, key=lambda port: (port == data_node) != kills_data_node)[:2]
    channel = open_channel(ports[survivor])
    channel.confirm_delivery()

    def probe() -> None:
        for number in range(PROBES):
            channel.basic_publish("", f"queue-{number}", b"probe")
            if channel.basic_get(f"queue-{number}", auto_ack=True)[2] != b"probe":
                raise measure.Failed("a confirmed message is missing")

    probe()
    time.sleep(5)
    began = time.monotonic()
    cluster.kill(doomed)
    probe()
    return time.monotonic() - began
