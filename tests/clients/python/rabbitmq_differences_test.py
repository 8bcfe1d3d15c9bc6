# Braid, Apache-2.0.
#
# Takes the same AMQP 1.0 steps on Braid and on RabbitMQ, and compares what a client sees. Each difference that this
# test allows is listed with its reason in docs/reference/amqp10.md.
import contextlib
import unittest

import pika
from proton import Array, Delivery, Message, Timeout, int32, symbol, timestamp, ulong
from proton.utils import BlockingConnection, LinkDetached

from broker import AMQP, HOST, eventually, unique
from proton_client import close_quietly, filtered
from rabbitmq_server import RabbitMQ

OUTCOMES = {
    "accepted": (Delivery.ACCEPTED, {}),
    "released": (Delivery.RELEASED, {}),
    "rejected": (Delivery.REJECTED, {}),
    "modified": (Delivery.MODIFIED, {}),
    "failed": (Delivery.MODIFIED, {"failed": True}),
    "undeliverable": (Delivery.MODIFIED, {"undeliverable": True}),
    "failed and undeliverable": (Delivery.MODIFIED, {"failed": True, "undeliverable": True}),
    "annotated": (Delivery.MODIFIED, {"failed": True, "annotations": {symbol("x-opt-why"): "busy"}}),
    "annotated dead letter": (Delivery.MODIFIED, {"undeliverable": True, "annotations": {symbol("x-opt-why"): "bad"}}),
}
FIELDS = ("durable", "priority", "ttl", "first_acquirer", "delivery_count", "id", "subject", "correlation_id",
          "properties", "annotations", "body")


def typed(value):
    """Returns a value with its AMQP types spelled out, and without the times, which cannot be equal."""
    if isinstance(value, dict):
        return {typed(key): typed(each) for key, each in value.items()}
    if isinstance(value, Array):
        return ("array", [typed(each) for each in value.elements])
    if isinstance(value, list):
        return [typed(each) for each in value]
    return "timestamp" if isinstance(value, timestamp) else f"{type(value).__name__} {value}"


def seen(message):
    fields = {name: typed(getattr(message, name)) for name in FIELDS}
    return fields | {f"annotation {key}": value for key, value in fields.pop("annotations").items()}


class Client:
    def __init__(self, port, name):
        self.name = name
        self.connection = BlockingConnection(f"amqp://guest:guest@{HOST}:{port}", timeout=30, allow_insecure_mechs=True)
        self.old = pika.BlockingConnection(pika.ConnectionParameters(HOST, port))
        self.channel = self.old.channel()

    def close(self):
        close_quietly(self.connection)
        self.old.close()

    def queue(self, suffix, kind, **arguments):
        arguments = {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}
        self.channel.queue_declare(self.name + suffix, durable=True, arguments={"x-queue-type": kind, **arguments})
        return self.name + suffix

    def pair(self, kind, **arguments):
        """Declares a queue, and one for its dead letters."""
        dead = self.queue("-dead", kind)
        return self.queue("", kind, dead_letter_exchange="", dead_letter_routing_key=dead, **arguments), dead

    def sender(self, address, *options):
        return self.connection.create_sender(address, name=unique("sender"), options=list(options))

    def receiver(self, queue, *options):
        return self.connection.create_receiver(f"/queues/{queue}", 0, name=unique("receiver"), options=list(options))

    def send(self, queue, **fields):
        message = Message("body", durable=True, priority=7, id="id-1", subject="subject", correlation_id=ulong(5),
                          properties={"n": int32(1)}, annotations={symbol("x-opt-own"): "own"}, **fields)
        self.sender(f"/queues/{queue}").send(message)

    @staticmethod
    def settle(receiver, outcome):
        state, fields = OUTCOMES[outcome]
        delivery = receiver.fetcher.unsettled.popleft()
        for name, value in fields.items():
            setattr(delivery.local, name, value)
        delivery.update(state)
        delivery.settle()

    def counts(self, *queues):
        return [self.channel.queue_declare(queue, passive=True).method.message_count for queue in queues]

    def link_end(self, attempt):
        """Returns how the link was detached, or what happened instead."""
        try:
            return attempt()
        except LinkDetached as error:
            return f"detached with {error.condition}"
        except Timeout:
            return "stays open"


def outcome_steps(client, kind, outcome):
    queue, dead = client.pair(kind)
    client.send(queue, ttl=600)
    receiver = client.receiver(queue)
    observed = {"first": seen(receiver.receive())}
    client.settle(receiver, outcome)
    if outcome == "accepted":
        receiver.close()
        eventually(lambda: client.counts(queue, dead) == [0, 0])
        return observed
    if outcome == "rejected" or OUTCOMES[outcome][1].get("undeliverable"):
        return observed | {"dead": seen(client.receiver(dead).receive())}
    observed["second"] = seen(receiver.receive())
    client.settle(receiver, outcome)
    observed["third"] = seen(receiver.receive())
    client.settle(receiver, "rejected")
    return observed | {"dead": seen(client.receiver(dead).receive())}


