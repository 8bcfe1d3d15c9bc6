# Braid, Apache-2.0.
#
# AMQP 1.0 as Qpid Proton sees it: messages, outcomes, credit, addresses, filters, transactions and crashes.
import os
import time
import unittest
import uuid

import pika
from proton import UNDESCRIBED, Array, ConnectionException, Data, Delivery, Link, Message, Terminus, byte, int32, symbol, ulong
from proton.handlers import MessagingHandler, TransactionHandler
from proton.reactor import AtMostOnce, Container, Copy
from proton.utils import ConnectionClosed, LinkDetached

from broker import AMQP, HOST, eventually, http, order, unique
from proton_client import Option, ProtonCase, bodies, drained, filtered, send_all


def numbered(count, **fields):
    return [Message(i, durable=True, properties={"n": i}, **fields) for i in range(count)]


class Messages(ProtonCase):
    def test_the_bare_message_comes_as_it_was_sent(self):
        queue = self.queue()
        fields = dict(id=uuid.uuid4(), correlation_id=ulong(7), subject="s", reply_to="/queues/back", group_id="g",
                      group_sequence=3, content_type="text/csv", creation_time=1700000000.125, priority=7, durable=True,
                      properties={"b": byte(-5), "u": uuid.uuid4(), "s": symbol("y"), "none": None})
        sent = [Message(body, annotations={symbol("x-own"): [1, {"a": 2.5}]}, **fields) for body in
                ["text", b"\0\xff", None, {"a": [1, 2]}, Array(UNDESCRIBED, Data.INT, int32(1), int32(2)), "é" * 1500000]]
        sent += [Message(body, inferred=True, annotations=sent[0].annotations, **fields) for body in (b"data", [1, "2"])]
        self.fill(queue, sent)
        came = drained(self.receiver(queue, connection=self.proton(max_frame_size=4096)))
        self.assertEqual(bodies(came), bodies(sent))
        for message, original in zip(came, sent):
            self.assertEqual({name: getattr(message, name) for name in fields}, fields)
            self.assertEqual(list(map(type, message.properties.values())), list(map(type, fields["properties"].values())))
            self.assertEqual(message.inferred, original.inferred)
            self.assertEqual(message.annotations, {"x-own": [1, {"a": 2.5}], "x-exchange": "", "x-routing-key": queue})

    def test_the_type_of_0_9_1_is_an_annotation_as_in_rabbitmq(self):
        queue = self.queue()
        self.fill(queue, [Message(body, annotations={symbol("x-basic-type"): "order"}) for body in ("plain", {"a": 1})])
        came = [self.channel.basic_get(queue, auto_ack=True)[1] for _ in range(2)]
        self.assertEqual([(each.type, each.headers or None) for each in came],
                         [("order", None), ("amqp-1.0", {"x-basic-type": "order"})])
        for given in (dict(type="order"), dict(type="order", headers={"x-basic-type": "other"}), dict(headers={"x-basic-type": "own"}), {}):
            self.channel.basic_publish("", queue, b"old", pika.BasicProperties(**given))
        self.assertEqual([message.annotations.get("x-basic-type") for message in drained(self.receiver(queue))],
                         ["order", "order", "own", None])

    def test_a_body_that_is_no_bytes_survives_a_shovel_of_0_9_1(self):
        source, target = self.queue(), self.queue()
        self.fill(source, [Message({"a": [1, 2]}), Message([1, "2"], inferred=True)])
        for _ in range(2):
            _, properties, body = self.channel.basic_get(source, auto_ack=True)
            self.channel.basic_publish("", target, body, properties)
        no_sections = [b"text", body[:-1], body + b"!"]
        for each in no_sections:
            self.channel.basic_publish("", target, each, properties)
        self.assertEqual(bodies(drained(self.receiver(target))), [{"a": [1, 2]}, [1, "2"], *no_sections])

    def test_each_outcome_does_what_it_says(self):
        dead = self.queue()
        queue = self.queue(dead_letter_exchange="", dead_letter_routing_key=dead)
        self.fill(queue, [Message(body, id=ulong(1), ttl=600) for body in
                          ("accepted", "rejected", "released", "failed", "not here", "no outcome")])
        receiver = self.receiver(queue)
        self.assertTrue(all(message.first_acquirer for message in drained(receiver)))
        receiver.fetcher.unsettled[3].local.failed = receiver.fetcher.unsettled[4].local.undeliverable = True
        for outcome in (Delivery.ACCEPTED, Delivery.REJECTED, Delivery.RELEASED, Delivery.MODIFIED, Delivery.MODIFIED, None):
            receiver.settle(outcome)
        self.sender(queue)  # Proton would send the next flow before these
        self.assertEqual([(m.body, m.delivery_count, m.first_acquirer) for m in drained(receiver)],
                         [("released", 0, False), ("failed", 1, False), ("no outcome", 0, False)])
        self.await_ready(dead, 2)
        letters = drained(self.receiver(dead))
        self.assertEqual([(m.body, m.id, m.ttl, m.annotations["x-first-death-queue"]) for m in letters],
                         [("rejected", 1, 0, queue), ("not here", 1, 0, queue)])
        receiver.close()
        self.await_ready(queue, 3)

    def test_what_is_settled_when_it_is_sent_is_not_asked_after(self):
        queue = self.queue()
        sender = self.sender(queue, options=AtMostOnce())
        for i in range(10):
            sender.send(Message(i))
        sender.close()
        receiver = self.receiver(queue, AtMostOnce())
        self.assertEqual(bodies(drained(receiver, 4)), [0, 1, 2, 3])
        self.assertFalse(receiver.fetcher.unsettled)
        receiver.close()
        self.assertEqual(bodies(drained(self.receiver(queue))), [4, 5, 6, 7, 8, 9])

    def test_more_than_one_credit_and_window_keep_their_order(self):
        queue = self.queue()
        self.fill(queue, range(10000))
        self.assertEqual(bodies(drained(self.receiver(queue), 20000)), list(range(10000)))

    def test_consumers_get_their_credit_in_turn_and_by_priority(self):
        queue = self.queue()
        first = self.receiver(queue, Option(properties={symbol("rabbitmq:priority"): int32(5)}))
        others = [self.receiver(queue) for _ in range(2)]
        for receiver in others + [first]:
            receiver.link.flow(3)
        sender = self.sender(queue)
        for i in range(7):
            sender.send(Message(i))
        self.assertEqual([first.receive().body for _ in range(3)], [0, 1, 2])
        self.assertEqual(sorted(bodies(drained(each, 0)) for each in others), [[3, 5], [4, 6]])

    def test_priorities_and_times_to_live_are_the_queues(self):
        queue = self.queue(max_priority=9)
        self.fill(queue, [Message("low", priority=1), Message("usual"), Message("high", priority=9),
                          Message("gone", priority=9, ttl=0.001)])
        time.sleep(0.05)
        self.assertEqual(bodies(drained(self.receiver(queue))), ["high", "usual", "low"])

    def test_a_full_queue_rejects_and_no_queue_releases(self):
        queue = self.queue(max_length=2, overflow="reject-publish")
        self.assertEqual(send_all(self.sender(queue), range(4)), [Delivery.ACCEPTED] * 2 + [Delivery.REJECTED] * 2)
        self.assertEqual(send_all(self.connection.create_sender("/exchanges/amq.direct/nobody"), [1]), [Delivery.RELEASED])
        self.assertEqual(send_all(self.sender(self.queue()), [Message(1, user_id=b"another")]), [Delivery.REJECTED])

    def test_a_receiver_that_takes_only_small_messages_leaves_a_large_one(self):
        queue = self.queue()
        self.fill(queue, ["x" * 5000])
        self.assert_refused("amqp:link:message-size-exceeded", drained, self.receiver(queue, Option(max_message_size=1000)))
        self.await_ready(queue, 1)


