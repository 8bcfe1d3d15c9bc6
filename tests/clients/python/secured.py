# Braid, Apache-2.0.
#
# What the tests of log-in and rules share: a broker of their own that needs a log-in, and a client of each protocol.
import base64
import http.client
import json
import os
import queue

import confluent_kafka
import paho.mqtt.client as paho
import pika

import kafka_requests
from broker import HOST
from tls_case import PATIENCE_S, TlsCase, run

PASSWORD = "correct horse"  # everybody's


def basic(user, password=PASSWORD):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def rule(text, **more):
    """Of "allow user:ada read topic:orders"."""
    return dict(zip(("effect", "subject", "verb", "resource"), text.split(" ", 3)), **more)


class Mqtt:
    """Paho, one step after the other. `code` is the CONNACK's."""

    def __init__(self, port, user=None, password=PASSWORD, client_id="", version=paho.MQTTv5, tls=None, will=None,
                 lasting=False, source="", host=HOST):
        self.answers, self.messages, self.ends = queue.Queue(), queue.Queue(), queue.Queue()
        self.client = client = paho.Client(client_id, False if lasting else None, protocol=version, reconnect_on_failure=False)
        number = lambda code: getattr(code, "value", code)
        client.on_connect = lambda _, __, flags, code, *___: self.answers.put(number(code))
        client.on_subscribe = lambda _, __, mid, codes, *___: self.answers.put(number(codes[0]))
        client.on_publish = client.on_unsubscribe = lambda *_: self.answers.put(0)
        client.on_message = lambda _, __, message: self.messages.put((message.topic, message.payload.decode()))
        client.on_disconnect = lambda _, __, code, *___: self.ends.put(number(code))
        if user is not None:
            client.username_pw_set(user, password)
        if tls:
            client.tls_set_context(tls)
        if will:
            client.will_set(will, "gone", 1)
        client.connect("localhost" if tls else host, port, bind_address=source)
        client.loop_start()
        self.code = self.answers.get(timeout=PATIENCE_S)

    def subscribe(self, names):
        self.client.subscribe(names, 1)
        return self.answers.get(timeout=PATIENCE_S)

    def publish(self, name, payload="", qos=1, **more):
        self.client.publish(name, payload, qos, **more)
        self.answers.get(timeout=PATIENCE_S)

    def next(self):
        return self.messages.get(timeout=PATIENCE_S)

    def until(self, last):
        """The names of the messages before one of this name."""
        return list(iter(lambda: self.next()[0], last))

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


class SecuredCase(TlsCase):
    def start(self, *settings):
        super().start("security.authentication=required", f"security.admin_password={PASSWORD}", *settings)

    def http(self, method, path, body=None, headers=basic("admin"), tls=None):
        """(status, JSON or text); the head of the answer is left in `self.head`."""
        connection = (http.client.HTTPSConnection("localhost", self.ports["http"], context=tls) if tls else
                      http.client.HTTPConnection(HOST, self.broker.ports["http"], PATIENCE_S))
        try:
            connection.request(method, path, None if body is None else json.dumps(body).encode(),
                               {"Content-Type": "application/json", **headers})
            answer = connection.getresponse()
            self.head, text = answer.headers, answer.read().decode(errors="replace")
            return answer.status, json.loads(text) if text and "json" in self.head.get("Content-Type", "") else text
        finally:
            connection.close()

    def admin(self, method, path, body=None):
        status, answer = self.http(method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def metrics(self):
        rows = [line.rpartition(" ") for line in self.admin("GET", "/metrics").splitlines() if line.startswith("braid_")]
        return {name.removeprefix("braid_"): float(value) for name, _, value in rows}

    def braid(self, *words, **options):
        return run(self.broker.binary, *words, "--broker", f"{HOST}:{self.broker.ports['http']}", **options,
                   env=dict(os.environ, BRAID_USER="admin", BRAID_PASSWORD=PASSWORD))

    def rules(self, *texts, change="add", **more):
        self.admin("POST", "/api/v1/rules", {change: [rule(text, **more) for text in texts]})

    def user(self, name, *allowed, **more):
        self.admin("POST", "/api/v1/users", {"name": name, "password": PASSWORD, **more})
        if allowed:
            self.rules(*(f"allow user:{name} {what}" for what in allowed))
        return name

    def topic(self, name):
        self.admin("POST", "/api/v1/topics", {"name": name})

    def paho(self, *words, **options):
        client = Mqtt((self.ports if options.get("tls") else self.broker.ports)["mqtt"], *words, **options)
        self.addCleanup(client.close)
        return client

    def pika(self, user, password=PASSWORD, vhost="/", tls=None):
        return pika.BlockingConnection(pika.ConnectionParameters(
            HOST, (self.ports if tls else self.broker.ports)["amqp"], vhost,
            pika.PlainCredentials(user, password) if user else pika.credentials.ExternalCredentials(),
            heartbeat=0, ssl_options=tls and pika.SSLOptions(tls, "localhost")))

    def assert_403(self, connection, call):
        channel = connection.channel()
        channel.confirm_delivery()
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403", call, channel)

    def kafka(self, user):
        connection = self.tcp(self.broker.ports["kafka"])
        self.assertEqual(kafka_requests.log_in(connection, f"\0{user}\0{PASSWORD}").error_code, 0)
        return connection

    def librdkafka(self, user, password=PASSWORD, mechanism="SCRAM-SHA-256", tls=False):
        """Settings for a client of confluent-kafka, or for kcat."""
        settings = {"bootstrap.servers": f"localhost:{(self.ports if tls else self.broker.ports)['kafka']}",
                    "security.protocol": ("sasl_" if user else "") + ("ssl" if tls else "plaintext"),
                    "broker.address.family": "v4", "log_level": 0}
        if user:
            settings |= {"sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password}
        return settings | ({"ssl.ca.location": self.ca} if tls else {})

    def kcat(self, settings, *words, **options):
        return run("kcat", *(f"-X{name}={value}" for name, value in settings.items()), *words, **options)

    def records(self, user, topic):
        ran = self.kcat(self.librdkafka(user) | {"fetch.wait.max.ms": 10}, "-C", "-e", "-q", "-t", topic)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout.splitlines()

    def produce(self, settings, topic, value="x"):
        """The error's number, or 0."""
        codes = []
        producer = confluent_kafka.Producer(settings | {"message.timeout.ms": PATIENCE_S * 1000},
                                            error_cb=lambda error: codes.append(error.code()))
        producer.produce(topic, value, on_delivery=lambda error, _: codes.append(error.code() if error else 0))
        while not codes:
            producer.poll(0.01)
        producer.purge()
        return codes[0]

    def audit(self):
        return [json.loads(line) for line in self.records("admin", "__audit")]