def death_steps(client, kind, cause):
    arguments = {"expired": {}, "maxlen": {"max_length": 0}, "delivery_limit": {"delivery_limit": 1}}
    queue, dead = client.pair(kind, **arguments[cause])
    client.send(queue, ttl=0.001 if cause == "expired" else 0)
    if cause == "delivery_limit":
        receiver = client.receiver(queue)
        for _ in range(2):
            receiver.receive()
            client.settle(receiver, "failed")
    return {"dead": seen(client.receiver(dead).receive())}


def repeated_death_steps(client, kind):
    first, second = client.name + "-a", client.name + "-b"
    client.queue("-a", kind, dead_letter_exchange="", dead_letter_routing_key=second)
    client.queue("-b", kind, dead_letter_exchange="", dead_letter_routing_key=first)
    client.send(first)
    receivers = [client.receiver(first), client.receiver(second)]
    for step in range(3):
        receivers[step % 2].receive()
        client.settle(receivers[step % 2], "rejected")
    return {"dead": seen(receivers[1].receive())}


def unsettled_steps(client, kind):
    queue, _ = client.pair(kind)
    client.send(queue)
    receiver = client.receiver(queue)
    receiver.receive()
    receiver.close()
    return {"second": seen(client.receiver(queue).receive())}


def deletion_steps(client, kind, link):
    if kind == "exchange":
        client.channel.exchange_declare(client.name, "fanout")
        client.channel.queue_bind(client.queue("", "classic"), client.name)
    else:
        client.queue("", kind)
    address = f"/{'exchanges' if kind == 'exchange' else 'queues'}/{client.name}"
    if link == "receiver":
        end = client.receiver(client.name)
        end.link.flow(1)
    else:
        end = client.sender(address if link == "sender" else None)
        end.send(Message("before", address=address))
    (client.channel.exchange_delete if kind == "exchange" else client.channel.queue_delete)(client.name)
    if link == "receiver":
        return {"link": client.link_end(lambda: end.receive(timeout=5))}

    def send():
        delivery = end.send(Message("after", address=address), error_states=[], timeout=5)
        condition = delivery.remote.condition
        outcome.append(f"{delivery.remote_state} {condition.name if condition else ''}")
        client.connection.wait(lambda: False, timeout=0.5)

    outcome = []
    return {"link": client.link_end(send), "outcome": outcome if link == "relay" else None}


def values(count):
    return {f"p{n}": n for n in range(count)}


FILTERS = {
    **{f"offset {it!r}": {"offset": it}
       for it in ("first", "next", ulong(0), ulong(3), ulong(4), ulong(2**63), ulong(2**64 - 1), -1, timestamp(0),
                  timestamp(-1), timestamp(2**42), "1h", "0s", "1x", 1.5)},
    **{f"sql {it[:40]}": {"sql": it} for it in (
        "n = 1", "n >= 0", "n > 9223372036854775807", "big = 9223372036854775807", "big + 1 > 0", "n / 0 = 1",
        "n % 2 = 1", "n = 1.0", "n <> 1", "missing IS NULL", "missing <> 1", "NOT (missing = 1)", "text = ''",
        "text LIKE '%'", "text LIKE '_'", "text LIKE 'a!%' ESCAPE '!'", "text IN ('é', '')", "text > 'a'", "text = 1",
        "TRUE", "FALSE", "flag", "NOT flag", "h.priority = 4", "p.subject = 'one'", "p.creation_time > 0",
        "p.creation_time < UTC()", "-n = -1", "n = 1 OR missing = 1", "", "n =", "h.nothing = 1",
        "n = 1" + " " * 4091, "n = 2" + " " * 4092)},
    **{f"application {it!r:.40} of {len(it)}": {"application": it} for it in (
        {}, {"n": 1}, {"n": int32(1)}, {"n": 1.0}, {"n": "1"}, {"n": None}, {"missing": None}, {"text": ""},
        {"text": "&p:"}, {"text": "&p:a"}, {"text": "&s:%"}, {"text": "&&"}, {"flag": True}, {"n": [1]},
        values(16), values(17))},
    **{f"properties {it!r}": {"properties": {symbol(key): value for key, value in it.items()}} for it in (
        {}, {"subject": "one"}, {"subject": "&p:t"}, {"subject": "&s:o"}, {"subject": None}, {"nothing": "a"},
        {"creation-time": timestamp(1000)})},
    "values a": {"values": "a"},
    "values a and unfiltered": {"values": "a", "unfiltered": True},
    "values a and b": {"values": ["a", "b"]},
    "sql and properties": {"sql": "n > 0", "properties": {symbol("subject"): "two"}},
    "unknown": {"example:unknown": "a"},
}
REFUSED, ALL = "detached with amqp:invalid-field", [0, 1, 2, 3]
# What Braid does where it differs on purpose.
DOCUMENTED = {
    **dict.fromkeys(("offset -1", "offset 1.5", "offset '1x'", "sql ", "sql n =", "sql h.nothing = 1",
                     f"sql {'n = 2':40}", "properties {'nothing': 'a'}"), REFUSED),
    **dict.fromkeys(("application {} of 0", "application {'missing': None} of 1", "properties {}",
                     "properties {'subject': None}", f"application {values(17)!r:.40} of 17"), ALL),
    "offset '0s'": [], "sql big + 1 > 0": [], "sql and properties": [2],
}
# Each filter is known to RabbitMQ by the name of its entry as well.
ENTRY_NAMES = {"offset": "rabbitmq:stream-offset-spec", "sql": "sql-filter", "values": "rabbitmq:stream-filter",
               "unfiltered": "rabbitmq:stream-match-unfiltered", "properties": "amqp:properties-filter",
               "application": "amqp:application-properties-filter"}