class Annotations(ProtonCase):
    """Those of the outcome `modified`."""

    def modify(self, receiver, annotations, undeliverable=False):
        """The oldest that is unsettled; the broker settles it when it is on the disk."""
        delivery = receiver.fetcher.unsettled.popleft()
        delivery.local.annotations = {symbol(name): value for name, value in annotations.items()}
        delivery.local.undeliverable = undeliverable
        delivery.update(Delivery.MODIFIED)
        receiver.connection.wait(lambda: delivery.settled)

    def own(self, messages):
        return [{name: value for name, value in each.annotations.items() if name.startswith("x-opt") and name != "x-opt-deaths"} for each in messages]

    def test_they_are_merged_and_stay_with_their_message_over_kill_9(self):
        queue = self.queue()
        self.fill(queue, [Message(n, durable=True, annotations={symbol("x-opt-a"): "sent", symbol("x-opt-b"): "sent"}) for n in range(3)])
        receiver = self.receiver(queue)
        drained(receiver, 1)
        self.modify(receiver, {"x-opt-a": [1, 2], "x-opt-c": "first"})
        drained(receiver, 3)
        self.modify(receiver, {"x-opt-c": symbol("second"), "x-routing-key": "forged", "x-death": "forged", "plain": 1})
        self.modify(receiver, {})
        self.modify(receiver, {"x-opt-d": 2})
        sent = {"x-opt-a": "sent", "x-opt-b": "sent"}
        expected = [sent | {"x-opt-a": [1, 2], "x-opt-c": "second"}, sent, sent | {"x-opt-d": 2}]
        selector = filtered(sql="m.[x-opt-d] = 2")
        self.assertEqual(bodies(drained(self.receiver(queue, Copy(), selector))), [2])
        order("crash")
        self.connection = self.proton()
        came = drained(self.receiver(queue))
        self.assertEqual((bodies(came), self.own(came)), ([0, 1, 2], expected))
        self.assertEqual({name: value for name, value in came[0].annotations.items() if not name.startswith("x-opt")},
                         {"x-exchange": "", "x-routing-key": queue})

    def test_they_are_headers_to_0_9_1_and_route_a_dead_letter(self):
        dead = self.queue()
        self.channel.queue_bind(dead, "amq.match", arguments={"x-match": "all-with-x", "x-opt-why": dead})
        queue = self.queue(dead_letter_exchange="amq.match")
        self.channel.basic_publish("", queue, b"old", pika.BasicProperties(headers={"own": 1}))
        self.fill(queue, [{"new": 1}, "back"])
        receiver = self.receiver(queue)
        drained(receiver)
        for is_dead in True, True, False:
            self.modify(receiver, {"x-opt-why": dead}, is_dead)
        self.assertEqual(self.channel.basic_get(queue)[1].headers, {"x-opt-why": dead})
        self.await_ready(dead, 2)
        letters = drained(self.receiver(dead))
        self.assertEqual((bodies(letters), self.own(letters)), ([b"old", {"new": 1}], [{"x-opt-why": dead}] * 2))
        self.assertEqual(letters[0].properties, {"own": 1})

    def test_a_queue_has_so_much_room_for_them_and_has_it_again(self):
        queue, large = self.queue(), {"x-opt-large": "x" * 4000}
        self.fill(queue, range(300))
        receiver = self.receiver(queue)
        drained(receiver)
        self.modify(receiver, {"x-opt-large": "x" * 5000})
        for _ in range(299):
            self.modify(receiver, large)
        kept = [bool(each) for each in self.own(drained(receiver))]
        self.assertEqual(kept, [False] + [True] * 245 + [False] * 54)  # 1 MiB
        for _ in range(299):
            receiver.fetcher.unsettled.popleft().update(Delivery.ACCEPTED)
        self.modify(receiver, {})
        drained(receiver)
        self.modify(receiver, large)
        self.assertEqual(self.own(drained(receiver)), [large])


