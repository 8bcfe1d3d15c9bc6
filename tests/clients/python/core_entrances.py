# Braid, Apache-2.0.
"""The rows of the core matrix on the way in: each way in which a record can reach a topic."""

import functools
import socket
import urllib.parse

import confluent_kafka
import paho.mqtt.client as paho
import pika
import proton
from core_scene import admin, fresh, produce, request, wait
from proton.utils import BlockingConnection, LinkDetached
from proton_client import close_quietly
from rocketmq_wire import SEND
from streams_case import PASSWORD, TEXT
from tls_case import PATIENCE_S

NOT_AUTHORIZED, CLOSED = 0x87, "the connection was closed"


def routing_key(name):
    return name.replace("/", ".")


def link_error(link, direction):
    errors = [link["error"], link[direction]["error"], *(each["error"] for each in link["topics"])]
    return next(filter(None, errors), None)


class Entrance:
    """Writes to the scene's topic as a new user with the given ACLs."""

    needs = ()  # ACLs for the protocol's own resources
    denial = None  # the answer to a sender who lacks a permission, if it gets one
    tells = True  # the sender learns that a schema or hook has refused its record
    acknowledges = True  # the sender learns whether its record was stored
    resends = False  # what cannot be stored now is sent again later
    has_keys = False  # a key can be any text, and need not be an MQTT topic
    judges_each_record = True  # otherwise it needs permission for the whole topic
    is_will = False

    def __init__(self, scene, *acls, retain=False):
        self.scene, self.retain = scene, retain
        self.user = scene.user(*self.needs, *acls)
        self.prepare()

    @staticmethod
    def create_topic(scene):
        return scene.create()

    def prepare(self):
        pass

    def send(self, name, label):
        """Returns the protocol's refusal, or None. Each call logs in again, so that a changed ACL applies at once."""
        raise NotImplementedError

    # Rules know a message by its routing key if that is no MQTT topic of the stream, since queues may get it too.
    keeps_routing_keys = False

    def trace_query(self, name):
        return {"topic": self.scene.topic, "name": name} if self.has_keys else {"name": name}

    def dead_letter_topic(self):
        return self.scene.in_full("_dead_letters")


class Mqtt(Entrance):
    denial = NOT_AUTHORIZED
    version, prefix = paho.MQTTv5, ""

    def send(self, name, label):
        client = self.scene.paho(self.scene.entry, self.user, version=self.version)
        client.client.publish(self.prefix + name, self.scene.value(label), 1, self.retain)
        wait(lambda: not (client.answers.empty() and client.ends.empty()), "a PUBACK, or the end of the connection")
        if client.answers.empty():
            return CLOSED
        code = client.answer()
        return code if code >= 0x80 else None


class Mqtt3(Mqtt):
    denial, tells, version = None, False, paho.MQTTv311


class MqttQos0(Entrance):
    tells = acknowledges = False

    def send(self, name, label):
        client = self.scene.paho(self.scene.entry, self.user)
        client.client.on_publish = None
        client.client.publish(name, self.scene.value(label), 0, self.retain)
        client.client.unsubscribe("nothing")
        wait(lambda: not (client.answers.empty() and client.ends.empty()), "the broker has read the publish")


class Delayed(Mqtt):
    prefix = "$delayed/1/"


class Will(Entrance):
    denial, tells, acknowledges, is_will = NOT_AUTHORIZED, False, False, True
    version = paho.MQTTv5

    def send(self, name, label):
        scene, client_id = self.scene, fresh("c")
        will = {"topic": name, "payload": scene.value(label), "qos": 1, "retain": self.retain}
        client = scene.paho(scene.entry, self.user, client_id, version=self.version, will=will)
        if client.code:
            return client.code
        client.client.socket().shutdown(socket.SHUT_RDWR)
        # A client's next connection waits for its will.
        scene.case.assertEqual(scene.paho(scene.entry, self.user, client_id).code, 0)
        return None


class Will3(Will):
    denial, version = None, paho.MQTTv311


class Kafka(Entrance):
    needs = ("allow describe topic:{t}",)
    denial, has_keys, judges_each_record = confluent_kafka.KafkaError.TOPIC_AUTHORIZATION_FAILED, True, False

    def send(self, name, label):
        return produce(self.scene.producer(self.user), self.scene.topic, [(name, self.scene.value(label))])


class Amqp(Entrance):
    needs = ("allow write exchange:amq.topic",)
    denial, exchange = 403, "amq.topic"

    def send(self, name, label):
        channel = self.scene.channel(self.scene.entry, self.user)
        channel.confirm_delivery()
        try:
            channel.basic_publish(self.exchange, routing_key(name), self.scene.value(label))
        except pika.exceptions.NackError:
            return "basic.nack"
        except pika.exceptions.ChannelClosedByBroker as closed:
            return closed.reply_code
        return None

    def trace_query(self, name):
        return {"exchange": self.exchange, "routing_key": routing_key(name)}


