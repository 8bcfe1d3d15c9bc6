# Braid, Apache-2.0.
"""What the tests of links share: an edge, a cloud, and the clients that look at both."""

import glob
import os
import re
import unittest.mock
import urllib.parse

import confluent_kafka
from broker import HOST, eventually
from cluster_case import ClusterCase
from line import Line
from mqtt_puppets import PahoPython
from tls_case import PATIENCE_S


def numbers(first, end):
    return [str(number) for number in range(first, end)]


class LinkCase(ClusterCase):
    def broker(self, *settings):
        return self.start(self.node(1, *settings))[0]

    def pair(self, cloud=(), edge=()):
        self.cloud, self.edge = self.start(self.node(1, *cloud), self.node(1, *edge))

    def start_with_clock(self, node, shift):
        """`shift` is as for faketime, such as -10m."""
        library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0]
        faked = {"LD_PRELOAD": library, "FAKETIME": shift, "NO_FAKE_STAT": "1", "DONT_FAKE_MONOTONIC": "1"}
        with unittest.mock.patch.dict(os.environ, faked | {"ASAN_OPTIONS": "verify_asan_link_order=0"}):
            return self.start(node)[0]

    def retained(self, node):
        """The payloads of the retained messages, by MQTT topic."""
        found, after = {}, ""
        while after is not None:
            page = node.get("/api/v1/mqtt/retained?" + urllib.parse.urlencode({"limit": 1000, "after": after}))
            found |= {it["name"]: it["value"] for it in page["messages"] if not it["name"].startswith("$")}
            after = page.get("next") or None
        return found

    def assert_retained(self, node, expected):
        eventually(lambda: self.retained(node) == expected, lambda: self.retained(node), pause_s=0.05)

    def line(self, port=None, **options):
        line = Line(port or self.cloud.ports["http"], **options)
        self.addCleanup(line.close)
        return line

    def link(self, *options, edge=None, port=None, name="cloud"):
        to = f"http://{HOST}:{port or self.cloud.ports['http']}"
        return (edge or self.edge).braid("link", "create", name, "--to", to, *options)

    def state(self, condition, edge=None, name="cloud"):
        """Waits until the link's description meets the condition, and returns it."""

        def describe():
            return (edge or self.edge).get(f"/api/v1/links/{name}")

        return eventually(lambda: (link := describe()) and condition(link) and link, describe, pause_s=0.05)

    def connected(self, edge=None, name="cloud"):
        return self.state(lambda link: link["state"] == "connected", edge, name)

    def sites(self, condition, cloud=None):
        def listed():
            return ((cloud or self.cloud).get("/api/v1/sites") or {}).get("sites", [])

        return eventually(lambda: (sites := listed()) and condition(sites) and sites, listed, pause_s=0.05)

    def metric(self, node, name):
        found = re.search(f"^braid_extension_links_{re.escape(name)} (.*)", node.metrics(), re.MULTILINE)
        return found and int(found[1])

    def health(self, node):
        done = node.tries("health")
        return done.stdout + done.stderr

    def paho(self, node, *words, **options):
        client = PahoPython(node.ports["mqtt"], *words, **options)
        self.addCleanup(client.close)
        return client

    def subscriber(self, node, names, *words, **options):
        client = self.paho(node, *words, **options)
        self.assertEqual(client.subscribe(names), 1)
        return client

    def kafka(self, node, **more):
        settings = {"bootstrap.servers": f"{node.host}:{node.ports['kafka']}", "log_level": 0, **more}
        if self.login:
            settings |= {
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN",
                "sasl.username": self.login["BRAID_USER"],
                "sasl.password": self.login["BRAID_PASSWORD"],
            }
        return settings

    def produce(self, node, topic, values, settings=None, **fields):
        """A value may be a dictionary of a record's fields."""
        failures = []
        producer = confluent_kafka.Producer(self.kafka(node, **{"enable.idempotence": True, **(settings or {})}))
        for value in values:
            producer.produce(
                topic,
                on_delivery=lambda error, _: error and failures.append(error),
                **(value if isinstance(value, dict) else {"value": value}),
                **fields,
            )
        self.assertEqual((producer.flush(PATIENCE_S), failures), (0, []))

    def read(self, node, topic):
        """All committed records, by partition and offset."""
        consumer = confluent_kafka.Consumer(
            self.kafka(
                node,
                **{
                    "group.id": "none",
                    "enable.auto.commit": False,
                    "enable.partition.eof": True,
                    "fetch.wait.max.ms": 10,
                },
            )
        )
        try:
            known = consumer.list_topics(timeout=PATIENCE_S).topics.get(topic)
            left = set(known.partitions) if known else set()
            consumer.assign(
                [confluent_kafka.TopicPartition(topic, it, confluent_kafka.OFFSET_BEGINNING) for it in left]
            )
            records = []
            while left:
                record = consumer.poll(PATIENCE_S)
                self.assertIsNotNone(record)
                if not record.error():
                    records.append(record)
                elif record.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    left.discard(record.partition())
            return sorted(records, key=lambda it: (it.partition(), it.offset()))
        finally:
            consumer.close()

    def awaited(self, node, topic, count):
        """The records, once there are at least so many."""
        return eventually(
            lambda: len(records := self.read(node, topic)) >= count and records,
            lambda: f"{len(self.read(node, topic))} of {count} records\n{node.text()[-2000:]}",
            timeout_s=90,
            pause_s=0.1,
        )

    def assert_values(self, node, topic, expected):
        self.assertEqual([it.value().decode() for it in self.awaited(node, topic, len(expected))], expected)
