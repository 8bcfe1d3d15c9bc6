# Braid, Apache-2.0.
#
# What the tests of schema checks share: topics that ask for a schema, and ways to write to them and to see what they took.
import base64
import json
import os
import struct
import subprocess
import unittest
import urllib.parse
import warnings

import confluent_kafka

from broker import BOOTSTRAP, HOST, HTTP, http, unique
from schema_registry_test import ask

PATIENCE_S = 60
INVALID_RECORD = confluent_kafka.KafkaError.INVALID_RECORD
HEAT = {"type": "object", "properties": {"t": {"type": "number", "maximum": 100}}, "required": ["t"]}
GOOD, BAD, WHY = b'{"t":21}', b'{"t":"warm"}', "at /t: expected number, not a text"


def framed(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


class ChecksCase(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)

    def topic(self, action="refuse", payloads="confluent", checks=True, **more):
        name = unique("checked")
        config = {"confluent.value.schema.validation": str(checks).lower(), "schema.validation.action": action,
                  "schema.payload.format": payloads} | more
        status, answer = http("POST", "/api/v1/topics", {"name": name, "partitions": 1, "config": config})
        self.assertEqual(status, 201, answer)
        return name

    def register(self, topic, schema, language="JSON"):
        self.assertEqual(ask("PUT", f"/config/{topic}-value", {"compatibility": "NONE"})[0], 200)
        text = schema if isinstance(schema, str) else json.dumps(schema)
        status, _, answer = ask("POST", f"/subjects/{topic}-value/versions", {"schema": text, "schemaType": language})
        self.assertEqual(status, 200, answer)
        return answer["id"]

    def heat_topic(self, action="refuse"):
        topic = self.topic(action, "bare")
        self.register(topic, HEAT)
        return topic

    def produce(self, topic, *values, producer=None, **more):
        """The errors' numbers, or 0."""
        if not hasattr(self, "producer"):
            self.producer = confluent_kafka.Producer({"bootstrap.servers": BOOTSTRAP, "log_level": 0, "enable.idempotence": True,
                                                      "compression.type": "zstd", "message.max.bytes": 5_000_000})
        producer, codes = producer or self.producer, []
        producer.list_topics(topic, PATIENCE_S)
        for value in values:
            producer.produce(topic, value, partition=0, on_delivery=lambda error, _: codes.append(error.code() if error else 0), **more)
        self.assertEqual(producer.flush(PATIENCE_S), 0)
        return codes

    def post(self, topic, value):
        """Why it is refused; empty when it is stored."""
        status, answer = http("POST", f"/api/v1/topics/{topic}/messages", {"value": base64.b64encode(value).decode(), "value_encoding": "base64"})
        self.assertLess(status, 500, answer)
        return "" if status < 300 else answer["detail"]

    def shown(self, topic, **query):
        messages, page = [], {"next": "", "at_end": False}
        while not page["at_end"]:
            status, page = http("GET", f"/api/v1/topics/{topic}/messages?" + urllib.parse.urlencode(
                query | {"limit": 1000} | ({"after": page["next"]} if page["next"] else {})))
            if status == 404:
                return []
            self.assertEqual(status, 200, page)
            messages += page["messages"]
        return messages

    def stored(self, topic):
        return [base64.b64decode(it["value"]) if it["value_encoding"] == "base64" else it["value"] and it["value"].encode()
                for it in self.shown(topic)]

    def decoded(self, topic, **query):
        return [json.loads(it["decoded"]["json"]) for it in self.shown(topic, **query)]

    def dead_letters(self, topic):
        return [(it["value"].encode(), {each["name"]: each["value"] for each in it["headers"]}) for it in self.shown(f"{topic}-dlq")]

    def braid(self, *words):
        done = subprocess.run([os.environ["BRAID_BINARY"], *words, "--broker", f"{HOST}:{HTTP}"], capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout
