# Braid, Apache-2.0.
"""The rows of the core matrix on the way out: each way in which a record can leave a topic."""

import contextlib
import json
import struct
import threading

import confluent_kafka
import pika
from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from connect_runtime_case import Target
from core_entrances import NOT_AUTHORIZED, link_error
from core_scene import TIMEOUT_S, admin, fresh, kafka_settings, label_of, messages, request, wait
from mqtt_puppets import properties
from paho.mqtt.packettypes import PacketTypes
from rocketmq_wire import PULL


class Reader:
    """Reads the scene's topic as a new user with the given ACLs: from its start, or if it is live, from now on.

    `labels` has what it has read. `refusal` is the protocol's answer that has ended the reading.
    """

    needs = ()  # ACLs for the protocol's own resources
    denial = None  # the refusal of a reader who lacks a permission
    is_live = False
    filters_by_key = True  # otherwise it needs permission for the whole topic
    reports_revocation = True  # otherwise its messages just stop
    out_of_range = None  # the refusal of a position that is gone, unless the reader just goes on
    counts_gaps = False  # the broker keeps its position, and counts what it has missed
    reads_ahead = False  # the broker reads for it while it is paused

    def __init__(self, scene, *acls):
        self.scene, self.node, self.labels, self.names, self.refusal = scene, scene.exit, [], [], None
        self.user = scene.user(*self.needs, *acls)
        self.open()

    def open(self):
        pass

    def poll(self):
        """Adds what has arrived to `labels`, or sets `refusal`."""
        raise NotImplementedError

    def pause(self):
        """Keeps its position until `resume`."""

    def resume(self):
        pass

    def await_gap_report(self, count):
        """Waits for what the reader's own status says about a gap."""

    def read(self, last=None):
        """Polls until it has read this label, or is refused. Returns all labels so far."""

        def is_done():
            if not self.refusal and last not in self.labels:
                self.poll()
            return self.refusal or last in self.labels

        wait(is_done, lambda: f"{repr(last) if last else 'a refusal'}, after {self.labels[-20:]}")
        return self.labels


class Subscription(Reader):
    denial, is_live, reports_revocation = NOT_AUTHORIZED, True, False

    def open(self):
        self.client = self.scene.paho(self.node, self.user)
        self.note(self.client.subscribe(f"{self.scene.topic}/#"))

    def note(self, code):
        self.refusal = code if code >= 0x80 else None

    def poll(self):
        has_ended = not self.client.ends.empty()
        while not self.client.messages.empty():
            name, value = self.client.next()
            self.names.append(name)
            self.labels.append(label_of(value))
        if has_ended:
            self.refusal = self.client.ended()


class Replay(Subscription):
    is_live, counts_gaps, reads_ahead = False, True, True

    def open(self):
        self.client, self.may_read = self.scene.paho(self.node, self.user, ReceiveMaximum=1), threading.Event()
        self.resume()
        self.scene.case.addCleanup(self.resume)
        client, received = self.client.client, self.client.client.on_message
        client.on_message = lambda *arguments: self.may_read.wait() and received(*arguments)
        start = properties(PacketTypes.SUBSCRIBE, UserProperty=("stream-offset", "earliest"))
        client.subscribe(f"$stream/{self.scene.topic}", 1, properties=start)
        self.note(self.client.answer())

    def pause(self):
        self.may_read.clear()

    def resume(self):
        self.may_read.set()