class Addresses(ProtonCase):
    def test_exchanges_route_by_key_headers_and_more_keys(self):
        one, two, by_header = self.queue(), self.queue(), self.queue()
        key = unique("a/b c")
        self.channel.queue_bind(one, "amq.direct", key)
        self.channel.queue_bind(two, "amq.direct", two)
        self.channel.queue_bind(by_header, "amq.headers", arguments={"for": by_header})
        address = "/exchanges/amq.direct/" + key.replace("/", "%2F").replace(" ", "%20")
        self.connection.create_sender(address).send(Message("both", annotations={symbol("x-cc"): [two]}))
        self.connection.create_sender("/exchanges/amq.headers").send(Message("matched", properties={"for": by_header}))
        self.assertEqual([[(m.body, m.annotations["x-exchange"]) for m in drained(self.receiver(queue))]
                          for queue in (one, two, by_header)],
                         [[("both", "amq.direct")], [("both", "amq.direct")], [("matched", "amq.headers")]])

    def test_a_message_that_goes_on_at_once_and_later_is_accepted_once(self):
        now, later, front, delaying = self.queue(), self.queue(), unique("x"), unique("x")
        self.channel.exchange_declare(front, "fanout")
        self.channel.exchange_declare(delaying, "x-delayed-message", arguments={"x-delayed-type": "fanout"})
        self.channel.exchange_bind(delaying, front)
        self.channel.queue_bind(now, front)
        self.channel.queue_bind(later, delaying)
        began = time.monotonic()
        self.assertEqual(send_all(self.connection.create_sender(f"/exchanges/{front}"),
                                  [Message({"n": n}, annotations={symbol("x-delay"): 300}) for n in range(3)]),
                         [Delivery.ACCEPTED] * 3)
        self.assertEqual(len(drained(self.receiver(now))), 3)
        self.assertEqual(self.receiver(later).receive().body, {"n": 0})
        self.assertGreater(time.monotonic() - began, 0.29)

    def test_without_a_target_each_message_says_where_it_goes(self):
        queue = self.queue()
        addresses = [f"/queues/{queue}", "/queues/nowhere", "/exchanges/nowhere/x", "bare", None]
        self.assertEqual(send_all(self.connection.create_sender(None), [Message(1, address=to) for to in addresses]),
                         [Delivery.ACCEPTED, Delivery.RELEASED] + [Delivery.REJECTED] * 3)
        self.await_ready(queue, 1)

    def test_a_refused_link_leaves_the_session_as_it_is(self):
        for address, condition in [("/queues/nowhere", "amqp:not-found"), ("/exchanges/nowhere", "amqp:not-found"),
                                   ("bare", "amqp:invalid-field"), ("/queues/%zz", "amqp:invalid-field")]:
            self.assert_refused(condition, self.connection.create_sender, address)
            self.assert_refused(condition, self.connection.create_receiver, address)
        own = self.channel.queue_declare("", exclusive=True).method.queue
        self.assert_refused("amqp:resource-locked", self.receiver, own)
        self.fill(self.queue(), [1])

    def test_a_deleted_queue_ends_its_links(self):
        queue = self.queue()
        receiver = self.receiver(queue)
        self.channel.queue_delete(queue)
        self.assert_refused("amqp:resource-deleted", receiver.receive)

    def test_a_dynamic_node_gets_the_reply_of_a_client_of_0_9_1_and_goes_with_its_link(self):
        queue = self.queue()
        replies = self.connection.create_receiver(None, dynamic=True)
        address = replies.link.remote_source.address
        self.sender(queue).send(Message("question", reply_to=address, correlation_id="7"))
        _, asked, body = self.channel.basic_get(queue, auto_ack=True)
        self.channel.basic_publish("", asked.reply_to, body + b"?", pika.BasicProperties(correlation_id=asked.correlation_id))
        reply = replies.receive()
        self.assertEqual((reply.body, reply.correlation_id), (b"question?", "7"))
        replies.close()
        self.assert_refused("amqp:not-found", self.connection.create_sender, address)

    def test_a_durable_subscription_outlasts_a_refused_change_and_its_exchange(self):
        exchange, name, durable = unique("e"), unique("subscription"), Option(source__durability=Terminus.DELIVERIES)
        self.channel.exchange_declare(exchange, "fanout")
        first = self.connection.create_receiver(f"/exchanges/{exchange}/key", 0, name=name, options=durable)
        container = Container()
        container.container_id = first.connection.container.container_id
        first.connection.close()
        self.channel.basic_publish(exchange, "", b"kept")
        back = self.proton(container=container)
        self.assert_refused("amqp:not-found", back.create_receiver, "/exchanges/nowhere/key", name=name, options=durable)
        self.channel.exchange_delete(exchange)
        by_name = back.create_receiver(None, 0, name=name, options=Option(source__type=Terminus.UNSPECIFIED))
        self.assertEqual(bodies(drained(by_name)), [b"kept"])

    def test_a_subscription_is_detached_when_its_exchange_is_deleted(self):
        exchange = unique("e")
        self.channel.exchange_declare(exchange, "fanout")
        receiver = self.connection.create_receiver(f"/exchanges/{exchange}/key", 1)
        self.channel.exchange_delete(exchange)
        self.assert_refused("amqp:resource-deleted", receiver.receive, 30)

    def test_links_of_a_shared_subscription_have_one_filter(self):
        class Shared(Option):
            def apply(self, link):
                super().apply(link)
                link.source.capabilities.put_object(symbol("shared"))

        name, numbers = unique("subscription"), iter(range(9))
        join = lambda *filters: self.connection.create_receiver(
            f"/exchanges/amq.direct/{name}", 0, name=f"{name}|{next(numbers)}", options=[Shared(source__durability=Terminus.DELIVERIES), *filters])
        links = [join(filtered(selector="kind = 1")) for _ in range(2)]
        self.assert_refused("amqp:resource-locked", join, filtered(selector="kind = 2"))
        self.assert_refused("amqp:resource-locked", join)
        self.channel.basic_publish("amq.direct", name, b"kept", pika.BasicProperties(headers={"kind": 2}))
        for each in links:
            each.link.detach()
        self.connection.create_sender(None)  # behind these
        self.assertEqual(bodies(drained(join(filtered(selector="kind = 2")))), [])  # A new selector starts anew.

    def test_a_subscription_that_an_earlier_release_has_made_is_taken_up(self):
        for arguments in ({}, {"x-queue-type": "quorum"}):
            name = unique("old")
            queue = f"subscription:{self.connection.container.container_id}:{name}"
            self.channel.queue_declare(queue, durable=True, arguments=arguments)
            self.channel.queue_bind(queue, "amq.direct", name)
            self.channel.basic_publish("amq.direct", name, b"kept")
            link = self.connection.create_receiver(f"/exchanges/amq.direct/{name}", 0, name=name, options=Option(source__durability=Terminus.DELIVERIES))
            self.assertEqual(bodies(drained(link)), [b"kept"])

    def test_a_default_type_of_queues_is_not_for_subscriptions(self):
        vhost, durable = unique("v"), Option(source__durability=Terminus.DELIVERIES)
        for kind in ("classic", "quorum"):
            self.assertLess(http("PUT", f"/api/vhosts/{vhost}", {"default_queue_type": kind})[0], 300)
            container = Container()
            container.container_id = "same"
            there = self.proton(virtual_host=f"vhost:{vhost}", container=container)
            there.create_receiver("/exchanges/amq.direct/key", 0, name="stays", options=durable)
            there.create_receiver("/exchanges/amq.direct/key", 0, name="ends", options=durable).close()
            self.assert_refused("amqp:not-found", there.create_receiver, None, name="ends", options=Option(source__type=Terminus.UNSPECIFIED))
            there.close()

    def test_a_connection_does_nothing_more_once_its_virtual_host_is_deleted(self):
        vhost = unique("v")
        self.assertLess(http("PUT", f"/api/vhosts/{vhost}", {})[0], 300)
        there = self.proton(virtual_host=f"vhost:{vhost}")
        self.assertEqual(http("DELETE", f"/api/vhosts/{vhost}")[0], 204)
        with self.assertRaisesRegex(ConnectionException, "is deleted"):
            there.create_sender(None)

    def test_the_host_name_chooses_the_virtual_host(self):
        vhost = unique("v")
        self.assertLess(http("PUT", f"/api/vhosts/{vhost}", {})[0], 300)
        there = self.proton(virtual_host=f"vhost:{vhost}")
        self.assert_refused("amqp:not-found", self.receiver, self.queue(), connection=there)
        with self.assertRaises(ConnectionClosed) as caught:
            self.proton(virtual_host="vhost:nowhere").create_sender(None)
        self.assertEqual(caught.exception.condition, "amqp:not-found")


