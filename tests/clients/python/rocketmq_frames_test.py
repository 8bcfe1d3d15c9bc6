# Braid, Apache-2.0.
"""What no client of RocketMQ sends, over plain sockets."""

import contextlib
import json
import re
import socket
import struct
import zlib

from broker import HOST, eventually
from cluster_case import ClusterCase
from rocketmq_wire import KEY, LOCK, PULL, QUERY_OFFSET, ROUTE, SEND, UNLOCK, UPDATE_OFFSET, answer, ask, frame, signed
from tls_case import PATIENCE_S


def lock(client, code=LOCK):
    return frame(
        code, json.dumps({"consumerGroup": "g", "clientId": client, "mqSet": [{"topic": "t", "queueId": 0}]}).encode()
    )


class Frames(ClusterCase):
    def node(self, number, *settings):
        node = super().node(number, *settings)
        node.ports["rocketmq"] = node.held_for_nodes.numbers[1]
        return node

    def serve(self, *settings):
        (self.broker,) = self.start(self.node(1, *settings))
        if not settings or "authentication" not in settings[0]:
            self.broker.braid("topic", "create", "t")
        return self.connect()

    def connect(self, node=None):
        return self.enterContext(socket.create_connection((HOST, (node or self.broker).ports["rocketmq"]), PATIENCE_S))

    def test_an_unsupported_request_gets_the_usual_error_and_the_connection_goes_on(self):
        connection = self.serve()
        refusal = ask(connection, frame(200050))
        self.assertEqual(
            [refusal[name] for name in ("code", "opaque", "flag", "remark")],
            [3, 7, 1, "request type 200050 not supported"],
        )
        self.assertEqual(ask(connection, frame(ROUTE, topic="t"))["code"], 0)

    def test_a_malformed_frame_ends_its_connection_with_a_clear_error(self):
        self.serve()
        for data, error in [
            (struct.pack(">II", 2**31, 10), "the limit is 16777216"),
            (struct.pack(">II", 2**20, 2**19), "larger than 256 KiB"),
            (b"GET / HTTP/1.1\r\n\r\n", "not a frame of RocketMQ"),
            (struct.pack(">II", 6, 2) + b"{]", "not JSON"),
            (struct.pack(">II", 6, 1 << 24 | 2) + b"ab", "binary header is malformed"),
        ]:
            connection = self.connect()
            connection.sendall(data)
            with contextlib.suppress(ConnectionResetError):
                self.assertEqual(connection.recv(1), b"")
            self.broker.says(error)

    def test_every_request_is_answered_whatever_its_fields(self):
        connection = self.serve()
        codes = [*range(10, 47), 105, 106, *range(200, 225), 300, 310, 320, 351, 352, 361]
        names = "queueId queueOffset offset commitOffset commitLogOffset timestamp".split()
        names += "maxMsgNums sysFlag e f g j l delayLevel".split()
        for code in (each for each in codes if each not in (215, 216)):
            for number in None, "x", -(2**63), 2**63 - 1, 0:
                fields = (
                    {}
                    if number is None
                    else {**dict.fromkeys(names, number), "topic": "t", "b": "t", "consumerGroup": "g", "group": "g"}
                )
                for body in (
                    b"",
                    b"{}",
                    b'{"mqSet":[1,{"queueId":-1}],"clientId":"c","consumerGroup":"g","clientID":"c","consumerDataSet":[1]}',
                ):
                    connection.sendall(frame(code, body, **fields))
                    self.assertEqual(answer(connection)["flag"], 1, (code, number))

    def test_bodies_that_lie_are_refused(self):
        connection = self.serve()
        for request in (
            frame(SEND, zlib.compress(bytes(50 << 20)), b="t", e=0, f=1),
            frame(SEND, b"plain", b="t", e=0, f=1),
            frame(320, struct.pack(">5i", 0, 0, 0, 0, 2**31 - 1), b="t", e=0),
            frame(SEND, b"x", b="t", e=0, i="a\1" + "b" * 40_000),
        ):
            self.assertEqual(ask(connection, request)["code"], 13)
        self.assertEqual(ask(connection, frame(30, topic="t", queueId=0))["extFields"]["offset"], "0")

    def test_pipelined_sends_keep_their_order_whatever_they_need(self):
        connection = self.serve()
        values = [b"%d" % number * (1 if number % 3 else 100_000) for number in range(30)]
        connection.sendall(
            b"".join(
                frame(SEND, zlib.compress(it) if number % 2 else it, flag=2, b="new", d=1, e=0, f=number % 2)
                for number, it in enumerate(values)
            )
        )
        connection.close()
        eventually(lambda: "new" in self.broker.topics() and len(self.records(self.broker, "new")) == 30)
        self.assertTrue(self.records(self.broker, "new") == [it.decode() for it in values])

    def test_an_overheard_request_opens_no_other(self):
        connection = self.serve("security.authentication=required", "limits.handshake_timeout=1s")
        self.login = {
            "BRAID_USER": "admin",
            "BRAID_PASSWORD": re.search(r"admin has the password (\w+)", self.broker.text())[1],
        }
        self.broker.braid("user", "create", "ada", "--role", "administrator", "--password-file", "-", input=KEY)
        self.broker.braid("user", "secret-key", "ada", "--from-file", "-", input=KEY)
        self.assertEqual(connection.recv(1), b"")
        connection = self.connect()
        self.assertEqual(ask(connection, frame(SEND, b"x", b="t", e=0))["code"], 16)
        overheard = signed(SEND, b"x", b="t", e=0)
        self.assertEqual(ask(connection, overheard)["code"], 0)
        for forged in frame(SEND, b"x", b="t", e=0), overheard[:-1] + b"y", overheard.replace(b'"b": "t"', b'"b": "u"'):
            self.assertEqual(ask(connection, forged)["code"], 16)

    def test_strangers_cannot_fill_the_memory_with_large_frames(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": "correct horse"}
        self.serve(
            "security.authentication=required",
            "security.admin_password=correct horse",
            "limits.memory_budget_bytes=128MiB",
            "limits.handshake_timeout=5m",
        )
        for _ in range(30):
            with contextlib.suppress(ConnectionError):
                self.connect().sendall(frame(SEND, bytes(8 << 20), AccessKey="ada")[:-1])
        self.broker.says("a large frame has come before a login")
        self.assertLess(self.broker.figure("memory_used_bytes"), 64 << 20)

    def test_a_consumer_that_does_not_read_takes_little_memory_and_holds_nobody_up(self):
        connection = self.serve()
        for _ in range(20):
            self.assertEqual(ask(connection, frame(SEND, bytes(500_000), b="t", e=0))["code"], 0)
        before, deaf = self.broker.peak_mib(), self.connect()
        deaf.settimeout(2)
        with contextlib.suppress(TimeoutError):
            for number in range(5000):
                deaf.sendall(frame(PULL, consumerGroup=f"g{number}", topic="t", queueId=0, queueOffset=0))
        self.assertEqual(
            ask(connection, frame(PULL, consumerGroup="g", topic="t", queueId=0, queueOffset=0))["code"], 0
        )
        self.assertLess(self.broker.peak_mib() - before, 200)

    def test_locks_and_offsets_outlive_each_node(self):
        nodes = self.formed()
        nodes[0].braid("topic", "create", "t")

        def granted(node, request):
            reply = eventually(lambda: (it := ask(self.connect(node), request))["code"] == 0 and it, pause_s=0.1)
            return len(json.loads(reply["body"])["lockOKMQSet"])

        self.assertEqual(granted(nodes[0], lock("one")), 1)
        queue = {"consumerGroup": "g", "topic": "t", "queueId": 0}
        self.assertEqual(ask(self.connect(nodes[1]), frame(UPDATE_OFFSET, commitOffset=5, **queue))["code"], 0)
        for node, other in zip(nodes, nodes[1:] + nodes[:1], strict=True):
            node.kill()
            # An error here would make a client of version 4 skip to the queue's end.
            self.assertEqual(ask(self.connect(other), frame(QUERY_OFFSET, **queue))["extFields"], {"offset": "5"})
            self.assertEqual([granted(other, lock(client)) for client in ("two", "one")], [0, 1])
            self.start(node)
            self.whole(*nodes)
        granted(nodes[0], lock("one", UNLOCK))
        self.assertEqual(granted(nodes[1], lock("two")), 1)
