# Braid, Apache-2.0.
#
# AMQP 1.0 frame by frame: windows, what libraries never send, and whole conversations with bytes changed at random.
import contextlib
import os
import random
import struct
import time
import unittest

import pika
from proton import Described, Message, symbol, ubyte, ulong

from amqp10_wire import AMQP_HEADER, SASL_HEADER, Wire, composite, encoded, flow, frame, opening, receiver, sender, transfer
from amqp10_wire_case import ACCEPTED, WireCase, in_transaction, message
from broker import AMQP, HOST, eventually, http, unique
from proton_client import bodies, drained, filtered


class Transport(WireCase):
    def test_a_client_may_come_without_sasl_or_byte_by_byte_or_wait_for_a_challenge(self):
        self.wire(AMQP_HEADER + frame("open", "plain")).expect("open")
        slow = self.wire(b"")
        for one in opening():
            slow.send(bytes([one]))
            time.sleep(0.001)
        slow.expect("begin")
        asked = self.wire(SASL_HEADER + frame("init", symbol("PLAIN")))
        asked.expect("challenge")
        asked.send(frame("response", b"\0guest\0wrong"))
        self.assertEqual(asked.expect("outcome")[0], 1)
        self.assertEqual([each.payload for each in self.wire(b"AMQP\2\1\0\0").up_to("gone")], [SASL_HEADER, b""])

    def test_what_would_swell_a_hundredfold_in_a_table_is_malformed(self):
        zeros = b"\xf0" + struct.pack(">II", 60_005, 20_000) + b"\xe0" + b"\x02\x22\x44" * 20_000  # 34 in three bytes
        place = bytes(len(zeros) - 5)
        for address, payload in [(f"/queues/{self.queue()}", message("x", annotations={symbol("x-a"): place})),
                                 ("/management", message({"arguments": {"a": place}}, subject="PUT", address="/exchanges/swollen"))]:
            with self.subTest(address):
                wire = self.wire()
                wire.send(sender(0, address, "pair"), receiver(1, "/management", "pair"), transfer(0, 0, payload.replace(encoded(place), zeros)))
                self.assertIn("amqp:decode-error", str(wire.expect("disposition")))
        self.queue()  # definitions are still stored

    def test_a_message_waits_between_its_transfers_for_the_window(self):
        queue = self.queue()
        self.fill(queue, ["x" * 2000, "second"])
        wire = self.wire(max_frame=512, window=2)
        wire.send(receiver(0, f"/queues/{queue}"), flow(0, 0, 10, window=2))
        parts = [wire.up_to("transfer")[-1] for _ in range(2)]
        wire.send(flow(seen=2, window=0, echo=True))
        self.assertEqual(wire.next().name, "flow")
        while parts[-1].fields[5]:
            wire.send(flow(seen=len(parts), window=1))
            parts.append(wire.next())
        whole = Message()
        whole.decode(b"".join(part.payload for part in parts))
        self.assertEqual((whole.body, max(len(part.payload) for part in parts) < 512), ("x" * 2000, True))
        wire.send(flow(seen=len(parts), window=1))
        self.assertEqual(wire.expect("transfer")[1], 1)

    def test_half_a_message_goes_back_whatever_the_default_outcome_is(self):
        for ending, fields in (("detach", (0, True)), ("end", ())):
            queue, wire = self.queue(), self.wire(max_frame=512, window=2)
            self.fill(queue, ["whole", "x" * 2000])
            source = composite("source", f"/queues/{queue}", *[None] * 7, ACCEPTED)
            wire.send(frame("attach", "half", 0, True, ubyte(0), None, source), flow(0, 0, 2, window=2))
            self.assertEqual([wire.expect("transfer")[5] for _ in range(2)], [False, True])
            wire.send(frame(ending, *fields))
            wire.expect(ending)
            self.await_ready(queue, 1)
            self.assertEqual(bodies(drained(self.receiver(queue))), ["x" * 2000], ending)

    def test_credit_that_is_taken_back_leaves_the_messages_to_others(self):
        queue = self.queue()
        wire = self.wire()
        wire.send(receiver(0, f"/queues/{queue}"), flow(0, 0, 10, echo=True))
        self.assertEqual(wire.expect("flow")[5:7], [0, 10])
        wire.send(flow(0, 0, 0, echo=True))
        self.assertEqual(wire.expect("flow")[5:7], [0, 0])
        self.fill(queue, [1, 2, 3])
        other = self.receiver(queue)
        self.assertEqual([(each.body, each.first_acquirer) for each in drained(other)], [(1, True), (2, True), (3, True)])
        wire.send(flow(0, 0, 5, drain=True))
        self.assertEqual(wire.next().fields[5:9], [5, 0, None, True])

    def test_credit_is_gone_for_a_message_that_comes_right_behind(self):
        queue, wire = self.queue(), self.wire()
        wire.send(sender(1, f"/queues/{queue}"), receiver(0, f"/queues/{queue}"), flow(0, 0, 10, echo=True))
        wire.expect("flow"), wire.expect("flow")
        wire.send(flow(0, 0, 1), *[transfer(1, n, message(n)) for n in range(2)])
        wire.expect("transfer")
        self.await_ready(queue, 1)
        self.assertEqual([(each.body, each.first_acquirer) for each in drained(self.receiver(queue))], [(1, True)])

    def test_what_a_selector_has_claimed_goes_back_with_its_credit(self):
        queue, selector = self.queue(), symbol("apache.org:selector-filter:string")
        self.fill(queue, [1])
        wire = self.wire(window=0)
        wire.send(receiver(0, f"/queues/{queue}", filters={selector: Described(selector, "TRUE")}), flow(0, 0, 1, window=0))
        self.await_ready(queue, 0)
        wire.send(flow(0, 0, 0, window=0))
        self.await_ready(queue, 1)
        self.assertEqual(bodies(drained(self.receiver(queue))), [1])

    def test_containers_that_begin_alike_have_subscriptions_of_their_own(self):
        for last in "ab":
            wire = self.wire(AMQP_HEADER + frame("open", "c" * 150 + last) + frame("begin", None, 0, 1, 1))
            wire.send(frame("attach", "same", 0, True, None, None, composite("source", "/exchanges/amq.direct/alike", 1)))
            self.assertIsNotNone(wire.expect("attach")[5])

    def test_ids_wrap_and_what_is_aborted_or_resumed_is_passed_over(self):
        queue, last = self.queue(), 2**32 - 1
        wire, split = self.wire(), message("split")
        wire.send(sender(0, f"/queues/{queue}", second=True, unsettled={b"old": None}))
        self.assertIsNone(wire.expect("attach")[7])
        wire.expect("flow")
        wire.send(transfer(0, last - 2, message("old"), resume=True),
                  transfer(0, last - 1, split[:5], more=True), transfer(0, None, b"", aborted=True),
                  transfer(0, last, split[:5], more=True), transfer(0, None, split[5:]), transfer(0, 0, message("next")))
        self.assertEqual([wire.expect("disposition")[1:4] for _ in range(2)], [[last, last, False], [0, 0, False]])
        self.assertEqual(bodies(drained(self.receiver(queue))), ["split", "next"])

    def test_a_link_of_the_same_name_takes_over_what_was_unsettled(self):
        queue = self.queue()
        self.fill(queue, ["again"])
        wire = self.wire()
        wire.send(receiver(0, f"/queues/{queue}", "same"), flow(0, 0, 1))
        wire.expect("transfer")
        wire.send(receiver(1, f"/queues/{queue}", "same"), flow(1, 0, 1, seen=1))
        self.assertEqual(wire.condition("detach"), "amqp:link:stolen")
        self.assertEqual(wire.expect("transfer")[0], 1)

    def test_a_connection_has_a_limit_for_the_links_of_all_its_sessions(self):
        wire, most = self.wire(), 2048
        for first in range(0, most, 500):
            handles = range(first, min(first + 500, most))
            wire.send(*[sender(handle, None) for handle in handles])
            for _ in handles:
                wire.expect("attach")
        wire.send(frame("begin", None, 0, 1, 1, channel=1),
                  frame("attach", "one more", 0, False, None, None, composite("source"), composite("target"), channel=1))
        self.assertEqual(wire.condition("detach"), "amqp:resource-limit-exceeded")
        wire.send(*[sender(handle, None) for handle in range(most, most + 1024)])
        self.assertEqual(wire.condition("close"), "amqp:resource-limit-exceeded")

    def test_a_browser_that_has_seen_all_sees_what_comes_later(self):
        queue, wire = self.queue(), self.wire(idle_ms=300)
        wire.send(frame("attach", "browser", 0, True, None, None, composite("source", f"/queues/{queue}", *[None] * 5, symbol("copy"))),
                  flow(0, 0, 5))
        wire.expect("attach"), wire.expect("empty")
        self.fill(queue, ["later"])
        wire.expect("transfer")

    def test_a_filter_sees_a_head_that_is_larger_than_amqp_1_0_may_send(self):
        key = unique("key")
        subscriber = self.connection.create_receiver(f"/exchanges/amq.direct/{key}", 0, options=filtered(selector="n = 1"))
        for n in (0, 1):
            self.channel.basic_publish("amq.direct", key, b"", pika.BasicProperties(headers={"n": n, "large": "x" * 70000}))
        self.assertEqual([each.properties["n"] for each in drained(subscriber)], [1])

    def test_the_page_is_told_of_a_connection_and_its_links(self):
        queue = self.queue()
        self.fill(queue, [1])
        wire = self.wire(container=queue)
        wire.send(receiver(0, f"/queues/{queue}", "reader"), sender(1, "/exchanges/amq.direct/a%20key", "writer"),
                  sender(2, None, "anywhere"), sender(3, "coordinator"), flow(0, 0, 5))
        wire.expect("transfer")
        listed, = [each for each in http("GET", "/api/v1/clients")[1]["clients"] if each["client_id"] == queue]
        client = http("GET", f"/api/v1/clients/{listed['id']}")[1]
        self.assertEqual([client[key] for key in ("protocol", "version", "vhost", "channels", "in_flight", "reads")],
                         ["amqp", "1.0", "/", 1, 1, [queue]])
        self.assertEqual([(each["link"], each["address"], each["credit"] > 0) for each in client["sends"]],
                         [("writer", "/exchanges/amq.direct/a%20key", True), ("anywhere", "", True)])
        consumer, = http("GET", f"/api/queues/%2F/{queue}")[1]["consumer_details"]
        self.assertEqual((consumer["consumer_tag"], consumer["ack_required"]), ("reader", True))
        self.assertTrue(consumer["channel_details"]["connection_name"])

    def test_mistakes_end_what_they_were_made_in(self):
        link = sender(0, f"/queues/{self.queue()}")
        for ends, condition, frames in [
                ("close", "connection:framing-error", struct.pack(">IBBH", 1 << 30, 2, 0, 0)),
                ("close", "connection:framing-error", struct.pack(">IBBH", 8, 9, 0, 0)),
                ("close", "connection:framing-error", sender(1 << 30, None)),
                ("close", "connection:framing-error", frame("begin", None, 0, 1, 1, channel=60000)),
                ("close", "decode-error", frame("flow", "text")), ("close", "decode-error", frame("open", "again")),
                ("close", "illegal-state", frame("end", channel=7)),
                ("end", "session:handle-in-use", link + link), ("end", "session:unattached-handle", flow(5, 0, 1)),
                ("close", "decode-error", frame("disposition", True, 5, 3, True, ACCEPTED)),
                ("detach", "decode-error", link + transfer(0, 0, message(1), state=in_transaction(7))),
                ("detach", "decode-error", link + transfer(0, 0, b"\0\x53\x77" + b"\0\x40" * 99 + b"\x40", settled=True)),
                ("detach", "invalid-field", link + transfer(0, None, b"")),
                ("detach", "decode-error", link + transfer(0, 0, b"\xff", settled=True)),
                ("detach", "link:message-size-exceeded", link + transfer(0, 0, bytes(60000), more=True) * 20)]:
            wire = self.wire()
            if frames.startswith(link):
                wire.send(link)
                wire.expect("flow")
            wire.send(frames.removeprefix(link))
            self.assertEqual(wire.condition(ends), "amqp:" + condition)