class Filters(ProtonCase):
    def test_a_stream_is_read_from_an_offset_and_through_filters(self):
        stream = self.queue(queue_type="stream")
        self.fill(stream, [Message(i, subject=f"order.{i % 2}", properties={"n": i, "city": "Köln" if i < 3 else "Rome"},
                                   annotations={symbol("x-stream-filter-value"): ["a", "b", "a", "b", ""][i]} if i < 5 else None)
                           for i in range(600)])
        read = lambda **filters: drained(self.receiver(stream, filtered(**{"offset": "first"} | filters)))
        eventually(lambda: read(offset=ulong(599)), "all is in the topic")
        self.assertEqual([(m.body, m.annotations["x-stream-offset"]) for m in read(offset=ulong(598))], [(598, 598), (599, 599)])
        for filters, expected in [
                (dict(offset="next"), []), (dict(values="a"), [0, 2]), (dict(values=["a", "b"]), [0, 1, 2, 3]),
                (dict(values="b", unfiltered=True, sql="n < 6"), [1, 3, 4, 5]),
                (dict(properties={symbol("subject"): "&s:.1"}, application={"city": "&p:Kö"}), [1]),
                (dict(sql="p.subject LIKE 'order._' AND a.n % 299 = 1 AND h.priority = 4"), [1, 300, 599]),
                (dict(sql="city LIKE 'K_ln' AND NOT (n IN (0, 2)) AND p.creation_time IS NULL"), [1]),
                (dict(sql="missing = 1 OR NOT (missing = 1) OR n / 0 = 1"), [])]:
            self.assertEqual(bodies(read(**filters)), expected, filters)

    def test_the_answer_names_the_filters_that_are_in_force(self):
        queue = self.queue()
        said = self.receiver(queue, filtered(selector="n = 1", unheard="of")).link.remote_source.filter
        said.rewind(), said.next()
        self.assertEqual(list(said.get_object()), ["selector"])
        for wrong in ("n =", "n = 1 AND", "'open", "(" * 100 + "n" + ")" * 100, "n LIKE 1", "n = 1 " * 2):
            self.assert_refused("amqp:invalid-field", self.receiver, queue, filtered(selector=wrong))

    def test_a_selector_looks_into_the_payload_and_has_the_functions_of_rules(self):
        queue = self.queue()
        self.fill(queue, [Message('{"t": 20}', properties={"room": "hall"}), Message('{"t": 40}', properties={"room": "oven"}),
                          Message(b'{"t": 50, "tags": ["a"]}', inferred=True), Message("hot", properties={"payload": 1})])
        for kind in ("selector", "sql"):
            for condition, wanted in {"payload.t > 30": [1, 2], "NOT payload.t > 30": [0], "payload.tags[1] = 'a'": [2], "payload = 1": [3],
                                      "upper(room) = 'OVEN' AND abs(payload.t - 45) = 5": [1]}.items():
                copies = drained(self.receiver(queue, Copy(), filtered(**{kind: condition})))
                self.assertEqual(bodies(copies), [['{"t": 20}', '{"t": 40}', b'{"t": 50, "tags": ["a"]}', "hot"][i] for i in wanted], condition)
            with self.assertRaisesRegex(LinkDetached, "column 5: there is no function 'uper'"):
                self.receiver(queue, filtered(**{kind: "1 = uper(room)"}))

    def test_what_a_selector_passes_over_stays_for_others(self):
        queue = self.queue(max_priority=5)
        self.fill(queue, numbered(3000))
        thirds = self.receiver(queue, filtered(selector="n % 3 = 2"))
        self.assertEqual(bodies(drained(thirds, 900)), list(range(2, 2700, 3)))
        for i in range(900):
            thirds.accept() if i > 0 else thirds.release(False)
        thirds.close()
        rest = self.receiver(queue)
        self.assertEqual(sorted(bodies(drained(rest))), [i for i in range(3000) if i % 3 != 2 or i == 2 or i >= 2700])
        # One that waits hears of what comes back, and of what is new.
        waiting = self.receiver(queue, filtered(selector="n IN (4, 5000)"))
        self.assertEqual(drained(waiting), [])
        waiting.link.flow(2)
        rest.close()
        self.assertEqual(waiting.receive().body, 4)
        self.fill(queue, [Message("new", properties={"n": 5000}, priority=5)])
        self.assertEqual(waiting.receive().body, "new")

    def test_a_browser_takes_nothing(self):
        queue = self.queue()
        self.fill(queue, numbered(300))
        browser = self.receiver(queue, Copy())
        self.assertEqual(bodies(drained(browser)), list(range(300)))
        browser.link.flow(1)
        self.fill(queue, ["later"])
        self.assertEqual(browser.receive().body, "later")
        self.await_ready(queue, 301)


