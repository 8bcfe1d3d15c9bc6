# Braid, Apache-2.0.
#
# Links of AMQP 1.0 that are resumed with their unsettled deliveries, frame by frame.
from proton import Message, ubyte

from amqp10_wire import NAMES, composite, flow, frame, receiver, sender, transfer
from amqp10_wire_case import ACCEPTED, WireCase, in_transaction, message
from broker import order
from proton_client import bodies, drained


class Recovery(WireCase):
    def received(self, queue, count):
        """The tags of deliveries whose connection is then lost."""
        wire = self.wire()
        wire.send(receiver(0, f"/queues/{queue}", second=True), flow(0, 0, count))
        tags = [bytes(wire.expect("transfer")[2]) for _ in range(count)]
        wire.close()
        self.await_ready(queue, count)
        return tags

    def resumed(self, queue, unsettled, incomplete=None, container=None, **options):
        """A sender's connection, and the tags that the broker says are stored."""
        wire = self.wire(container=container or queue, **options)
        wire.send(sender(0, f"/queues/{queue}", second=True, unsettled=unsettled, incomplete=incomplete))
        wire.attach = wire.expect("attach")
        wire.expect("flow")
        self.assertLessEqual({NAMES[state.descriptor] for state in (wire.attach[7] or {}).values()}, {"accepted"})
        return wire, {bytes(tag) for tag in wire.attach[7] or {}}

    def stored(self, queue, tags):
        wire, _ = self.resumed(queue, None)
        wire.send(*[transfer(0, number, message(tag), tag=tag) for number, tag in enumerate(tags)])
        while wire.expect("disposition")[2] < len(tags) - 1:
            pass
        return wire

    def test_what_a_receiver_had_decided_is_applied_and_the_rest_comes_again(self):
        dead = self.queue()
        queue = self.queue(max_priority=3, dead_letter_exchange="", dead_letter_routing_key=dead)
        self.fill(queue, [Message(n, durable=True, priority=1 + (n < 300)) for n in range(700)])
        tags = self.received(queue, 700)
        outcomes = dict.fromkeys(tags, ACCEPTED) | {tags[1]: None, tags[400]: composite("released"), tags[500]: composite("rejected")}
        del outcomes[tags[699]]
        wire = self.wire()
        wire.send(receiver(0, f"/queues/{queue}", second=True, unsettled=outcomes))
        self.assertIsNone(wire.expect("attach")[7])
        self.assertEqual(bodies(drained(self.receiver(queue))), [1, 400, 699])
        self.await_ready(dead, 1)
        self.fill(queue, ["new"])
        wire.send(flow(0, 0, 1))
        wire.expect("transfer")

    def test_a_receiver_resumes_behind_kill_9(self):
        queue = self.queue()
        self.fill(queue, [1, 2, 3])
        tags = self.received(queue, 3)
        order("crash")
        wire = self.wire()
        wire.send(receiver(0, f"/queues/{queue}", unsettled={tags[0]: ACCEPTED, tags[2]: ACCEPTED}))
        wire.expect("attach")
        order("crash")
        self.connection = self.proton()
        self.assertEqual(bodies(drained(self.receiver(queue))), [2])

    def test_a_tag_of_another_queue_takes_nothing_and_an_incomplete_map_gets_nothing(self):
        queue, other, wire = self.queue(), self.queue(), self.wire()
        self.fill(queue, [1]), self.fill(other, [1])
        wire.send(receiver(0, f"/queues/{other}", unsettled={self.received(queue, 1)[0]: ACCEPTED}, incomplete=True),
                  flow(0, 0, 5, echo=True))
        self.assertEqual(wire.expect("flow")[6], 0)
        self.assertEqual(bodies(drained(self.receiver(other))), [1])

    def test_a_sender_is_told_what_is_stored(self):
        queue = self.queue()
        old = self.stored(queue, [b"a", b"b", b"c", b"d"])
        old.send(frame("disposition", False, 0, 0, True), flow(echo=True))
        old.expect("flow")
        self.assertEqual(self.resumed(queue, {b"b": None}, container="another")[1], set())
        wire, stored = self.resumed(queue, dict.fromkeys([b"a", b"b", b"c", b"e"]))  # the old one still seems alive
        self.assertEqual(stored, {b"b", b"c"})
        old.send(transfer(0, 4, message(b"e"), tag=b"e"))
        self.assertEqual(old.condition("detach"), "amqp:link:stolen")
        wire.send(transfer(0, 0, b"", settled=True, resume=True, state=ACCEPTED, tag=b"b"),
                  transfer(0, 1, message(b"c"), resume=True, tag=b"c"), transfer(0, 2, message(b"e"), tag=b"e"))
        self.assertEqual([wire.expect("disposition")[1:4] for _ in range(2)], [[1, 1, False], [2, 2, False]])
        self.assertEqual(bodies(drained(self.receiver(queue))), [b"a", b"b", b"c", b"d", b"e"])
        everything = dict.fromkeys([b"b", b"c", b"e"])
        for closed, kept in [(False, {b"c", b"e"}), (True, set())]:
            wire.send(frame("detach", 0, closed))
            wire.expect("detach")
            wire, stored = self.resumed(queue, everything)
            self.assertEqual(stored, kept)

    def test_a_sender_is_told_that_its_unsettled_state_is_not_durable_and_sends_again_behind_kill_9(self):
        queue, wire = self.queue(), self.wire()
        asks = composite("target", f"/queues/{queue}", 2)  # unsettled-state; 1 is configuration (3.5.5)
        wire.send(frame("attach", "asks", 0, False, None, ubyte(1), composite("source"), asks, None, None, 0))
        self.assertEqual(wire.expect("attach")[6].value[1], 1)
        self.stored(queue, [b"a"])
        order("crash")
        wire, stored = self.resumed(queue, {b"a": None})
        self.assertEqual(stored, set())
        wire.send(transfer(0, 0, message(b"resumed"), resume=True, tag=b"a"), transfer(0, 1, message(b"a"), tag=b"a"))
        self.assertEqual(wire.expect("disposition")[1], 1)
        self.connection = self.proton()
        self.assertEqual(bodies(drained(self.receiver(queue))), [b"a", b"a"])

    def test_connections_that_are_lost_while_the_disk_works_store_each_message_once(self):
        queue = self.queue()
        wire, _ = self.resumed(queue, None)
        tags = [b"%d" % n for n in range(200)]
        for first in range(0, len(tags), 10):
            some = tags[first:first + 10]
            wire.send(*[transfer(0, 100 + n, message(tag), tag=tag) for n, tag in enumerate(some)])
            wire.close()
            wire, stored = self.resumed(queue, dict.fromkeys(some))
            for n, tag in enumerate(some):
                wire.send(transfer(0, n, message(tag), resume=tag in stored, tag=tag))
                self.assertEqual(self.outcome(wire), "accepted")
        self.assertEqual(bodies(drained(self.receiver(queue))), tags)

    def test_a_map_that_does_not_fit_is_told_in_parts(self):
        queue, left, rounds = self.queue(), {b"%020d" % n for n in range(40)}, 0
        self.stored(queue, sorted(left)).close()
        while left:
            wire, stored = self.resumed(queue, {}, incomplete=True, max_frame=512)
            left, rounds = left - stored, rounds + 1
            self.assertEqual((bool(stored), wire.attach[8]), (True, bool(left)))
            wire.send(*[transfer(0, n, b"", settled=True, resume=True, tag=tag) for n, tag in enumerate(stored)], frame("detach", 0))
            wire.expect("detach")
        self.assertGreater(rounds, 1)

    def test_a_receiver_whose_queue_is_deleted_while_it_resumes_is_detached(self):
        # The attach waits for a look at each priority, and for the disk. Some of the deletions fall into the latter.
        outcomes = {bytes(6) + bytes([priority]) + bytes(9): ACCEPTED for priority in range(256)}
        for _ in range(80):
            queue, wire, other = self.queue(), self.wire(), self.wire()
            other.send(sender(0, "/management", name="pair"), receiver(1, "/management", name="pair"), flow(1, 0, 1))
            other.expect("flow")
            wire.expect("begin")
            wire.send(receiver(0, f"/queues/{queue}", unsettled=outcomes))
            other.send(transfer(0, 0, message(None, subject="DELETE", address=f"/queues/{queue}", id=1)))
            other.expect("transfer")
            wire.expect("detach")

    def test_a_stop_in_order_uses_up_no_delivery_of_what_is_held(self):
        names = [self.queue(queue_type="quorum", delivery_limit=0) for _ in range(3)]
        for queue, default in zip(names, (composite("modified", True), composite("rejected"), None)):
            self.fill(queue, ["held"])
            wire = self.wire()
            wire.send(sender(0, "coordinator"))
            wire.expect("flow")
            wire.send(frame("attach", "link", 1, True, None, None, composite("source", f"/queues/{queue}", *[None] * 7, default)), flow(1, 0, 1))
            wire.expect("transfer")
        wire.send(transfer(0, 0, message(composite("declare"))))
        transaction = bytes(wire.expect("disposition")[4].value[0])
        wire.send(frame("disposition", True, 0, 0, True, in_transaction(transaction, ACCEPTED)), sender(2, None))
        wire.expect("attach")
        order("restart")
        self.assertEqual([bodies(drained(self.receiver(queue, connection=self.proton()))) for queue in names], [["held"]] * 3)
