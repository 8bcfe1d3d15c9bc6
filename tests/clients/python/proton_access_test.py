# Braid, Apache-2.0.
#
# AMQP 1.0 at a broker that asks who its clients are, over TLS too; and at one that is short of disk or memory.
import contextlib
import json
import os
import shutil
import time

from proton import ConnectionException, Delivery, Message, SSLDomain, Timeout, symbol
from proton.utils import ConnectionClosed

import kafka_requests
import login_sources_test
from amqp10_wire import AMQP_HEADER, SASL_HEADER, Wire, composite, flow, frame, opening, sender, transfer
from broker import HOST, eventually
from proton_client import ProtonClients, drained, filtered, send_all
from secured import PASSWORD, SecuredCase
from tls_case import OPTIMIZED, receive


class Access(SecuredCase, ProtonClients):
    def connect(self, user, password=PASSWORD):
        return self.proton(f"amqp://{HOST}:{self.broker.ports['amqp']}", user=user, password=password,
                           allowed_mechs="PLAIN", allow_insecure_mechs=True)

    def declare(self, *queues):
        with self.pika("admin") as connection:
            for queue in queues:
                connection.channel().queue_declare(queue, durable=True)

    def test_only_who_logs_in_comes_in(self):
        self.start(f"tls.client_ca={self.ca}", "tls.client_certificates=wanted")
        self.user("ada", "all queue:*", "all exchange:*")
        self.declare("q")
        self.assertRaises(ConnectionException, self.connect, "ada", "wrong")
        self.assertRaises(ConnectionException, self.proton, f"amqp://{HOST}:{self.broker.ports['amqp']}")
        bare = Wire((HOST, self.broker.ports["amqp"]), AMQP_HEADER)
        self.addCleanup(bare.close)
        self.assertEqual([each.payload for each in bare.up_to("gone")], [SASL_HEADER, b""])
        tls, identity = SSLDomain(SSLDomain.MODE_CLIENT), self.authority.issue("ada")
        tls.set_trusted_ca_db(self.ca)
        tls.set_credentials(identity.certificate, identity.key, None)
        by_certificate = self.proton(f"amqps://localhost:{self.ports['amqp']}", ssl_domain=tls, allowed_mechs="EXTERNAL")
        by_certificate.create_sender("/queues/q").send(Message("hello", user_id=b"ada"))
        self.assertEqual(self.connect("ada").create_receiver("/queues/q").receive().user_id, b"ada")
        counts = lambda: [self.metrics()[name + '{protocol="amqp"}'] for name in
                          ("connections", "messages_received_total", "messages_sent_total")]
        eventually(lambda: counts() == [2, 1, 1], counts)

    def test_a_websocket_opens_inside_of_tls_and_not_for_pages_of_other_sites(self):
        self.start()
        for origin, answer in (("https://localhost", b"101"), ("https://elsewhere.example", b"403")):
            socket = self.tls(port=self.ports["amqp"])
            socket.sendall(f"GET / HTTP/1.1\r\nHost: localhost\r\nOrigin: {origin}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                           f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Protocol: amqp\r\n\r\n".encode())
            self.assertEqual(socket.recv(1000).split()[1], answer)
            if answer == b"101":
                socket.sendall(b"\x82\x88\0\0\0\0" + SASL_HEADER)
                self.assertEqual(receive(socket, 10)[2:], SASL_HEADER)

    def test_rules_hold_for_links_messages_and_requests_and_when_they_change(self):
        self.start("amqp.bare_addresses=true")
        self.user("ada", "read queue:mine", "write exchange:amq.default")
        self.rules("deny user:ada write queue:theirs")
        self.declare("mine", "theirs")
        ada, refused = self.connect("ada"), "amqp:unauthorized-access"
        for address in ("/queues/theirs", "/exchanges/amq.fanout", "undeclared"):
            self.assert_refused(refused, ada.create_sender, address)
            self.assert_refused(refused, ada.create_receiver, address)
        self.assert_refused(refused, ada.create_receiver, None, dynamic=True)
        self.assertEqual(send_all(ada.create_sender(None), [Message(1, address=to) for to in ("mine", "theirs", "new")]),
                         [Delivery.ACCEPTED, Delivery.REJECTED, Delivery.REJECTED])
        replies = ada.create_receiver("/management", name="pair")
        ada.create_sender("/management", name="pair").send(Message(None, subject="DELETE", address="/queues/mine"))
        self.assertEqual(replies.receive().subject, "403")
        receiver = ada.create_receiver("mine")
        receiver.receive()
        self.rules("allow user:ada read queue:mine", change="remove")
        self.assert_refused(refused, receiver.receive)
        self.admin("DELETE", "/api/v1/users/ada")
        self.assertRaises(ConnectionClosed, replies.receive)

    def test_what_a_deleted_user_has_held_goes_back_whatever_its_default_outcome(self):
        self.start()
        self.user("ada", "read queue:q")
        self.declare("q")
        self.connect("admin").create_sender("/queues/q").send(Message("held"))
        ada = Wire((HOST, self.broker.ports["amqp"]), SASL_HEADER + frame("init", symbol("PLAIN"), f"\0ada\0{PASSWORD}".encode()) +
                   AMQP_HEADER + frame("open", "container") + frame("begin", None, 0, 9, 9))
        self.addCleanup(ada.close)
        ada.send(frame("attach", "link", 0, True, None, None, composite("source", "/queues/q", *[None] * 7, composite("rejected"))), flow(0, 0, 1))
        ada.expect("transfer")
        self.admin("DELETE", "/api/v1/users/ada")
        self.assertEqual(ada.condition("close"), "amqp:unauthorized-access")
        self.assertEqual(self.connect("admin").create_receiver("/queues/q").receive().body, "held")

    def test_who_has_no_right_to_a_subscription_cannot_replace_it(self):
        self.start()
        self.user("ada", "read queue:mine")
        queue = "subscription:container:name"
        with self.pika("admin") as connection:
            channel = connection.channel()
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, "amq.direct", "theirs")
            ada = Wire((HOST, self.broker.ports["amqp"]),
                       SASL_HEADER + frame("init", symbol("PLAIN"), f"\0ada\0{PASSWORD}".encode()) + AMQP_HEADER +
                       frame("open", "container") + frame("begin", None, 0, 1, 1))
            self.addCleanup(ada.close)
            ada.send(frame("attach", "name", 0, True, None, None, composite("source", "/exchanges/amq.direct/other", 1)))
            self.assertEqual(ada.condition("detach"), "amqp:unauthorized-access")
            channel.queue_declare(queue, passive=True)

    def test_publishers_have_no_credit_while_the_disk_is_short(self):
        self.start("limits.disk_free_bytes=1024TiB")
        connection = self.connect("admin")
        stopped = connection.create_sender("/exchanges/amq.fanout")
        self.assertRaises(Timeout, stopped.send, Message(1), timeout=0.5)
        self.assertLessEqual(stopped.link.credit, 0)

    def test_who_ignores_that_its_credit_is_gone_is_not_read(self):
        margin, ballast = 512 << 20, self.broker.directory / "ballast"
        self.start("security.authentication=off", f"limits.disk_free_bytes={shutil.disk_usage(self.broker.directory).free - margin}")
        deaf = Wire((HOST, self.broker.ports["amqp"]), opening() + sender(0, "/exchanges/amq.fanout"))
        self.addCleanup(deaf.close)
        self.assertGreater(deaf.expect("flow")[6], 2000)
        with open(ballast, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, 2 * margin)
        self.addCleanup(ballast.unlink)
        self.await_log("publishers are blocked")
        one = transfer(0, 0, Message(bytes(60000)).encode(), settled=True)
        deaf.socket.settimeout(1)
        with self.assertRaises(TimeoutError):
            for _ in range(2000):  # nearly twice limits.max_inflight_bytes
                deaf.send(one)
        os.truncate(ballast, 0)
        deaf.socket.settimeout(30)
        self.assertEqual([deaf.expect("flow")[6] > 0 for _ in range(2)], [False, True])

    def test_a_connection_ends_with_its_token_unless_it_brings_the_next(self):
        issuer, keys = login_sources_test.Issuer("ES256"), self.broker.directory / "jwks"
        keys.write_text(json.dumps({"keys": [issuer.jwk]}))
        login_sources_test.SourcesTest.take_tokens(self, keys)
        self.rules("allow role:staff all queue:q")
        short = issuer.token(exp=int(time.time()) + 8)
        renewed, ending = self.connect("any", short), self.connect("any", short)
        replies, requests = renewed.create_receiver("/management", name="pair"), renewed.create_sender("/management", name="pair")
        for token, status in (("wrong", "401"), (issuer.token(), "204")):
            requests.send(Message(token.encode(), subject="PUT", address="/auth/tokens"))
            self.assertEqual(replies.receive().subject, status)
        self.assertRaisesRegex(ConnectionClosed, "credential expired", ending.wait, lambda: False)
        renewed.create_sender(None)

    def test_a_users_quota_holds(self):
        self.start("kafka.quota_window=1s")
        self.declare("q")
        kafka_requests.ask(self.kafka("admin"), "AlterClientQuotas", 1, entity_type="user", entity_name="admin",
                           key="producer_byte_rate", value=1e5)
        slow, began = self.connect("admin").create_sender("/queues/q"), time.monotonic()
        for _ in range(25):
            slow.send(Message(bytes(10000)))
        self.assertGreater(time.monotonic() - began, 1)

    def test_who_keeps_too_much_is_ended_and_a_costly_filter_holds_up_nobody(self):
        self.start("security.authentication=off", "limits.memory_budget_bytes=32MiB")
        self.declare("q")
        greedy = Wire((HOST, self.broker.ports["amqp"]), opening() + b"".join(sender(n, None) for n in range(100)))
        self.addCleanup(greedy.close)
        for _ in range(100):
            greedy.expect("flow")
        with contextlib.suppress(OSError):
            for n in range(3000):
                greedy.send(transfer(n % 100, n % 100, bytes(60000), more=True))
        self.await_log("this connection uses the most memory")
        connection = self.connect("admin")
        send_all(connection.create_sender("/queues/q"), [Message(n, properties={"a": "a" * 30000}) for n in range(100)])
        costly = filtered(selector=f"a LIKE '%{'a' * 3000}b'")
        self.assertEqual(drained(connection.create_receiver("/queues/q", 0, options=costly)), [])
        longest = [s for name, s in self.metrics().items() if name.startswith('loop_handler_longest_seconds{clock="cpu"')]
        if OPTIMIZED:
            self.assertLess(max(longest), 0.05)  # all of them at once would be half a second