class Operators(ProtonCase):
    def test_a_connection_is_listed_and_can_be_ended(self):
        queue = self.queue()
        self.fill(queue, [1, 2])
        receiver = self.receiver(queue)
        drained(receiver)
        listed = http("GET", "/api/v1/clients?protocol=amqp")[1]
        (mine,) = [each for each in listed["clients"] if each["client_id"] == self.connection.container.container_id]
        self.assertEqual(mine["version"], "1.0")
        self.assertIn(queue, [each["queue"]["name"] for each in http("GET", "/api/consumers")[1]])
        self.assertIn("AMQP 1-0", [each["protocol"] for each in http("GET", "/api/connections")[1]])
        self.assertLess(http("DELETE", f"/api/v1/clients/{mine['id']}")[0], 300)
        with self.assertRaises(ConnectionClosed) as caught:
            receiver.receive()
        self.assertEqual(caught.exception.condition, "amqp:connection:forced")
        self.await_ready(queue, 2)

    def test_a_delivery_that_is_kept_too_long_goes_back(self):
        queue = self.queue(consumer_timeout=100)
        self.fill(queue, [1])
        receiver = self.receiver(queue)
        self.assert_refused("amqp:precondition-failed", lambda: [receiver.receive() for _ in range(2)])
        self.await_ready(queue, 1)