def fill_stream(client):
    sender = client.sender(f"/queues/{client.queue('', 'stream')}")
    rows = (("zero", "", None), ("one", "a%", "a"), ("two", "é", "b"), ("three", "&", None))
    for n, (subject, text, value) in enumerate(rows):
        properties = {"n": n, "text": text, "flag": n == 1, "big": 2**63 - 1} | values(17)
        annotations = {symbol("x-stream-filter-value"): value} if value else None
        sender.send(Message(n, subject=subject, properties=properties, annotations=annotations, creation_time=n))


def filter_steps(client, filters):
    option = filtered(**({"offset": "first"} | filters))
    option.filter_set = {symbol(ENTRY_NAMES.get(key, key)): value for key, value in option.filter_set.items()}

    def read():
        receiver = client.receiver(client.name, option)
        in_force = receiver.link.remote_source.filter
        in_force.rewind()
        in_force.next()
        names = set(in_force.get_object() or ())
        receiver.link.flow(10)
        with contextlib.suppress(Timeout):
            client.connection.wait(lambda: receiver.fetcher.has_message == 4, timeout=0.3)
        bodies = [receiver.fetcher.pop().body for _ in range(receiver.fetcher.has_message)]
        receiver.close()
        return bodies if names == set(option.filter_set) else ("not in force", bodies)

    return client.link_end(read)


def is_documented(kind, outcome, step, field):
    """Whether Braid differs on purpose in this field of this delivery."""
    if field == "annotation symbol x-death":  # Braid has it beside x-opt-deaths.
        return True
    is_count = field in ("delivery_count", "annotation symbol x-delivery-count")
    is_failure = OUTCOMES.get(outcome, (None, {}))[1].get("failed")
    if kind == "classic":  # Braid counts failures and keeps annotations in every type of queue.
        return step != "dead" and is_failure and is_count or field == "annotation symbol x-opt-why"
    # A dead letter's count begins at 0, and a return without a failure is not counted.
    return step == "dead" and is_count or not is_failure and field == "annotation symbol x-delivery-count"


class Differences(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.rabbitmq = RabbitMQ()
        cls.addClassCleanup(cls.rabbitmq.end)

    def on_both(self, steps, *arguments, name=None):
        """Returns what the steps gave on Braid and on RabbitMQ."""
        name, results = name or unique("q"), []
        for port in (AMQP, self.rabbitmq.ports["amqp"]):
            with contextlib.closing(Client(port, name)) as client:
                results.append(steps(client, *arguments))
        return results

    def assert_same_deliveries(self, steps, kind, *cases):
        with self.subTest(kind=kind, cases=cases):
            outcome = cases[0] if steps is outcome_steps else None
            compared = [{(step, field): value for step, fields in result.items() for field, value in fields.items()
                         if not is_documented(kind, outcome, step, field)}
                        for result in self.on_both(steps, kind, *cases)]
            self.assertEqual(*compared)

    def test_every_outcome(self):
        for kind in ("classic", "quorum"):
            for outcome in OUTCOMES:
                self.assert_same_deliveries(outcome_steps, kind, outcome)
            self.assert_same_deliveries(unsettled_steps, kind)

    def test_dead_letters(self):
        for kind in ("classic", "quorum"):
            for cause in ("expired", "maxlen"):
                self.assert_same_deliveries(death_steps, kind, cause)
            self.assert_same_deliveries(repeated_death_steps, kind)
        self.assert_same_deliveries(death_steps, "quorum", "delivery_limit")

    def test_deleting_the_queue_or_exchange_of_a_link(self):
        for kind in ("classic", "quorum", "stream", "exchange"):
            for link in ("sender", "relay") if kind == "exchange" else ("sender", "relay", "receiver"):
                with self.subTest(kind=kind, link=link):
                    self.assertEqual(*self.on_both(deletion_steps, kind, link))

    def test_stream_filters(self):
        name = unique("stream")
        self.on_both(fill_stream, name=name)
        for label, filters in FILTERS.items():
            with self.subTest(label):
                braid, rabbitmq = self.on_both(filter_steps, filters, name=name)
                self.assertEqual(braid, DOCUMENTED.get(label, rabbitmq))
                self.assertEqual(braid != rabbitmq, label in DOCUMENTED)