class Silence(unittest.TestCase):
    """At a broker of its own, where amqp.heartbeat_s is 1: other tests must not be ended when the machine is slow."""

    def test_it_is_filled_and_is_not_put_up_with(self):
        with contextlib.closing(Wire((HOST, AMQP), opening(idle_ms=100))) as wire:
            frames = wire.up_to("close")
        self.assertIn("empty", [each.name for each in frames])
        self.assertEqual(frames[-1].fields[0].value[0], "amqp:resource-limit-exceeded")


class Fuzz(WireCase):
    def conversation(self):
        queue, stream = self.queue(max_length=50, max_priority=3), self.queue(queue_type="stream")
        described = lambda name, value: {symbol(name): Described(symbol(name), value)}
        rich = message("x" * 700, id="1", properties={"n": 1}, annotations={symbol("x-a"): [{"b": 1}]}, address=f"/queues/{queue}")
        request = message({"source": "amq.direct", "destination_queue": queue, "binding_key": "k", "arguments": {"a": 1}},
                          subject="POST", address="/bindings", id=ulong(1))
        return [
            sender(0, "coordinator"), sender(1, None), sender(2, f"/queues/{stream}"), receiver(3, f"/queues/{queue}", second=True),
            receiver(4, f"/queues/{queue}", filters=described("apache.org:selector-filter:string", "n BETWEEN 0 AND 2")),
            receiver(5, f"/queues/{stream}", filters=described("rabbitmq:stream-offset-spec", "first")),
            sender(6, "/management", "pair"), receiver(7, "/management", "pair"), receiver(8, "/exchanges/amq.fanout"),
            frame("attach", "dynamic", 9, True, None, None, composite("source", None, 0, None, 0, True)),
            transfer(0, 0, message(composite("declare"))), transfer(1, 1, rich), transfer(1, 2, rich, settled=True),
            transfer(2, 3, rich[:50], more=True), transfer(2, 3, rich[50:]), flow(3, 0, 2, window=5), flow(4, 0, 2, drain=True),
            flow(5, 0, 3, drain=True), transfer(6, 4, request), flow(7, 0, 1, echo=True),
            transfer(1, 5, rich, state=in_transaction(b"12")), frame("disposition", True, 0, 1, False, ACCEPTED),
            frame("disposition", True, 2, 2, True, composite("modified", True, False, {symbol("x-a"): [1, "2"]})),
            frame("disposition", True, 2, 9, False, in_transaction(b"12", ACCEPTED)), frame("detach", 3, True),
            flow(3, 2, 2, transaction=b"12"), sender(10, f"/queues/{queue}", "kept", True), transfer(10, 7, rich), frame("detach", 10),
            sender(10, f"/queues/{queue}", "kept", True, {b"tag": None}), transfer(10, 8, b"", resume=True),
            frame("disposition", False, 7, 8, True), receiver(11, f"/queues/{queue}", unsettled={bytes(16): ACCEPTED}),
            transfer(0, 6, message(composite("discharge", b"12", False))), frame("detach", 9, True), frame("end"), frame("close")]

    def test_no_conversation_harms_the_broker(self):
        seed = int(os.environ.get("BRAID_TEST_SEED") or random.randrange(1 << 32))
        print("seed", seed)
        chance, sound = random.Random(seed), self.conversation()
        for _ in range(20000 if os.environ.get("BRAID_LONG") else 600):
            frames = list(sound)
            for _ in range(chance.randrange(5)):
                at, how = chance.randrange(len(frames)), chance.randrange(4)
                changed = bytearray(frames.pop(at))
                if how < 2:
                    changed[chance.randrange(8, len(changed))] = chance.choice([0, 1, 0x40, 0x41, 0xff, chance.randrange(256)])
                    frames.insert(at, changed)
                for _ in range(chance.randrange(3) if how == 2 else 0):
                    frames.insert(chance.randrange(len(frames)), changed)
            wire = Wire((HOST, AMQP), opening(max_frame=chance.choice([512, 65536]), window=chance.randrange(4)) + b"".join(frames))
            if chance.randrange(4) > 0:  # else it goes in the middle of everything
                with contextlib.suppress(ConnectionError):  # the broker may have ended it already
                    wire.send(frame("close"))
                    wire.input.read()
            wire.close()
        self.connection = self.proton()
        self.fill(self.queue(), ["still there"])
        eventually(lambda: not http("GET", "/api/consumers")[1], "all consumers are gone")