class Reactor(MessagingHandler, TransactionHandler):
    """A program of Proton's event loop, which connects again by itself. It is over when its connection is closed."""

    def __init__(self, source, target):
        super().__init__(prefetch=0, auto_accept=False)
        self.addresses, self.seen = (f"/queues/{source}", f"/queues/{target}"), []

    def on_start(self, event):
        self.container, self.connection = event.container, event.container.connect(f"{HOST}:{AMQP}")
        self.receiver = event.container.create_receiver(self.connection, self.addresses[0])
        self.sender = event.container.create_sender(self.connection, self.addresses[1])
        event.container.schedule(90, self)

    def on_timer_task(self, event):
        self.container.stop()

    def on_connection_closed(self, event):
        self.container.stop()

    def run(self):
        Container(self).run()
        return self.seen


class Transactions(ProtonCase):
    def test_a_message_is_passed_on_in_one_that_is_aborted_and_in_one_that_is_committed(self):
        class Mover(Reactor):
            def on_connection_opened(self, event):
                self.container.declare_transaction(self.connection, self)

            def on_transaction_declared(self, event):
                self.transaction = event.transaction
                self.receiver.flow(1)

            def on_message(self, event):
                self.seen.append(event.message.body)
                self.transaction.accept(event.delivery)
                self.transaction.send(self.sender, Message(len(self.seen), durable=True))

            def on_settled(self, event):
                if event.link == self.sender:
                    self.transaction.abort() if len(self.seen) == 1 else self.transaction.commit()

            on_transaction_aborted = on_connection_opened

            def on_transaction_committed(self, event):
                self.connection.close()

        source, target = self.queue(), self.queue()
        self.fill(source, ["moved", "stays"])
        self.assertEqual(Mover(source, target).run(), ["moved", "moved"])
        self.assertEqual([bodies(drained(self.receiver(queue))) for queue in (source, target)], [["stays"], [2]])