class Amqp10(Amqp):
    denial = "amqp:unauthorized-access"

    def send(self, name, label):
        node = self.scene.entry
        login = {"user": self.user, "password": PASSWORD, "allowed_mechs": "PLAIN", "allow_insecure_mechs": True}
        connection = BlockingConnection(f"amqp://{node.host}:{node.ports['amqp']}", timeout=PATIENCE_S, **login)
        self.scene.case.addCleanup(close_quietly, connection)
        try:
            sender = connection.create_sender(f"/exchanges/{self.exchange}/{routing_key(name)}")
            delivery = sender.send(proton.Message(self.scene.value(label), durable=True), error_states=[])
        except LinkDetached as detached:
            return detached.condition
        if delivery.remote_state == proton.Delivery.ACCEPTED:
            return None
        return delivery.remote.condition.name if delivery.remote.condition else str(delivery.remote_state)


class AmqpStream(Amqp):
    """Publishes through an exchange, so that the routing key is free to be the record's key."""

    needs = ("allow write exchange:{t}",)
    has_keys, judges_each_record = True, False
    keeps_routing_keys = True

    def prepare(self):
        scene, vhost = self.scene, urllib.parse.quote(self.scene.vhost, safe="")
        self.exchange = scene.topic
        stream = {"durable": True, "arguments": {"x-queue-type": "stream"}}
        scene.admin("PUT", f"/api/queues/{vhost}/{scene.topic}", stream)
        scene.admin("PUT", f"/api/exchanges/{vhost}/{self.exchange}", {"type": "fanout"})
        scene.admin("POST", f"/api/bindings/{vhost}/e/{self.exchange}/q/{scene.topic}", {})


class Rocketmq(Entrance):
    denial, has_keys = 16, True

    def send(self, name, label):
        ask = self.scene.rocketmq(self.scene.entry, self.user)
        return ask(SEND, self.scene.value(label).encode(), b=self.scene.topic, e=0, i=f"KEYS\1{name}\2")["code"] or None


class Http(Entrance):
    denial = 403

    def call(self, method, path, body, **options):
        status = request(self.scene.entry, method, path, body, self.user, **options).status
        return status if status >= 300 else None


class HttpMessages(Http):
    has_keys = True

    def send(self, name, label):
        path = f"/api/v1/topics/{self.scene.topic}/messages"
        return self.call("POST", path, {"key": name, "value": self.scene.value(label)})


class HttpMqtt(Http):
    def send(self, name, label):
        message = {"name": name, "value": self.scene.value(label), "qos": 1, "retain": self.retain}
        return self.call("POST", "/api/v1/mqtt/messages", message)


class Streams(Http):
    has_keys = True

    def prepare(self):
        self.used = set()

    def send(self, name, label):
        """A stream is created with its first message, and again if that one was not stored."""
        path, value = f"/streams/{self.scene.topic}/{name}", self.scene.value(label)
        if name in self.used and (refusal := self.call("POST", path, value, headers=TEXT)) != 404:
            return refusal
        self.used.add(name)
        return self.call("PUT", path, value, headers=TEXT)


class Webhook(Http):
    tells, has_keys = False, True

    def prepare(self):
        self.name = fresh("w")
        source = {"name": self.name, "type": "webhook-source", "to.topic": self.scene.full_topic, "key": "${topic}"}
        state = functools.partial(self.scene.admin, "GET", self.scene.connector(source))
        wait(lambda: state()["state"] == "running", state)

    def send(self, name, label):
        return self.call("POST", f"/in/connect/{self.name}/{name}", self.scene.value(label))

    def dead_letter_topic(self):
        return f"connect-dead-{self.name}"


class Link(Entrance):
    """The remote broker pushes a topic of another name into the scene's."""

    tells, acknowledges, resends, has_keys = False, False, True, True

    def prepare(self):
        scene, self.remote, self.source = self.scene, self.scene.brokers.remote, fresh("e")
        if self.retain:  # The MQTT topic must belong to the source.
            self.source = scene.topic
        scene.create(self.source, self.remote)
        self.path = scene.link(scene.entry, self.user, push=[self.source], rename={self.source: scene.topic})

    def send(self, name, label):
        if self.retain:
            message = {"name": name, "value": self.scene.value(label), "qos": 1, "retain": True}
            admin(self.remote, "POST", "/api/v1/mqtt/messages", message)
            return
        self.scene.write(name, label, node=self.remote, topic=self.source)

    def state(self):
        return admin(self.remote, "GET", self.path)

    def await_error(self):
        wait(lambda: link_error(self.state(), "push"), lambda: f"an error in {self.state()}")

    def await_rejected(self, count):
        wait(lambda: self.state()["push"]["rejected"] == count, lambda: f"{count} rejected in {self.state()}")


class Mirror(Entrance):
    tells, acknowledges, has_keys = False, False, True

    @staticmethod
    def create_topic(scene):
        return scene.mirror()

    def send(self, name, label):
        self.scene.write(name, label, node=self.scene.brokers.remote)


class RuleOutput(Mqtt):
    """A rule republishes live messages without their first level, and its failures are those of their publisher."""

    needs = ("allow write mqtt:to{t}/#",)

    def prepare(self):
        self.prefix = f"to{self.scene.topic}/"
        output = {"name": f"${{substr(topic, {len(self.prefix)})}}", "payload": "${payload}", "retain": self.retain}
        self.scene.rule(fresh("r"), self.prefix + "#", {"publish": output}, on_failure="refuse")
