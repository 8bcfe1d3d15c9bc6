# Braid, Apache-2.0.
#
# Transactions of AMQP 1.0, frame by frame: what a rollback gives back, and what must not be committed.
from proton import symbol

from amqp10_wire import NAMES, composite, flow, frame, receiver, sender, transfer
from amqp10_wire_case import ACCEPTED, WireCase, in_transaction, message
from proton_client import bodies, drained


class Transactions(WireCase):
    def declared(self, wire, number):
        wire.send(transfer(0, number, message(composite("declare"))))
        return bytes(wire.expect("disposition")[4].value[0])

    def test_what_one_has_acquired_goes_back_with_its_rollback(self):
        for settled in (False, True):
            queue, wire = self.queue(), self.wire(max_frame=512)
            self.fill(queue, ["x" * 1000])
            wire.send(sender(0, "coordinator"), receiver(1, f"/queues/{queue}", settled=settled))
            wire.expect("flow")
            for turn, fails in enumerate((True, False)):
                name = self.declared(wire, 2 * turn)
                wire.send(flow(1, turn, 1, transaction=name))
                while (part := wire.expect("transfer"))[5]:
                    pass
                self.assertEqual(bytes(part[7].value[0]), name)
                if not fails and not settled:
                    wire.send(frame("disposition", True, part[1], None, True, in_transaction(name, ACCEPTED)))
                wire.send(transfer(0, 2 * turn + 1, message(composite("discharge", name, fails))))
                if fails and not settled:
                    self.assertEqual(self.outcome(wire), "released")
                self.assertEqual(self.outcome(wire), "accepted")
                self.await_ready(queue, int(fails))
            wire.send(flow(1, 2, 1, transaction=name))
            self.assertEqual(wire.condition("detach"), "amqp:transaction:unknown-id")
            self.assertEqual(drained(self.receiver(queue)), [])

    def test_annotations_of_an_outcome_count_only_when_it_is_committed(self):
        queue, wire = self.queue(), self.wire()
        self.fill(queue, [1])
        wire.send(sender(0, "coordinator"), receiver(1, f"/queues/{queue}"))
        for turn, fails in enumerate((True, False)):
            wire.send(flow(1, turn, 1))
            wire.expect("transfer")
            name = self.declared(wire, 2 * turn)
            outcome = composite("modified", False, False, {symbol(f"x-{turn}"): "said"})
            wire.send(frame("disposition", True, turn, None, True, in_transaction(name, outcome)),
                      transfer(0, 2 * turn + 1, message(composite("discharge", name, fails))))
            self.assertEqual(self.outcome(wire), "accepted")
        back, = drained(self.receiver(queue))
        self.assertEqual([back.annotations.get(name) for name in ("x-0", "x-1")], [None, "said"])

    def test_what_a_session_that_has_failed_drops_dooms_one_of_another_session(self):
        wire = self.wire()
        wire.send(sender(0, "coordinator"), frame("begin", None, 0, 1, 1, channel=1), frame("detach", 7, channel=1))
        wire.expect("end")
        name = self.declared(wire, 0)
        wire.send(frame("transfer", 0, 0, b"tag", 0, True, False, None, in_transaction(name), payload=message(1), channel=1),
                  transfer(0, 1, message(composite("discharge", name, False))))
        self.assertEqual(self.outcome(wire), "rejected")

    def test_what_is_not_settled_stays_the_receivers_behind_a_rollback(self):
        source, target = self.queue(), self.queue()
        self.fill(source, ["in"])
        wire, numbers = self.wire(), iter(range(100))
        wire.send(sender(0, "coordinator"), sender(1, f"/queues/{target}"), receiver(2, f"/queues/{source}"), flow(2, 0, 1))
        wire.expect("transfer")
        control = lambda *request: wire.send(transfer(0, next(numbers), message(composite(*request))))
        for fails in (True, False):
            control("declare")
            name = wire.expect("disposition")[4].value[0]
            wire.send(transfer(1, next(numbers), message(fails), state=in_transaction(name)),
                      frame("disposition", True, 0, 0, False, in_transaction(name, ACCEPTED)))
            self.assertEqual(self.outcome(wire), "transactional")
            self.await_ready(target, 0)
            control("discharge", name, fails)
            if not fails:
                self.assertEqual(wire.expect("disposition")[:4], [False, 0, 0, True])
            self.assertEqual(self.outcome(wire), "accepted")
        control("discharge", name, False)
        self.assertEqual(wire.expect("disposition")[4].value[0].value[0], "amqp:transaction:unknown-id")
        wire.send(frame("close"))
        wire.expect("close")
        self.assertEqual([bodies(drained(self.receiver(queue))) for queue in (source, target)], [[], [False]])

    def test_one_whose_message_finds_the_queue_of_its_link_deleted_is_not_committed(self):
        source, target, wire = self.queue(), self.queue(), self.wire()
        self.fill(source, ["in"])
        wire.send(sender(0, "coordinator"), sender(1, f"/queues/{target}"), receiver(2, f"/queues/{source}"), flow(2, 0, 1))
        wire.expect("transfer")
        name = self.declared(wire, 0)
        self.channel.queue_delete(target)
        wire.send(transfer(1, 1, message("out"), settled=True, state=in_transaction(name)),
                  frame("disposition", True, 0, 0, True, in_transaction(name, ACCEPTED)),
                  transfer(0, 2, message(composite("discharge", name, False))))
        self.assertEqual(self.outcome(wire), "rejected")
        self.await_ready(source, 1)

    def test_one_whose_outcome_comes_behind_the_end_of_its_link_is_not_committed(self):
        source, target, wire = self.queue(), self.queue(), self.wire()
        self.fill(source, ["in"])
        wire.send(sender(0, "coordinator"), sender(1, f"/queues/{target}"), receiver(2, f"/queues/{source}"), flow(2, 0, 1))
        wire.expect("transfer")
        name = self.declared(wire, 0)
        wire.send(receiver(3, f"/queues/{source}", name="link-2"),  # steals it
                  transfer(1, 1, message("out"), settled=True, state=in_transaction(name)),
                  frame("disposition", True, 0, 0, True, in_transaction(name, ACCEPTED)),
                  transfer(0, 2, message(composite("discharge", name, False))))
        self.assertEqual(self.outcome(wire), "rejected")
        self.await_ready(source, 1)
        self.assertEqual(drained(self.receiver(target)), [])

    def test_one_that_lacks_a_message_is_not_committed(self):
        queue, whole = self.queue(), message("whole")
        for lack in ("unfinished", "ends with its link", "behind its link's end"):
            wire = self.wire()
            wire.send(sender(0, "coordinator"), sender(1, f"/queues/{queue}"))
            wire.expect("flow"), wire.expect("flow")
            wire.send(transfer(0, 0, message(composite("declare"))))
            name = wire.expect("disposition")[4].value[0]
            post = lambda number, payload, more=False: transfer(1, number, payload, True, more, in_transaction(name))
            wire.send(post(1, whole), {"unfinished": post(2, whole[:5], True),
                                       "ends with its link": post(2, whole[:5], True) + frame("detach", 1, True),
                                       "behind its link's end": transfer(1, None, b"") + post(2, whole)}[lack],
                      transfer(0, 3, message(composite("discharge", name, False))))
            outcome = wire.expect("disposition")[4]
            self.assertEqual(NAMES[outcome.descriptor], "rejected", lack)
            self.assertEqual(outcome.value[0].value[0], "amqp:transaction:rollback")
        self.assertEqual(drained(self.receiver(queue)), [])

    def test_a_queue_that_is_declared_anew_before_the_commit_gets_its_messages(self):
        queue, wire = self.queue(), self.wire()
        wire.send(sender(0, "coordinator"), sender(1, f"/queues/{queue}"))
        wire.expect("flow"), wire.expect("flow")
        name = self.declared(wire, 0)
        wire.send(transfer(1, 1, message("kept"), state=in_transaction(name)))
        wire.expect("disposition")
        self.channel.queue_delete(queue)
        self.channel.queue_declare(queue, durable=True)
        wire.send(transfer(0, 2, message(composite("discharge", name, False))))
        self.assertEqual(self.outcome(wire), "accepted")
        self.assertEqual(bodies(drained(self.receiver(queue))), ["kept"])
