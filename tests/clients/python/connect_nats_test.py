# Braid, Apache-2.0.
#
# Connectors to and from NATS, with its own server and its client for Python.
import asyncio
import base64
import binascii
import json
import shutil
import struct
import threading
import time

import nats
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from nats.js.api import DiscardPolicy, RetentionPolicy

from authority import Authority
from broker import HOST, eventually
from connect_case import PATIENCE_S, Server, free_port, reading
from connect_peer_case import PASSWORD, PeerCase, number_in


class NKey:
    """Of an operator (O), an account (A) or a user (U)."""

    def __init__(self, kind):
        self.key, prefix, raw = Ed25519PrivateKey.generate(), (ord(kind) - ord("A")) << 3, serialization.Encoding.Raw
        text = lambda data: base64.b32encode(data + struct.pack("<H", binascii.crc_hqx(data, 0))).decode().rstrip("=")
        self.public = text(bytes([prefix]) + self.key.public_key().public_bytes(raw, serialization.PublicFormat.Raw))
        self.seed = text(bytes([18 << 3 | prefix >> 5, (prefix & 31) << 3])
                         + self.key.private_bytes(raw, serialization.PrivateFormat.Raw, serialization.NoEncryption()))

    def vouch_for(self, other, kind, **more):
        text = lambda data: base64.urlsafe_b64encode(data).decode().rstrip("=")
        claims = {"iss": self.public, "sub": other.public, "iat": 1, "nats": {"type": kind, "version": 2, **more}}
        signed = ".".join(text(json.dumps(each).encode()) for each in ({"typ": "JWT", "alg": "ed25519-nkey"}, claims))
        return f"{signed}.{text(self.key.sign(signed.encode()))}"


