# Braid, Apache-2.0.
#
# Nodes that know each other by names, and a name server that never answers: only what /etc/hosts has is found.
import pathlib
import signal
import socket

from broker import HOST
from cluster_case import SECRET
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel
from namespaces import enter_namespaces, shell

HOSTS = pathlib.Path("/run/hosts")


def setUpModule():
    enter_namespaces()
    pathlib.Path("/run/resolv.conf").write_text(f"nameserver {HOST}\noptions timeout:30 attempts:5\n")
    shell(f"touch {HOSTS}; mount --bind {HOSTS} /etc/hosts; mount --bind /run/resolv.conf /etc/resolv.conf")


class Names(ShardsCase):
    def test_nodes_find_each_other_again_start_anew_and_stop_while_no_name_is_answered(self):
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind((HOST, 53))
        HOSTS.write_text(f"{HOST} localhost n1.test n2.test n3.test\n")
        nodes = [self.node(number, SECRET, "security.authentication=off", f"listeners.cluster.bind={HOST}",
                           'mqtt.bridges=[{name: up, address: "cloud.test:1883"}]', 'mqtt.bridge_topics=[{bridge: up, filter: "up/#"}]')
                 for number in (1, 2, 3)]
        addresses = [f"n{node.id}.test:{node.ports['cluster']}" for node in nodes]
        for node, address in zip(nodes, addresses):
            node.settings += ["cluster.seeds=" + ",".join(addresses), "cluster.advertised=" + address]
        first = self.serving(*self.whole(*self.start(*nodes)))

        HOSTS.write_text(f"{HOST} localhost\n")
        first.freeze()
        successor = self.serving(*(node for node in nodes if node is not first))
        first.process.send_signal(signal.SIGCONT)
        self.whole(*nodes)
        self.assertEqual(successor.stop(), 0)
        channel = amqp_channel(self.serving(*nodes))
        channel.queue_declare("orders", durable=True)
        channel.basic_publish("", "orders", "on the two that are left", PERSISTENT)
