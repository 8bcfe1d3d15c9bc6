# Braid, Apache-2.0.
#
# A data node that does not know yet of its successor, or is just becoming one, gives no answer that a client would take
# for the last word (docs/cluster.md).
import contextlib
import http.client
import json
import signal
import socket
import struct
import types

from broker import HOST, eventually
from cluster_clients import ShardsCase
from kafka_requests import ask, batch, found
from tls_case import PATIENCE_S, packet, receive

CHECKED = ("--partitions", "1", "--config", "confluent.value.schema.validation=true")
INVALID_RECORD = 87


def call(node, method, path, body=None):
    """(status, body); no status when the connection ends."""
    with contextlib.suppress(ConnectionError), contextlib.closing(admin_connection(node)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read()
    return None, b""


def admin_connection(node):
    return http.client.HTTPConnection(HOST, node.ports["http"], timeout=PATIENCE_S)


def framed(schema_id):
    return b"\0" + struct.pack(">i", schema_id) + b"1"


class Deposed(ShardsCase):
    def overtaken(self, node, others):
        """It sleeps until the test wakes it; its successor."""
        node.freeze()
        return self.serving(*others)

    def registered(self, node, title):
        schema = {"schemaType": "JSON", "schema": json.dumps({"type": "number", "title": title})}
        answer = eventually(lambda: (it := call(node, "POST", "/subjects/checked-value/versions", schema))[0] == 200 and it[1])
        return json.loads(answer)["id"]

    def mqtt3(self, node, client_id, flags=b"\2"):
        connection = self.enterContext(socket.create_connection((HOST, node.ports["mqtt"]), PATIENCE_S))
        connection.sendall(packet(0x10, b"\0\4MQTT\4" + flags + b"\0\0" + struct.pack(">H", len(client_id)) + client_id))
        self.assertEqual(receive(connection, 4), b"\x20\2\0\0")
        return connection

    def test_a_record_is_not_refused_for_a_schema_that_only_the_successor_has(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "checked", *CHECKED)
        connection = self.enterContext(socket.create_connection((HOST, one.ports["kafka"]), PATIENCE_S))
        produce = lambda over, schema_id: found(ask(over, "Produce", 7, transactional_id=None, acks=-1, timeout_ms=30_000,
                                                    name="checked", index=0, records=batch(framed(schema_id))), "error_code")
        old = self.registered(one, "old")
        self.assertEqual([produce(connection, old), produce(connection, old + 1)], [[0], [INVALID_RECORD]])
        new = self.registered(self.overtaken(one, others), "new")
        send_and_wake = lambda request: (connection.sendall(request), one.process.send_signal(signal.SIGCONT))
        self.assertNotIn(INVALID_RECORD, produce(types.SimpleNamespace(sendall=send_and_wake, recv=connection.recv), new))

    def test_nor_is_a_message_acknowledged_and_dropped(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        one.braid("topic", "create", "checked", *CHECKED, "--config", "schema.validation.action=drop")
        device, old = self.mqtt3(one, b"device"), self.registered(one, "old")
        publish = lambda schema_id: device.sendall(packet(0x32, b"\0\7checked\0\1" + framed(schema_id)))
        for schema_id in (old, old + 1):
            publish(schema_id)
            self.assertEqual(receive(device, 4), b"\x40\2\0\1")
        publish(self.registered(self.overtaken(one, others), "new"))
        one.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            self.assertEqual(receive(device, 4), b"")

    def test_its_admin_port_does_not_deny_what_only_the_successor_has(self):
        one, *others = self.formed("cluster.spread_leaders=false")
        connection = self.enterContext(contextlib.closing(admin_connection(one)))
        connection.request("GET", "/api/v1/sessions")
        connection.getresponse().read()
        self.mqtt3(self.overtaken(one, others), b"device", flags=b"\0")
        connection.request("GET", "/api/v1/sessions/device")
        one.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            self.assertEqual(connection.getresponse().status, 503)

    def test_an_extension_whose_shard_is_moving_is_not_said_to_be_missing(self):
        nodes = self.formed("extensions=[rules]")
        statuses = []

        def answers(node):
            statuses.append(call(node, "GET", "/ext/rules/v1/rules")[0])
            return statuses[-1] == 200

        eventually(lambda: answers(nodes[0]))
        leader = self.serving(*nodes)
        leader.kill()
        eventually(lambda: answers(next(node for node in nodes if node is not leader)), pause_s=0)
        self.assertNotIn(404, statuses)
        self.assertEqual(call(self.serving(*nodes), "GET", "/ext/rules/v1/rules?shard=1")[0], 404)