class Nats(PeerCase):
    def server(self, settings):
        port = free_port()
        (file := self.folder / f"{port}.conf").write_text(f"listen: {HOST}:{port}\n{settings}\n")
        server = Server([shutil.which("nats-server", path="/usr/sbin:/usr/bin"), "-c", file], port)
        self.addCleanup(server.stop)
        return server.start()

    def jetstream(self, more=""):
        self.far = self.server(f'jetstream {{store_dir: "{self.folder}/nats"}}\n{more}')
        self.port, self.loop = self.far.port, asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        self.addCleanup(self.loop.call_soon_threadsafe, self.loop.stop)
        async def ignore(error):
            pass
        self.client = self.do(nats.connect(f"nats://{HOST}:{self.port}", reconnect_time_wait=0.1, max_reconnect_attempts=-1, error_cb=ignore))
        self.addCleanup(lambda: self.do(self.client.close()))
        self.js = self.client.jetstream(timeout=PATIENCE_S)

    def do(self, work):
        return asyncio.run_coroutine_threadsafe(work, self.loop).result(2 * PATIENCE_S)

    def stored(self, stream):
        async def read():
            count = (await self.js.stream_info(stream)).state.messages
            reader = await self.js.subscribe("", stream=stream, ordered_consumer=True)
            got = [await reader.next_msg(PATIENCE_S) for _ in range(count)]
            await reader.unsubscribe()
            return got
        eventually(lambda: self.client.is_connected)
        return self.do(read())

    def send(self, numbers):
        async def send_all():
            await asyncio.gather(*(self.js.publish("orders.1", reading(each)[1].encode()) for each in numbers))
        eventually(lambda: self.client.is_connected)
        self.do(send_all())

    def test_subjects_there_and_back(self):
        self.jetstream("max_payload: 2000")
        self.connector("nats-source", self.port, tasks=2)
        def is_heard():
            self.do(self.client.publish("sensors.probe", b"probe"))
            return self.status("from-nats").get("messages")
        eventually(is_heard)
        listener = self.do(self.client.subscribe("sensors.*"))
        self.do(self.client.flush())
        self.topic("sensors")
        self.produce("sensors", [("a b", "blank"), ("*", "wildcard"), ("1", "x" * 3000),
                                 ("1", b"\0\xff", [("unit", b"C"), ("evil", b"a\r\nPUB x 0"), ("Nats-Rollup", b"all")])])
        name = self.connector("nats", self.port)
        self.assertRegex(str([reason for _, reason in self.dead_letters(name, 3)]), "no subject.*no subject.*too large")
        got = self.do(listener.next_msg(PATIENCE_S))
        self.assertEqual((got.subject, got.data, got.headers), ("sensors.1", b"\0\xff", {"unit": "C"}))
        back = self.records("heard", lambda got: any(each.key() == b"sensors.1" for each in got))
        self.assertEqual([(each.value(), each.headers()) for each in back if each.key() == b"sensors.1"], [(b"\0\xff", [("unit", b"C")])])

    def test_a_stream_gets_and_gives_each_once_when_either_is_killed(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"], duplicate_window=600))
        self.topic("orders", 2)
        sink, source = self.connector("nats-jetstream", self.port), self.connector("nats-jetstream-source", self.port)
        count = self.kill_the_target(sink, "orders", self.far, lambda: [number_in(each.data) for each in self.stored("ORDERS")], once=True)
        self.assert_all_here("all-orders", count, once=True)
        self.kill_braid(source, "all-orders", self.send, count, once=True)

    def test_a_durable_consumer_empties_a_work_queue_and_loses_nothing(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"], retention=RetentionPolicy.WORK_QUEUE))
        self.assertIn("only a durable", self.complaint("nats-jetstream-source", self.port, tasks=2))
        self.kill_braid(self.connector("nats-jetstream-source", self.port, consumer="braid", tasks=2, timeout="1s"), "all-orders", self.send)
        eventually(lambda: self.do(self.js.stream_info("ORDERS")).state.messages == 0, "all are acknowledged")

    def test_a_missing_stream_is_waited_for_and_what_it_refuses_is_a_dead_letter(self):
        self.jetstream()
        self.topic("orders")
        self.produce("orders", [("1", "old"), ("1", "x" * 3000)])
        name = self.connector("nats-jetstream", self.port)
        self.complains(name, "no stream takes the subject 'orders.1'")
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"], max_msg_size=1000))
        self.assertIn("size exceeds", self.dead_letters(name, 1)[0][1])
        source = self.connector("nats-jetstream-source", self.port, start="latest", subject="orders.1")
        self.wait_for(source, lambda status: "ORDERS 1" in str(status["positions"]))
        self.produce("orders", [("2", "other"), ("1", "new")])
        self.assertEqual([each.value() for each in self.records("all-orders", 1)], [b"new"])

    def test_a_stream_that_is_made_anew_is_read_from_its_beginning(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"]))
        self.send(range(3))
        name = self.connector("nats-jetstream-source", self.port)
        self.records("all-orders", 3)
        self.braid("connect", "pause", name)
        self.wait_for(name, lambda status: status["state"] == "paused")
        self.do(self.js.delete_stream("ORDERS"))
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"]))
        self.send(range(3, 10))
        self.braid("connect", "resume", name)
        got = self.records("all-orders", lambda got: got and number_in(got[-1].value()) == 9)
        self.assertEqual([number_in(each.value()) for each in got], list(range(10)))
        self.assert_gap(name, "created again")

    def test_what_a_source_could_not_read_is_a_gap(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"], max_msgs=3))
        self.send(range(3))
        stream, core = self.connector("nats-jetstream-source", self.port), self.connector("nats-source", self.port)
        eventually(lambda: self.do(self.client.publish("sensors.1", b"1")) or self.status(core).get("messages"))
        self.assertEqual(self.wait_for(stream, lambda status: status["messages"] == 3)["gaps"], 0)
        with self.paused(stream), self.paused(core):
            self.send(range(3, 10))
        self.assert_gap(stream, "4 to 7")
        self.assert_gap(core, "stores nothing")

    def test_a_batch_gets_through_a_stream_that_is_shorter(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"], max_msgs=2, discard=DiscardPolicy.NEW, duplicate_window=0.1))
        self.topic("orders")
        self.produce("orders", map(reading, range(7)))
        self.connector("nats-jetstream", self.port, **{"retry.first": "400ms", "retry.most": "400ms"})
        got = []
        def take_one():
            if (state := self.do(self.js.stream_info("ORDERS")).state).messages:
                got.append(number_in(self.do(self.js.get_msg("ORDERS", state.first_seq)).data))
                self.do(self.js.delete_msg("ORDERS", state.first_seq))
            return got
        self.assert_all(7, take_one)

    def test_a_sink_may_give_up_while_answers_are_coming(self):
        self.jetstream()
        self.topic("orders", 4)
        self.produce("orders", [(str(n), "no stream takes it") for n in range(400)])
        name = self.connector("nats-jetstream", self.port, tasks=4, **{"retry.first": "1ms", "retry.most": "1ms"})
        until = time.monotonic() + 10  # each try is a connection, and a busy machine makes fewer
        tries = self.wait_for(name, lambda status: status["failures"] > 2000 or time.monotonic() > until)["failures"]
        self.wait_for(name, lambda status: status["failures"] > tries + 20)

    def test_buckets_there_and_back(self):
        self.jetstream()
        bucket = self.do(self.js.create_key_value(bucket="devices", history=5))
        self.topic("devices")
        self.produce("devices", [("a", "1"), ("b", "2"), ("a", "3"), ("no key", "4")])
        name = self.connector("nats-kv", self.port)
        self.assertIn("no key of NATS", self.dead_letters(name, 1)[0][1])
        self.assertEqual(self.do(bucket.get("a")).value, b"3")
        self.connector("nats-kv-source", self.port)
        self.records("all-devices", 2)
        self.produce("devices", [("b", None)])
        self.assertEqual([(each.key(), each.value()) for each in self.records("all-devices", 3)], [(b"b", b"2"), (b"a", b"3"), (b"b", None)])
        self.assertEqual(self.drained(self.connector("nats-kv", self.port, name="parts", key="d-${payload.id}"))["messages"], 0)
        self.assertEqual(self.do(bucket.keys()), ["a"])

    def test_a_value_that_a_full_bucket_has_put_off_does_not_replace_a_newer_one(self):
        self.jetstream()
        bucket = self.do(self.js.create_key_value(bucket="devices", max_bytes=4000))
        self.do(bucket.put("other", b"x" * 3000))
        self.topic("devices")
        self.produce("devices", [("a", "old" * 700), ("a", "new")])
        name = self.connector("nats-kv", self.port)
        self.complains(name, "maximum bytes")
        self.do(bucket.purge("other"))
        self.drained(name)
        self.assertEqual(self.do(bucket.get("a")).value[:3], b"new")

    def test_a_server_that_stands_still_is_noticed(self):
        self.jetstream()
        self.do(self.js.add_stream(name="ORDERS", subjects=["orders.>"]))
        self.topic("orders")
        names = [self.connector("nats-source", self.port, subject="live", timeout="1s"),
                 self.connector("nats", self.port, subject="live", timeout="1s", **{"from.topics": "orders"}),
                 *(self.connector(each, self.port, timeout="1s") for each in ("nats-jetstream", "nats-jetstream-source"))]
        eventually(lambda: self.produce("orders", [reading(0)]) or self.status(names[0]).get("messages"))
        self.stand_still(self.far, names, lambda: self.produce("orders", [reading(1)]))
        self.assert_all_here("all-orders", 2)

    def test_each_way_to_log_in(self):
        authority = Authority(self.folder, "far")
        identity, site = authority.issue("localhost"), authority.issue("site")
        port = self.server(f"""tls {{cert_file: "{identity.certificate}", key_file: "{identity.key}", ca_file: "{authority.certificate}", verify: true}}
authorization {{users: [{{user: braid, password: {PASSWORD}, permissions: {{publish: {{deny: "sensors.>"}}}}}}]}}""").port
        good = {"servers": f"localhost:{port}", "user": "braid", "password": PASSWORD, "tls.enabled": True, "tls.ca": authority.certificate,
                "tls.certificate": site.certificate, "tls.key": site.key}
        self.assertEqual(self.probe(self.example_settings("nats", **good)), "")
        for wrong in ({"password": "wrong"}, {"tls.ca": None}, {"tls.certificate": None, "tls.key": None}, {"servers": f"{HOST}:{port}"}):
            self.assertRegex(self.probe(self.example_settings("nats", **good | wrong)), "(?i)auth|ssl|protocol error", wrong)
        self.topic("sensors")
        self.produce("sensors", [("1", "forbidden")])
        self.complains(self.example("nats", **good), "Permissions Violation")

        port = self.server("authorization {token: hush}").port
        self.assertEqual([bool(self.complaint("nats", port, token=each)) for each in ("hush", "wrong")], [False, True])

        operator, account, user = NKey("O"), NKey("A"), NKey("U")
        free = dict.fromkeys(("subs", "data", "payload"), -1)
        port = self.server(f"""operator: {operator.vouch_for(operator, "operator")}
resolver: MEMORY
resolver_preload: {{{account.public}: "{operator.vouch_for(account, "account", limits=free | {"conn": -1})}"}}""").port
        (self.folder / "creds").write_text("".join(f"-----BEGIN {what}-----\n{text}\n------END {what}------\n\n" for what, text in (
            ("NATS USER JWT", account.vouch_for(user, "user", **free)), ("USER NKEY SEED", user.seed))))
        self.assertEqual([bool(self.complaint("nats", port, credentials=each)) for each in (str(self.folder / "creds"), None)], [False, True])
        # One in 256 signatures begins with a zero byte, and some versions of libnats do not send those.
        self.assertEqual({self.complaint("nats", port, credentials=str(self.folder / "creds")) for _ in range(800)}, {""})