class Crashes(ProtonCase):
    @unittest.skipIf(os.environ.get("BRAID_CLUSTER"), "a connection outlives the leader of its queues")
    def test_the_event_loop_attaches_its_links_again_and_gets_what_was_unsettled(self):
        class Survivor(Reactor):
            def on_link_opened(self, event):
                if event.link == self.receiver:
                    self.receiver.flow(1)

            def on_message(self, event):
                self.seen.append(event.message.body)
                if len(self.seen) == 1:
                    return order("crash")
                self.accept(event.delivery)
                self.sender.send(Message("behind", durable=True))

            def on_accepted(self, event):
                self.connection.close()

        source, target = self.queue(), self.queue()
        self.fill(source, ["unsettled"])
        self.assertEqual(Survivor(source, target).run(), ["unsettled"] * 2)
        self.connection = self.proton()
        self.assertEqual([bodies(drained(self.receiver(queue))) for queue in (source, target)], [[], ["behind"]])

    def test_kill_9_loses_nothing_that_was_accepted_and_brings_nothing_back_that_was_settled(self):
        queue, accepted, settled = self.queue(), set(), set()
        for turn in range(3):
            self.connection = self.proton()
            receiver = self.receiver(queue, Option(rcv_settle_mode=Link.RCV_SECOND), filtered(selector="n % 2 = 1"))
            taken = bodies(drained(receiver, 50))
            self.assertFalse(settled & set(taken))
            for delivery in receiver.fetcher.unsettled:
                delivery.update(Delivery.ACCEPTED)
            self.connection.wait(lambda: all(delivery.settled for delivery in receiver.fetcher.unsettled))
            settled |= set(taken)
            sender = self.sender(queue)
            sent = {n: sender.link.send(Message(n, durable=True, properties={"n": n, "pad": "x" * 500}))
                    for n in range(turn * 2000, turn * 2000 + 2000)}
            self.connection.wait(lambda: sent[turn * 2000 + 200].settled)
            order("crash")
            accepted |= {n for n, delivery in sent.items() if delivery.remote_state == Delivery.ACCEPTED}
        self.connection = self.proton()
        left = bodies(drained(self.receiver(queue)))
        self.assertEqual((len(settled), accepted - settled - set(left), settled & set(left)), (100, set(), set()))
        self.assertEqual(left, sorted(set(left)))
