# Braid, Apache-2.0.
#
# A node that is cut off from the others, and is told never to close its connections, keeps its clients, passes QoS 0
# among them, and promises nothing.
import contextlib
import queue
import signal
import socket
import ssl
import threading

import paho.mqtt.client as paho
import pika
import proton.utils
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from broker import HOST, eventually
from cluster_case import ClusterCase
from kafka_requests import ask
from secured import PASSWORD, Mqtt
from tls_case import CONNACK, CONNECT, PATIENCE_S, packet, publish, receive

PINGREQ, PINGRESP = b"\xc0\0", b"\xd0\0"
NOT_COORDINATOR = 16


def sized(text, length_bytes=2):
    return len(text).to_bytes(length_bytes, "big") + text


def read_packet(connection):
    """A short one."""
    head = receive(connection, 2)
    return head + receive(connection, head[1])


# Paho has no AUTH. The session's expiry and the will's delay are 65,536 s.
LOG_IN = b"\x15" + sized(b"PLAIN") + b"\x16" + sized(f"\0admin\0{PASSWORD}".encode())
CONNECT_WITH_DELAYED_WILL = packet(0x10, sized(b"MQTT") + b"\5\4\0\0" + sized(b"\x11\0\1\0\0" + LOG_IN, 1) + sized(b"renewing")
                                   + sized(b"\x18\0\1\0\0", 1) + sized(b"open/early_will") + sized(b""))


