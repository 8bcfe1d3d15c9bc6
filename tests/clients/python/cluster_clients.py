# Braid, Apache-2.0.
#
# Clients that know all nodes of a cluster, and what tests do to the node that leads.
import contextlib
import itertools
import resource
import socket

import pika

from broker import eventually
from cluster_case import ClusterCase
from tls_case import CONNACK, CONNECT, PATIENCE_S, publish, receive

PERSISTENT = pika.BasicProperties(delivery_mode=2)
AMQP_ENDS = (pika.exceptions.AMQPError, OSError)


def kafka_settings(nodes, **more):
    return {"bootstrap.servers": ",".join(f"{node.host}:{node.ports['kafka']}" for node in nodes), "log_level": 0,
            **{name if name.endswith("_cb") else name.replace("_", "."): value for name, value in more.items()}}


def amqp_channel(*nodes, heartbeat=0, socket_timeout=PATIENCE_S, stack_timeout=PATIENCE_S):
    """The loop of pika's documentation: the first of the hosts that takes it."""
    hosts = [pika.ConnectionParameters(node.host, node.ports["amqp"], heartbeat=heartbeat, socket_timeout=socket_timeout,
                                       stack_timeout=stack_timeout) for node in nodes]
    channel = pika.BlockingConnection(hosts).channel()
    channel.confirm_delivery()
    return channel


def drained(channel, name):
    left = channel.queue_declare(name, passive=True).method.message_count
    return [body.decode() for _, _, body in itertools.islice(channel.consume(name, auto_ack=True), left)]


class ShardsCase(ClusterCase):
    def killed(self, nodes):
        """The one that leads is killed; its successor."""
        dead = self.serving(*nodes)
        dead.kill()
        return dead, self.serving(*nodes)

    def fill(self, node, topic, values, *words):
        self.kcat(node, "-P", "-t", topic, *words, input="\n".join(values))

    def fail_a_write(self, node, just_before=lambda: None):
        """The data node's disk refuses a write. Returns when the node has decided to restart in-process."""
        self.fill(node, "ballast", [f"{number:0999}" for number in range(3000)])
        with socket.create_connection((node.host, node.ports["mqtt"]), PATIENCE_S) as device:
            device.sendall(CONNECT)
            self.assertEqual(receive(device, 4), CONNACK)
            just_before()
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (2 << 20, resource.RLIM_INFINITY))
            device.sendall(publish(b"ballast", b"refused"))
            eventually(lambda: "starts again from its journals" in node.text(), node.text, pause_s=0.001)
        with contextlib.suppress(ProcessLookupError):
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)

    def only_with_what_it_has(self, node, nodes):
        """The others are gone for good."""
        for each in nodes:
            each.kill()
        self.assertEqual(node.on_data("cluster", "recover", "--force").returncode, 0)
        node.settings.remove(self.seed_list)
        node.start()
