# Braid, Apache-2.0.
#
# What the tests of the admin port share: a broker of their own, an example for each call, and a reader of streams.
import http.client
import json
import re

import confluent_kafka

from broker import HOST
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic

SCHEMA = {"schema": '"int"'}


def example(request, name):
    """(query, body) for "METHOD /path/*" about things that are all called `name`."""
    rule = {"effect": "allow", "subject": f"user:{name}", "verb": "read", "resource": f"topic:{name}"}
    policy = {"pattern": f"^{name}$", "definition": {"max-length": 5}}
    queries = {r"GET /api/v1/mqtt/names": f"?under={name}", r"GET /api/v1/mqtt/.*": f"?name={name}",
               r"GET /api/v1/trace": f"?name={name}",
               r"GET /metrics/detail": f"?topic={name}", r"GET /metrics/compat": "?as=rabbitmq"}
    bodies = {
        r"POST /api/v1/topics": {"name": name},
        r"POST /api/v1/links": {"name": name + "-new", "to": "http://127.0.0.1:1", "live": ["a"], "paused": True},
        r"PUT /api/v1/links/\*|.*/links/\*/check": {"to": "http://127.0.0.1:1", "push": [name], "paused": True},
        r"POST /api/v1/mirrors": {"name": name + "-new", "from": "kafka://127.0.0.1:1", "topics": "t"},
        r"PUT /api/v1/mirrors/\*|.*/reverse": {"from": "http://127.0.0.1:1", "topics": "t"},
        r"POST /api/v1/batches": {"positions": [{"topic": name, "id": "", "partition": 0, "offset": 0}]},
        r"PATCH /api/v1/topics/\*": {"config": {"retention.ms": 100000}},
        r".*/trim": {"before": "end"},
        r"POST /api/v1/topics/\*/messages": {"value": "v"},
        r".*/stream-tokens": {"key": "k"},
        r"POST /api/v1/mqtt/messages": {"name": name, "value": "v"},
        r".*/seek": {"to": "start", "topic": name},
        r".*/get": {"count": 1, "ackmode": "ack_requeue_true"},
        r".*/publish": {"routing_key": name, "payload": "v"},
        r"PUT /api/exchanges/.*": {"type": "direct"},
        r"PUT /api/.*policies/.*": policy,
        r"PUT /api/users/\*": {"password": PASSWORD, "tags": ""},
        r"PUT /api/permissions/.*": {"configure": "", "write": "", "read": ".*"},
        r"PUT /api/topic-permissions/.*": {"exchange": name, "write": "", "read": ".*"},
        r"PUT /api/.*-limits/.*": {"value": -1},
        r"POST /api/v1/session/password": {"password": PASSWORD},
        r"POST /api/v1/users": {"name": name + "-new"},
        r"POST /api/v1/rules": {"add": [rule]},
        r"POST /api/v1/rules/test": {"user": name, "verb": "read", "resource": "topic:t"},
        r"POST /api/v1/cluster/join-tokens": {"valid_for": "never"},  # refused: the node is to stay alone
        r"PUT /api/v1/cluster/replicas": {"nodes": [1]},
        r"PUT /api/v1/(cluster|shards/.*)/leader": {"node": 1},
        r"POST /api/v1/storage/restore": {"store": "cold"},
        r"PATCH /api/v1/log": {"level": "info", "components": {"kafka": None}},
        r"POST /api/v1/settings/compare": {"settings": {"kafka.default_partitions": "1"}},
        r"PATCH /api/v1/settings": {"settings": {"kafka.default_partitions": "1"}},
        r"POST /(subjects|compatibility)/.*": SCHEMA,
        r"PUT /config.*": {"compatibility": "BACKWARD"},
        r"PUT /mode.*": {"mode": "READWRITE"},
        r"P.*": {},
    }
    first = lambda table, otherwise: next((it for pattern, it in table.items() if re.fullmatch(pattern, request)), otherwise)
    return first(queries, ""), first(bodies, None)


class Events:
    """A stream that has begun: its head and its first event are read."""

    def __init__(self, case, path, headers):
        self.connection = http.client.HTTPConnection(HOST, case.broker.ports["http"], PATIENCE_S)
        case.addCleanup(self.close)
        self.connection.request("GET", path, headers=headers)
        self.answer, self.id = self.connection.getresponse(), None
        case.assertEqual((self.answer.status, self.answer.headers["Content-Type"]), (200, "text/event-stream"))
        case.assertEqual(self.next(), ("ready", {}))

    def next(self):
        """(name, data); None at the end."""
        event = {}
        try:
            while line := self.answer.readline().decode():
                if line != "\n":
                    field, _, value = line.rstrip("\n").partition(": ")
                    event[field] = value
                elif "data" in event:
                    self.id = event.get("id", self.id)
                    return event.get("event", "message"), json.loads(event["data"])
        except http.client.IncompleteRead:
            pass
        return None

    def message(self):
        while (event := self.next())[0] == "caught_up":
            pass
        assert event[0] == "message", event
        return event[1]

    def close(self):
        self.answer.close()
        self.connection.close()


class HttpCase(SecuredCase):
    SETTINGS = ()

    def setUp(self):
        super().setUp()
        self.start("security.failed_login_delay=off", "kafka.group_consumer_heartbeat_interval=200ms", *self.SETTINGS)

    def get(self, path, user="admin"):
        status, answer = self.http("GET", path, headers=basic(user))
        self.assertEqual(status, 200, answer)
        return answer

    def refusal(self, method, path, body=None, user="admin"):
        status, answer = self.http(method, path, body, basic(user))
        return status, answer.get("code") or answer.get("error")

    def events(self, path, user="admin", **headers):
        return Events(self, path, basic(user) | headers)

    def pages(self, path, things, user="admin"):
        """All of a list, by its cursor."""
        found, page = [], {"next": ""}
        while "next" in page and not page.get("at_end"):
            page = self.get(f"{path}&after={page['next']}", user)
            found += page[things]
        return found

    def channel(self, user="admin", vhost="/"):
        connection = self.pika(user, vhost=vhost)
        self.addCleanup(self.close_quietly, connection)
        channel = connection.channel()
        channel.confirm_delivery()
        return channel

    @staticmethod
    def close_quietly(connection):
        try:
            connection.close()
        except Exception:  # the broker has gone, or has ended it
            pass

    def kafka_settings(self, user="admin", **more):
        return {"bootstrap.servers": f"{HOST}:{self.broker.ports['kafka']}", "security.protocol": "SASL_PLAINTEXT", "log_level": 0,
                "sasl.mechanism": "PLAIN", "sasl.username": user, "sasl.password": PASSWORD,
                **{name.replace("_", "."): value for name, value in more.items()}}

    def producer(self, **more):
        return confluent_kafka.Producer(self.kafka_settings(**more))
