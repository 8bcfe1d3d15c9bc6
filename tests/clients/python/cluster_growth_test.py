# Braid, Apache-2.0.
"""A single node that grows into a cluster keeps its connections, and all that they have."""
from cluster_clients import amqp_channel, drained
from cluster_state_shards_test import StateShardsCase, leaders
from secured import Mqtt


class Growth(StateShardsCase):
    def grown(self, one):
        token = one.braid("cluster", "join-token")["token"]
        nodes = [one, *self.start(*(self.node(number, f"cluster.join_token={token}") for number in (2, 3)))]
        self.whole(*nodes)
        return nodes

    def move_all_shards(self, nodes, to):
        self.place(nodes, lambda: to, range(len(leaders(to))))

    def test_mqtt_connections_go_on_when_all_shards_have_left(self):
        one, = self.start(self.node(1))
        port = one.ports["mqtt"]
        subscribers = [Mqtt(port), Mqtt(port, client_id="panel", version=4, lasting=True),
                       Mqtt(port), Mqtt(port, client_id="worker", version=4, lasting=True)]
        for each, names in zip(subscribers, ["news/#", "news/#", "$share/a/news/#", "$share/b/news/#"], strict=True):
            self.assertEqual(each.subscribe(names), 1)
        publisher = Mqtt(port)
        publisher.publish("news/1", "alone")
        nodes = self.grown(one)
        publisher.publish("news/1", "grown")
        self.move_all_shards(nodes, nodes[1])
        publisher.publish("news/1", "moved")
        Mqtt(nodes[2].ports["mqtt"]).publish("news/1", "elsewhere")
        for each in subscribers:
            self.assertEqual([each.next()[1] for _ in range(4)], ["alone", "grown", "moved", "elsewhere"])
        self.assertTrue(all(each.ends.empty() for each in [publisher, *subscribers]))

    def test_a_will_from_before_the_cluster_is_published_when_its_node_fails(self):
        one, = self.start(self.node(1))
        self.assertEqual(Mqtt(one.ports["mqtt"], will="wills/device").code, 0)
        nodes = self.grown(one)
        watcher = Mqtt(nodes[1].ports["mqtt"])
        watcher.subscribe("wills/#")
        one.kill()
        self.assertEqual(watcher.next(), ("wills/device", "gone"))

    def test_amqp_keeps_its_queues_bindings_and_unacknowledged_messages(self):
        one, = self.start(self.node(1))
        channel = amqp_channel(one)
        channel.confirm_delivery()
        channel.exchange_declare("news", "fanout")
        queues = {"durable": {"durable": True}, "transient": {}, "exclusive": {"exclusive": True}}
        for name, how in queues.items():
            channel.queue_declare(name, **how)
            channel.queue_bind(name, "news")
        for body in ("held", "alone"):
            channel.basic_publish("news", "", body)
        held = [channel.basic_get(name)[0].delivery_tag for name in queues]
        # What waits in such a queue of a single node is only in its memory.
        self.assertEqual(channel.basic_get("transient", auto_ack=True)[2], b"alone")
        nodes = self.grown(one)
        channel.basic_publish("news", "", "grown")
        self.move_all_shards(nodes, nodes[1])
        for tag in held:
            channel.basic_ack(tag)
        other = amqp_channel(nodes[2])
        other.confirm_delivery()
        other.basic_publish("news", "", "moved")
        for name in queues:
            self.assertEqual(drained(channel, name), ["alone", "grown", "moved"][name == "transient":], name)
            channel.cancel()