class Stranded(ClusterCase):
    HAS_TLS = True
    SETTINGS = ("security.authentication=required", f"security.admin_password={PASSWORD}", "security.allow_anonymous=true",
                "mqtt.queue_qos0=true", "mqtt.max_packet_bytes=64KiB", "cluster.close_connections_after=never",
                "cluster.spread_replicas=false")

    def test_on_the_data_node(self):
        one, *others = self.secured()
        self.outlast(one, others)

    def test_at_an_entrance(self):
        one, two, three = self.secured()
        self.outlast_at_an_entrance(two, [three, one])  # with a majority and no data node it would let its clients go

    def test_on_the_data_node_where_only_the_keepers_have_no_majority(self):
        one, *others = keepers = self.secured()
        self.outlast_at_an_entrance(one, others, self.further_voters(keepers))

    def test_at_an_entrance_where_only_the_keepers_have_no_majority(self):
        one, *others = keepers = self.secured()
        four, five = self.further_voters(keepers)
        self.outlast_at_an_entrance(four, others, [one, five])

    def test_a_data_node_whose_keepers_are_given_up_serves_again_with_its_queues(self):
        one, *others = keepers = self.secured()
        four, _ = self.further_voters(keepers)
        channel = lambda: pika.BlockingConnection(pika.URLParameters(f"amqp://admin:{PASSWORD}@{HOST}:{one.ports['amqp']}")).channel()
        reader = channel()
        reader.queue_declare("in use", durable=True, auto_delete=True)
        reader.basic_consume("in use", print)
        for other in others:
            other.kill()
        one.says("no longer runs the cluster's services")
        eventually(lambda: four.figure_of_shards("leaderless") == 256)
        for other in others:
            eventually(lambda: four.tries("node", "remove", other.id, "--force", "-y").returncode == 0)
        self.serving(one)
        channel().queue_declare("in use", passive=True)

    def further_voters(self, keepers):
        more = [self.joined(number, *self.SETTINGS) for number in (4, 5)]
        self.whole(*keepers, *more, voters=5)
        return more

    def secured(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        one, *_ = nodes = self.formed(*self.SETTINGS)
        one.braid("settings", "set", "mqtt.rates", '[{per: listener, name: mqtt, bytes: 20000}]')
        one.braid("topic", "create", "kept")
        one.braid("topic", "create", "checked", "--config", "confluent.value.schema.validation=true")
        one.braid("acl", "allow", "ANONYMOUS", "read,write", "mqtt:open/#")
        return nodes

    def outlast(self, node, others):
        port = node.ports["mqtt"]
        resume = lambda: Mqtt(port, "admin", client_id="lasting", version=paho.MQTTv311, lasting=True)
        lasting = resume()
        lasting.subscribe("kept/#")
        lasting.close()
        lasting = resume()
        watcher = Mqtt(node.tls_ports["mqtt"], "admin", tls=ssl.create_default_context(cafile=node.authority.certificate))
        for names in ("kept/#", "open/#", "checked/#", "gone", "end"):
            watcher.subscribe(names)
        watcher.client.unsubscribe("gone")
        watcher.answers.get(timeout=PATIENCE_S)
        stranger = Mqtt(port)
        stranger.subscribe("#")
        sender, alias = Mqtt(port, "admin"), Properties(PacketTypes.PUBLISH)
        alias.TopicAlias = 1
        sender.publish("open/alias", "before", properties=alias)
        browser = paho.Client(transport="websockets", reconnect_on_failure=False)
        browser.connect(HOST, node.ports["http"])
        browser.loop_start()
        self.addCleanup(browser.loop_stop)
        eventually(browser.is_connected)
        slow, halves = socket.create_connection((HOST, port), PATIENCE_S), publish(b"open/slow", b"in two halves")
        slow.sendall(CONNECT)
        self.assertEqual(receive(slow, 4), CONNACK)
        slow.sendall(packet(0x30, sized(b"open/too_large") + bytes(100_000)) + packet(0xc0, b"") + halves[:10])
        self.assertEqual(receive(slow, 2), b"\xd0\0")
        renewing = socket.create_connection((HOST, port), PATIENCE_S)
        renewing.sendall(CONNECT_WITH_DELAYED_WILL)
        self.assertEqual(read_packet(renewing)[:4:3], b"\x20\0")
        amqp, amqp10 = self.amqp_client(node), self.amqp10_client(node)
        for client in (watcher, stranger):
            self.assertEqual(client.next(), ("open/alias", "before"))

        for other in others:
            other.freeze()
        self.assertEqual(amqp.get(timeout=PATIENCE_S), "the node has no quorum")
        eventually(lambda: node.probe("/readyz") == 503)
        for client, name in [(watcher, "kept/probe"), (stranger, "open/probe")]:
            eventually(lambda: sender.publish(name, qos=0) or not client.messages.empty())

        def heard(client, last):
            return [name for name in client.until(last) if not name.endswith("/probe")]

        browser.publish("open/browser")
        self.assertEqual(heard(watcher, "open/browser"), [])
        slow.sendall(halves[10:] + PINGREQ)
        self.assertEqual(receive(slow, 2), PINGRESP)
        self.assertEqual(heard(watcher, "open/slow"), [])
        renewing.sendall(packet(0xf0, b"\x19" + sized(LOG_IN, 1)))
        self.assertEqual(read_packet(renewing)[:3:2], b"\xf0\0")
        renewing.close()
        unanswered = [lasting.client.publish("kept/promise", qos=qos) for qos in (1, 2)]
        lasting.client.subscribe("more", 1)
        stranger.publish("kept/forbidden", qos=0)
        self.assertEqual(watcher.subscribe("late"), 0)
        sender.publish("", qos=0, properties=alias)
        for name in ("gone", "late", "kept/last", "open/last"):
            sender.publish(name, qos=0, retain=True)
        self.assertEqual(heard(watcher, "open/last"), ["open/alias", "late", "kept/last"])
        self.assertEqual(heard(stranger, "open/last"), ["open/browser", "open/slow", "open/alias"])

        slow.sendall(publish(b"unheard", bytes(40_000)))
        eventually(lambda: node.figure("mqtt_rate_pauses_total"))

        # For longer than their heartbeats allow a silence, which is longer than a node may take to find out.
        self.assertRaises(queue.Empty, amqp.get, timeout=4.5)
        self.assertTrue(amqp10.empty() and lasting.answers.empty() and not any(each.is_published() for each in unanswered))
        self.assertTrue(browser.is_connected() and all(each.ends.empty() for each in (lasting, watcher, stranger, sender)))

        for other in others:
            other.process.send_signal(signal.SIGCONT)
        self.assertEqual(amqp.get(timeout=PATIENCE_S), "unblocked")
        # The node may have been fenced meanwhile.
        eventually(lambda: all(each.is_published() for each in unanswered) or not lasting.ends.empty())
        self.serving(*self.whole(node, *others))

    def outlast_at_an_entrance(self, node, others, bystanders=()):
        port = node.ports["mqtt"]
        watcher, stranger, sender, promising = Mqtt(port, "admin"), Mqtt(port), Mqtt(port, "admin"), Mqtt(port, "admin")
        for client in (watcher, stranger):
            client.subscribe("#")
        amqp, amqp10 = self.amqp_client(node), self.amqp10_client(node)
        for other in others:
            other.freeze()
        self.assertEqual(amqp.get(timeout=PATIENCE_S), "the node has no quorum")
        eventually(lambda: node.probe("/readyz") == 503)

        unanswered = [promising.client.publish("kept/promise", qos=qos) for qos in (1, 2)]
        stranger.publish("closed/forbidden", qos=0)
        for name in ("closed/first", "open/last"):
            sender.publish(name, qos=0)
        self.assertEqual(watcher.until("open/last"), ["closed/first"])
        self.assertEqual(stranger.until("open/last"), [])
        if not bystanders:  # Without a lease it does not wait for the topic.
            eventually(lambda: sender.publish("kept/unstored", qos=0) or not watcher.messages.empty())
            self.assertEqual(watcher.next()[0], "kept/unstored")
            self.assertEqual(watcher.subscribe("late"), 0)
        self.assertRaises(queue.Empty, amqp.get, timeout=4.5)
        self.assertTrue(amqp10.empty() and not any(each.is_published() for each in unanswered))
        self.assertTrue(all(each.ends.empty() for each in (watcher, stranger, sender, promising)))

        for other in others:
            other.process.send_signal(signal.SIGCONT)
        self.assertEqual(amqp.get(timeout=PATIENCE_S), "unblocked")
        # The node may have been fenced meanwhile.
        eventually(lambda: all(each.is_published() for each in unanswered) or not promising.ends.empty())
        self.serving(*self.whole(node, *others, *bystanders, voters=1 + len(others) + len(bystanders)))

    def amqp_client(self, node):
        """Yields why it is blocked, that it is so no more, and its end."""
        events = queue.Queue()
        connection = pika.BlockingConnection(pika.ConnectionParameters(
            HOST, node.ports["amqp"], credentials=pika.PlainCredentials("admin", PASSWORD), heartbeat=2))
        connection.add_on_connection_blocked_callback(lambda _, frame: events.put(frame.method.reason))
        # The blocking adapter drops what comes together with the end.
        connection._impl.add_on_connection_unblocked_callback(lambda *_: events.put("unblocked"))
        return self.listen(events, pika.exceptions.AMQPError, lambda: connection.process_data_events(1))

    def amqp10_client(self, node):
        connection = proton.utils.BlockingConnection(f"amqp://admin:{PASSWORD}@{HOST}:{node.ports['amqp']}", heartbeat=4,
                                                     allowed_mechs="PLAIN", allow_insecure_mechs=True)
        return self.listen(queue.Queue(), proton.ProtonException, lambda: connection.wait(lambda: False, timeout=None))

    def listen(self, events, ends, wait):
        def run():
            with contextlib.suppress(ends):
                while True:
                    wait()
            events.put("ended")

        threading.Thread(target=run, daemon=True).start()
        return events


class StrandedCoordinator(ClusterCase):
    """kafkajs looks for another one only if NOT_COORDINATOR is the first error that it meets."""

    def connect(self, node, *requests):
        connection = self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S))
        self.assertTrue(all(ask(connection, request, 2, group_id="any") for request in ("ApiVersions", *requests)))
        return connection

    def test_members_of_groups_are_told_to_look_elsewhere_and_who_else_there_is(self):
        one, *others = nodes = self.formed()
        beating, committing = self.connect(one, "Heartbeat"), self.connect(one, "OffsetCommit")
        for other in others:
            other.freeze()
        one.says("no longer runs the cluster's services")
        self.assertEqual(getattr(ask(beating, "Heartbeat", 2, group_id="any"), "error_code", None), NOT_COORDINATOR)
        brokers = getattr(ask(committing, "Metadata", 6, topics=[]), "brokers", [])
        self.assertCountEqual([each.node_id for each in brokers], [node.id for node in nodes])
        # franz-go would believe it for five seconds.
        self.assertFalse(hasattr(ask(beating, "Metadata", 9, topics=[]), "brokers"))

    def test_so_is_one_that_waits_for_its_assignment(self):
        nodes = self.formed()
        eventually(lambda: nodes[0].status()["leaders_to_move"] == 0)
        found = ask(self.connect(nodes[0]), "FindCoordinator", 2, key="g", key_type=0).node_id
        one, *others = sorted(nodes, key=lambda node: node.id != found)

        member = self.connect(one, "Heartbeat")
        join = lambda: ask(member, "JoinGroup", 2, group_id="g", session_timeout_ms=300_000, rebalance_timeout_ms=300_000,
                           protocol_type="any", name="any")
        joined = eventually(lambda: (answer := join()).error_code == 0 and answer)
        for other in others:
            other.freeze()
        synced = ask(member, "SyncGroup", 2, group_id="g", generation_id=joined.generation_id, member_id=joined.member_id)
        self.assertEqual(getattr(synced, "error_code", None), NOT_COORDINATOR)
