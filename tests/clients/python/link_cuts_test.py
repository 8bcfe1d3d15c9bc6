# Braid, Apache-2.0.
"""Fifty cuts and kills between two real brokers in network namespaces, while both write."""

import collections
import random
import socket
import threading
import time

import confluent_kafka
from broker import eventually
from link_case import LinkCase
from namespaces import enter_namespaces, shell

FAULTS, PARTITIONS = 50, 3


def setUpModule():
    enter_namespaces()


class Writer(threading.Thread):
    """An idempotent producer that writes numbers until it is told to finish."""

    def __init__(self, settings, topic):
        super().__init__(daemon=True)
        self.producer = confluent_kafka.Producer(
            settings | {"enable.idempotence": True, "reconnect.backoff.max.ms": 200, "message.timeout.ms": 0}
        )
        self.topic, self.count, self.is_finishing = topic, 0, False
        self.start()

    def run(self):
        while not self.is_finishing:
            self.producer.produce(self.topic, str(self.count), partition=self.count % PARTITIONS)
            self.count += 1
            self.producer.poll(0.004)

    def finish(self):
        self.is_finishing = True
        self.join()
        assert self.producer.flush(60) == 0
        return [str(number) for partition in range(PARTITIONS) for number in range(partition, self.count, PARTITIONS)]


class Cuts(LinkCase):
    def in_namespace(self, number):
        node = self.node(
            1,
            "security.authentication=off",
            *(f"listeners.{name}.bind=0.0.0.0" for name in ("mqtt", "kafka", "amqp", "http")),
        )
        node.host, node.before_command = f"10.78.{number}.2", ["/sbin/ip", "netns", "exec", f"n{number}"]
        shell(f"""ip netns add n{number}
                  ip link add to{number} type veth peer name out netns n{number}
                  ip address add 10.78.{number}.1/24 dev to{number}; ip link set to{number} up
                  ip -n n{number} address add {node.host}/24 dev out
                  ip -n n{number} link set out up; ip -n n{number} link set lo up
                  ip -n n{number} route add default via 10.78.{number}.1""")
        return node

    def drop(self, verb, ways):
        shell("\n".join(f"ip rule {verb} from {source.host} to {sink.host} blackhole" for source, sink in ways))

    def test_fifty_cuts_and_kills_lose_nothing_and_repeat_nothing(self):
        seed = random.randrange(1 << 32)
        print("seed", seed)
        chance = random.Random(seed)
        edge, cloud = self.edge, self.cloud = self.start(self.in_namespace(1), self.in_namespace(2))
        # Nothing from the cloud reaches a port on which the edge listens.
        for port in edge.ports.values():
            shell(f"ip rule add from {cloud.host} to {edge.host} ipproto tcp dport {port} blackhole")
        socket.create_connection((edge.host, edge.ports["http"])).close()
        edge.braid("topic", "create", "sensors", "--partitions", PARTITIONS)
        cloud.braid("topic", "create", "commands", "--partitions", PARTITIONS)
        edge.braid(
            "link",
            "create",
            "cloud",
            "--to",
            f"http://{cloud.host}:{cloud.ports['http']}",
            "--push",
            "sensors",
            "--pull",
            "commands",
            "--keep-alive",
            "250ms",
        )
        up, down = Writer(self.kafka(edge), "sensors"), Writer(self.kafka(cloud), "commands")

        struck = collections.Counter()
        for _ in range(FAULTS):
            # Each fault meets a link that is carrying records.
            before = self.connected()["received_bytes"]
            self.state(lambda link, before=before: link["received_bytes"] > before + 500)
            kind = chance.choice(["cut", "cut one way", "kill the edge", "kill the cloud"])
            struck[kind] += 1
            if kind.startswith("kill"):
                (edge if kind == "kill the edge" else cloud).restart(by_force=True)
                continue
            ways = chance.sample([(edge, cloud), (cloud, edge)], 2 if kind == "cut" else 1)
            self.drop("add", ways)
            if chance.random() < 0.7:
                self.state(lambda link: link["state"] != "connected")
            else:
                time.sleep(chance.random() / 2)
            self.drop("del", ways)

        for writer, receiver in (up, cloud), (down, edge):
            self.assert_values(receiver, writer.topic, writer.finish())
        eventually(lambda: edge.probe("/healthz") == 200, lambda: self.health(edge))
        print(dict(struck), "with", up.count, "records pushed and", down.count, "pulled")
