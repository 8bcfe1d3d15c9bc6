# Braid, Apache-2.0.
#
# That an encrypted connection keeps a stream's promises, to peers that are slow, hasty, many or wrong.
import contextlib
import os
import select
import ssl

from broker import broker_memory
from tls_case import (CONNACK, CONNECT, OPTIMIZED, VERSIONS, TlsCase, packet, publish, receive, showing)

UPGRADE = ("GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
           f"Sec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n").encode()


class ByHand:
    """A client whose records the test sends itself."""

    def __init__(self, context):
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.engine = context.wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")

    def until_done(self, call, connection, piece=1 << 16):
        """What `call` has to send when it is done stays in `outgoing`."""
        while True:
            try:
                return call()
            except ssl.SSLWantReadError:
                while data := self.outgoing.read(piece):
                    connection.sendall(data)
                if not self.incoming.write(connection.recv(1 << 16)):
                    self.incoming.write_eof()


class TlsStreamTest(TlsCase):
    def hello(self):
        """A ClientHello that is answered with a signature at once, whatever curve openssl.cnf puts first."""
        context = self.context()
        context.set_ecdh_curve("prime256v1")
        client = ByHand(context)
        with contextlib.suppress(ssl.SSLWantReadError):
            client.engine.do_handshake()
        return client.outgoing.read()

    def plain(self, subscribed=None):
        return self.mqtt(self.tcp(self.broker.ports["mqtt"]), subscribed)

    def test_records_may_come_byte_by_byte_and_a_changed_one_ends_the_connection(self):
        self.start()
        for version in VERSIONS:
            client, connection = ByHand(self.context(version=version)), self.tcp()
            client.until_done(client.engine.do_handshake, connection, piece=1)
            client.engine.write(CONNECT)
            self.assertEqual(client.until_done(client.engine.read, connection, piece=1), CONNACK)
            client.engine.write(b"\xc0\0")
            record = client.outgoing.read()
            connection.sendall(record[:-1] + bytes([record[-1] ^ 1]))
            with self.assertRaisesRegex(ssl.SSLError, "BAD_RECORD_MAC"):
                client.until_done(client.engine.read, connection)
        self.await_metric("tls_connections", lambda count: count == 0)

    def test_what_comes_with_the_end_of_the_handshake_and_before_the_goodbye_counts(self):
        self.start()
        subscriber, message = self.plain(b"t"), publish(b"t", b"hasty")
        client, connection = ByHand(self.context()), self.tcp()
        client.until_done(client.engine.do_handshake, connection)
        client.engine.write(CONNECT + message)
        client.engine.write(message)
        with contextlib.suppress(ssl.SSLWantReadError):
            client.engine.unwrap()
        connection.sendall(client.outgoing.read())
        self.assertEqual(receive(subscriber, 2 * len(message)), 2 * message)
        self.await_metric("tls_connections", lambda count: count == 0)

    def test_what_stands_before_the_goodbye_counts_behind_websocket_too(self):
        self.start("node.loops=1")
        subscriber, message, last = self.plain(b"t"), publish(b"t", b"hasty"), publish(b"t", b"later")
        client, connection = ByHand(self.context()), self.tcp(self.ports["http"])
        client.until_done(client.engine.do_handshake, connection)
        client.engine.write(UPGRADE)
        self.assertIn(b" 101 ", client.until_done(client.engine.read, connection))
        said = CONNECT + message  # the session pauses between the two
        client.engine.write(bytes([0x82, 0x80 | len(said), 0, 0, 0, 0]) + said)
        with contextlib.suppress(ssl.SSLWantReadError):
            client.engine.unwrap()
        connection.sendall(client.outgoing.read())
        self.await_metric("tls_connections", lambda count: count == 0)
        self.plain().sendall(last)
        self.assertEqual(receive(subscriber, len(message)), message)

    def test_a_handshake_has_a_deadline_wherever_it_stops(self):
        self.start("limits.handshake_timeout=300ms")
        hello = self.hello()
        for sent in (b"", hello[:50], hello):
            connection = self.tcp()
            connection.sendall(sent)
            with contextlib.suppress(ConnectionError):
                receive(connection, 1 << 20)
        self.await_metric('tls_handshakes_total{outcome="timeout"}', lambda count: count == 3)
        self.await_metric("tls_open_handshakes", lambda count: count == 0)

    def test_the_log_says_what_a_plain_client_speaks(self):
        self.start()
        self.tcp().sendall(CONNECT)
        self.await_log("this is a TLS port; the client speaks MQTT")

    def test_a_late_reader_gets_everything_in_order(self):
        self.start("limits.max_send_buffer_bytes=1MiB", "mqtt.queue_qos0=true")
        subscriber, publisher = self.mqtt(self.tls(), b"t"), self.mqtt(self.tls())
        sent = b"".join(publish(b"t", os.urandom(size)) for size in [0, 1, 100, 16378, 16384, 70000, 3 << 20] * 6)
        publisher.sendall(sent)
        self.assertTrue(receive(subscriber, len(sent)) == sent)
        self.assert_served(subscriber)

    def test_what_a_session_wrote_before_its_end_arrives_with_close_notify_behind_it(self):
        self.start()
        subscriber, sent = self.mqtt(self.tls(), b"t"), publish(b"t", os.urandom(1 << 20)) * 12
        self.plain().sendall(sent)
        self.await_metric('messages_sent_total{protocol="mqtt"}', lambda count: count == 12)
        subscriber.sendall(packet(0xe0, b""))
        self.assertTrue(receive(subscriber, len(sent) + 1) == sent)

    def test_who_does_not_read_is_not_read(self):
        self.start()
        connection = self.tls(port=self.ports["http"])
        connection.settimeout(1)
        with self.assertRaises(TimeoutError):
            for _ in range(16_000):  # 64 MB
                connection.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nX: " + b"x" * 4000 + b"\r\n\r\n")
        self.assertLess(self.metrics()["memory_used_bytes"], 8 << 20)
        connection.close()  # an orderly end would wait for it to take its answers

    def test_what_waits_in_either_direction_is_counted(self):
        self.start()
        subscriber, publisher = self.mqtt(self.tls(), b"t"), self.mqtt(self.tls())
        message = publish(b"t", bytes(3 << 20))
        publisher.sendall(message[:-1])
        self.await_metric("memory_used_bytes", lambda used: used > 3 << 20)
        publisher.sendall(message[-1:] + message * 9)
        self.await_metric('messages_sent_total{protocol="mqtt"}', lambda count: count == 10)
        self.await_metric("memory_used_bytes", lambda used: used > 15 << 20)
        subscriber.close()
        self.await_metric("memory_used_bytes", lambda used: used < 3 << 20)

    def test_half_a_packet_behind_websocket_is_counted(self):
        self.start()
        connection, half = self.tls(port=self.ports["http"]), CONNECT + publish(b"t", bytes(3 << 20))[:-1]
        connection.sendall(UPGRADE)
        self.assertIn(b" 101 ", connection.recv(1000))
        connection.sendall(b"\x82\xff" + len(half).to_bytes(8, "big") + bytes(4) + half)  # one frame, masked with zeros
        self.await_metric("memory_used_bytes", lambda used: used > 3 << 20)
        connection.close()
        self.await_metric("memory_used_bytes", lambda used: used < 3 << 20)

    def test_who_takes_nothing_is_closed(self):
        self.start("limits.send_timeout=1s")
        self.mqtt(self.tls(), b"t")
        self.plain().sendall(publish(b"t", bytes(1 << 20)) * 16)
        self.await_log("the peer did not read what was sent to it any more")
        self.await_metric("tls_connections", lambda count: count == 0)

    def test_half_done_handshakes_and_packets_give_way_when_memory_is_short(self):
        self.start("limits.memory_budget_bytes=16MiB", "limits.handshake_timeout=5m")
        modest, hello = self.mqtt(self.tls()), self.hello()
        self.mqtt(self.tls()).sendall(publish(b"t", bytes(1 << 20))[:-1])
        self.await_metric("memory_used_bytes", lambda used: used > 1 << 20)
        for _ in range(200):
            self.tcp().sendall(hello)
        self.await_log("no handshake: memory budget exceeded, and this peer")
        self.await_metric("tls_connections", lambda count: count == 1)
        self.assert_served(modest)

    def test_others_are_served_in_a_storm_of_dear_handshakes(self):
        self.start(*showing(self.authority.issue("localhost", rsa_bits=4096)), "node.loops=1", "limits.handshake_timeout=5m")
        other, hello = self.mqtt(self.tls()), self.hello()
        storm = [self.tcp() for _ in range(250)]
        self.await_metric("tls_open_handshakes", lambda count: count == len(storm))
        for connection in storm:
            connection.sendall(hello)
        for _ in range(5):
            self.assert_served(other)
        self.assertLess(len(select.select(storm, [], [], 0)[0]), len(storm), "it had to wait for all of them")
        for connection in storm:
            self.assertEqual(connection.recv(1), b"\x16")
        if OPTIMIZED:
            long_handlers = [name for name, count in self.metrics().items()
                             if name.startswith('loop_long_handlers_total{clock="cpu"') and count]
            self.assertEqual(long_handlers, [])

    def test_an_idle_connection_takes_less_than_20_kib(self):
        if not OPTIMIZED:
            self.skipTest("a sanitizer's memory would be measured")
        self.start()
        context = self.context()

        def memory_with_more(count):
            for _ in range(count):
                self.mqtt(self.tls(context))
            return broker_memory(self.broker.process.pid)

        before = memory_with_more(100)
        self.assertLess((memory_with_more(400) - before) / 400, 20 << 10)
        self.assertEqual(self.metrics()["tls_connections"], 500)