class Kafka(Reader):
    needs = ("allow describe topic:{t}", "allow read group:{t}")
    denial, filters_by_key = KafkaError.TOPIC_AUTHORIZATION_FAILED, False
    out_of_range = KafkaError._AUTO_OFFSET_RESET

    def open(self):
        self.offset, self.consumer = 0, None
        self.scene.case.addCleanup(self.pause)
        self.resume()

    def settings(self, **more):
        return kafka_settings(self.node, self.user, group_id=self.scene.topic, fetch_wait_max_ms=10, **more)

    def resume(self):
        self.consumer = confluent_kafka.Consumer(self.settings(enable_auto_commit=False, auto_offset_reset="error"))
        self.consumer.list_topics(self.scene.topic, TIMEOUT_S)
        self.consumer.assign([confluent_kafka.TopicPartition(self.scene.topic, 0, self.offset)])

    def pause(self):
        if self.consumer is not None:
            self.consumer.close()
            self.consumer = None

    def take(self, records):
        for record in records:
            if record.error():
                self.refusal = record.error().code()
            else:
                self.labels.append(label_of(record.value()))
                self.offset = record.offset() + 1

    def poll(self):
        self.take(self.consumer.consume(100, 0.01))


class ShareGroup(Kafka):
    out_of_range = None

    def open(self):
        settings = {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"}
        entries = [ConfigEntry(*each, incremental_operation=AlterConfigOpType.SET) for each in settings.items()]
        group = ConfigResource("group", self.scene.in_full(self.scene.topic), incremental_configs=entries)
        client = AdminClient(kafka_settings(self.node, "admin"))
        client.incremental_alter_configs([group])[group].result(TIMEOUT_S)
        super().open()

    def resume(self):
        self.consumer = confluent_kafka.ShareConsumer(self.settings())
        self.consumer.subscribe([self.scene.topic])

    def pause(self):
        if self.consumer is not None and not self.refusal:
            self.consumer.commit_sync()
        super().pause()

    def poll(self):
        try:
            self.take(self.consumer.poll(0.01))
        except confluent_kafka.KafkaException as failure:
            self.refusal = failure.args[0].code()


class AmqpConsumer(Reader):
    denial = 403

    @contextlib.contextmanager
    def noting_refusal(self):
        try:
            yield
        except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as closed:
            self.refusal = closed.reply_code

    def consume(self, queue, **arguments):
        def received(channel, method, _, body):
            self.names.append(method.routing_key)
            self.labels.append(label_of(body))
            channel.basic_ack(method.delivery_tag)

        self.channel.add_on_cancel_callback(lambda _: setattr(self, "refusal", "basic.cancel"))
        self.channel.basic_qos(prefetch_count=1)
        self.channel.basic_consume(queue, received, arguments=arguments)

    def poll(self):
        with self.noting_refusal():
            self.channel.connection.process_data_events(0.01)
            if self.channel.is_closed:
                self.refusal = "channel.close"


class Binding(AmqpConsumer):
    """A binding that covers more than its user may read can be refused. It then asks for Ada's records only."""

    needs = ("allow all queue:{t}*", "allow read exchange:amq.topic")
    is_live = True

    def open(self):
        queue = fresh(self.scene.topic)
        for pattern in "#", "ada.#":
            self.channel, self.refusal = self.scene.channel(self.node, self.user), None
            self.channel.queue_declare(queue, durable=True)
            with self.noting_refusal():
                self.channel.queue_bind(queue, "amq.topic", f"{self.scene.topic}.{pattern}")
                self.consume(queue)
                break
        self.scene.case.addCleanup(self.scene.admin, "DELETE", f"/api/queues/%2F/{queue}")


class AmqpStream(AmqpConsumer):
    needs = ("allow read queue:{t}",)
    counts_gaps = reads_ahead = True

    def open(self):
        self.channel = self.scene.channel(self.node, self.user)
        with self.noting_refusal():
            self.consume(self.scene.topic, **{"x-stream-offset": "first"})


class Rocketmq(Reader):
    needs = ("allow read group:{t}",)
    denial, out_of_range = 16, 21
    FOUND, NOT_FOUND, RETRY_AT_ONCE = 0, 19, 20
    BODY_LENGTH_AT = 84  # in a stored message with IPv4 addresses

    def open(self):
        self.ask, self.offset = self.scene.rocketmq(self.node, self.user), 0

    def poll(self):
        topic = self.scene.topic
        response = self.ask(PULL, consumerGroup=topic, topic=topic, queueId=0, queueOffset=self.offset, maxMsgNums=32)
        if response["code"] not in (self.FOUND, self.NOT_FOUND, self.RETRY_AT_ONCE):
            self.refusal = response["code"]
            return
        self.offset, rest = int(response["extFields"]["nextBeginOffset"]), response["body"]
        while rest:
            (size,), (length,) = struct.unpack_from(">I", rest), struct.unpack_from(">I", rest, self.BODY_LENGTH_AT)
            self.labels.append(label_of(rest[self.BODY_LENGTH_AT + 4 :][:length]))
            rest = rest[size:]


class HttpMessages(Reader):
    denial = 403

    def open(self):
        self.position = "from=start"

    def poll(self):
        path = f"/api/v1/topics/{self.scene.topic}/messages?{self.position}"
        answer = request(self.node, "GET", path, user=self.user)
        if answer.status != 200:
            self.refusal = answer.status
            return
        page = json.loads(answer.body)
        self.labels += [label_of(each["value"]) for each in page["messages"]]
        self.position = f"after={page['next']}"


class Streams(Reader):
    """Reads Ada's stream and then Bob's. It is refused when Ada's is."""

    denial, out_of_range = 403, 410

    def open(self):
        self.offsets = {self.scene.ada: "-1", self.scene.bob: "-1"}

    def poll(self):
        for key, offset in self.offsets.items():
            answer = request(self.node, "GET", f"/streams/{self.scene.topic}/{key}?offset={offset}", user=self.user)
            if answer.status == 200:
                self.offsets[key], rest = answer.headers["Stream-Next-Offset"], answer.body
                while rest:
                    value, end = json.JSONDecoder().raw_decode(rest)
                    self.labels.append(value["label"])
                    rest = rest[end:]
            elif answer.status != 404 and (key, answer.status) != (self.scene.bob, self.denial):
                self.refusal = answer.status


class Link(Reader):
    """The remote broker pulls the topic."""

    denial, counts_gaps = "an error that names the ACLs", True

    def open(self):
        self.remote = self.scene.brokers.remote
        self.path = self.scene.link(self.node, self.user, pull=[self.scene.topic])

    def state(self):
        return admin(self.remote, "GET", self.path)

    def poll(self):
        if "ACL" in (link_error(self.state(), "pull") or ""):
            self.refusal = self.denial
        self.labels = [label_of(each["value"]) for each in messages(self.remote, self.scene.topic)]

    def pause(self):
        def is_connected():
            sites = self.scene.admin("GET", f"/api/v1/sites?search={self.user}")["sites"]
            return any(site["connected"] for site in sites)

        admin(self.remote, "POST", self.path + "/pause", {})
        wait(lambda: not is_connected(), "the site is disconnected")

    def resume(self):
        admin(self.remote, "POST", self.path + "/resume", {})

    def await_gap_report(self, count):
        wait(lambda: self.state()["pull"]["lost"] == count, lambda: f"{count} lost in {self.state()}")


class Sink(Reader):
    """A connector posts the records to a web server."""

    counts_gaps = True

    def open(self):
        self.target, self.name = Target(self.scene.case), fresh("s")
        self.path = self.scene.connector(self.target.sink(self.name, **{"from.topics": self.scene.full_topic}))

    def state(self):
        return self.scene.admin("GET", self.path)

    def poll(self):
        self.labels = [label_of(value) for value in self.target.values()]

    def pause(self):
        wait(lambda: self.state()["lag"] == 0, self.state)
        self.scene.admin("POST", self.path + "/pause", {})
        wait(lambda: self.state()["state"] == "paused", self.state)

    def resume(self):
        self.scene.admin("POST", self.path + "/resume", {})

    def await_gap_report(self, count):
        wait(lambda: self.state()["missed"] == count, lambda: f"{count} missed in {self.state()}")
