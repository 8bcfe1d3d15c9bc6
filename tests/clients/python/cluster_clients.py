# Braid, Apache-2.0.
#
# Clients that know all nodes of a cluster, and what tests do to the node that leads.
import itertools

import pika

from cluster_case import ClusterCase
from tls_case import PATIENCE_S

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

    def only_with_what_it_has(self, node, nodes):
        """The others are gone for good."""
        for each in nodes:
            each.kill()
        self.assertEqual(node.on_data("cluster", "recover", "--force").returncode, 0)
        node.settings.remove(self.seed_list)
        node.start()
