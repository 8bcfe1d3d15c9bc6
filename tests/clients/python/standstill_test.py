# Braid, Apache-2.0.
#
# Signals that are not meant to end the broker: one that has stood still keeps the clients that have not (docs/operations.md).
import contextlib
import signal
import socket
import ssl

import pika

from amqp10_wire import Wire, frame, opening
from broker import HOST
from cluster_case import ClusterCase
from kafka_requests import MESSAGES, ask, filled
from tls_case import CONNACK, CONNECT, PATIENCE_S, receive

# Nobody may be silent for longer than 4 s.
IMPATIENT = ("limits.handshake_timeout=4s", "limits.idle_timeout=4s", "amqp.heartbeat_s=2", "kafka.group_min_session_timeout=1s")
CONNECT_WITH_KEEP_ALIVE, PINGREQ, PINGRESP = b"\x10\x0c\0\4MQTT\4\2\0\2\0\0", b"\xc0\0", b"\xd0\0"


class Standstill(ClusterCase):
    HAS_TLS = True

    def test_a_node_alone_reads_what_it_was_sent_before_it_gives_up_on_anybody(self):
        self.stand_still(*self.start(self.node(1, *IMPATIENT)))

    def test_so_does_one_that_reads_nothing_until_it_has_asked_a_majority(self):
        self.stand_still(*self.formed("cluster.spread_leaders=false", *IMPATIENT))

    def test_a_hangup_ends_nothing(self):
        node, = self.start(self.node(1))
        node.process.send_signal(signal.SIGHUP)
        self.device(node, CONNECT)
        self.assertEqual(node.stop(), 0)

    def connected(self, port):
        return self.enterContext(socket.create_connection((HOST, port), PATIENCE_S))

    def device(self, node, connect):
        connection = self.connected(node.ports["mqtt"])
        connection.sendall(connect)
        self.assertEqual(receive(connection, 4), CONNACK)
        return connection

    def member(self, node):
        """Its connection, and what it says in heartbeats."""
        connection = self.connected(node.ports["kafka"])
        joined = ask(connection, "JoinGroup", 3, group_id="g", session_timeout_ms=4000, rebalance_timeout_ms=60000,
                     protocol_type="any", name="any", metadata=b"")
        known_by = {"group_id": "g", "generation_id": joined.generation_id, "member_id": joined.member_id}
        self.assertEqual(ask(connection, "SyncGroup", 2, assignment=b"", **known_by).error_code, 0)
        return connection, known_by

    def stand_still(self, node, *others):
        member, known_by = self.member(node)
        heartbeat = filled(MESSAGES["HeartbeatRequest"], 2, known_by)
        heartbeat.API_VERSION = 2
        heartbeat.with_header()
        newcomer, encrypted = self.connected(node.ports["mqtt"]), self.connected(node.tls_ports["mqtt"])
        amqp = pika.BlockingConnection(pika.ConnectionParameters(HOST, node.ports["amqp"], heartbeat=2))
        amqp._impl._heartbeat_checker.stop()  # or it gives up on the broker
        amqp10 = self.enterContext(contextlib.closing(Wire((HOST, node.ports["amqp"]), opening())))
        amqp10.up_to("begin")
        device, dead = (self.device(node, CONNECT_WITH_KEEP_ALIVE) for _ in range(2))
        for each in (node, *others):
            each.freeze()

        device.sendall(PINGREQ)
        newcomer.sendall(CONNECT)
        member.sendall(heartbeat.encode(header=True, framed=True))
        amqp._impl._send_frame(pika.frame.Heartbeat())
        amqp.process_data_events()
        amqp10.send(frame("begin", None, 0, 1000, 1000, channel=1))
        context = ssl.create_default_context(cafile=node.authority.certificate)
        encrypted = self.enterContext(context.wrap_socket(encrypted, server_hostname="localhost", do_handshake_on_connect=False))
        encrypted.settimeout(5)  # for as long as it stands still
        self.assertRaises(TimeoutError, encrypted.do_handshake)
        node.process.send_signal(signal.SIGCONT)
        if others:
            encrypted.settimeout(0.2)  # for as long as nobody answers its question
            with contextlib.suppress(OSError):
                encrypted.do_handshake()
        for other in others:
            other.process.send_signal(signal.SIGCONT)

        encrypted.settimeout(PATIENCE_S)
        with self.subTest("a handshake of TLS"):
            encrypted.do_handshake()
        with self.subTest("a handshake of MQTT"):
            self.assertEqual(receive(newcomer, 4), CONNACK)
        with self.subTest("keep alive"):
            self.assertEqual(receive(device, 2), PINGRESP)
        with self.subTest("AMQP"):
            amqp.channel()
        with self.subTest("AMQP 1.0"):
            amqp10.up_to("begin")
        with self.subTest("an idle connection of Kafka, and a group"):
            answer = receive(member, 14)  # length, correlation id, throttle time, error
            self.assertEqual((len(answer), answer[-2:]), (14, b"\0\0"))
        with self.subTest("who is silent is given up all the same"):
            self.assertEqual(receive(dead, 1), b"")
