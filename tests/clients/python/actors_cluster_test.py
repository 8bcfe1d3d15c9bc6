# Braid, Apache-2.0.
#
# 100,000 actors on three nodes, through kills and moves of leaders (tests/extensions/counters.cpp).
import contextlib
import http.client
import os
import re
import time

import confluent_kafka

from broker import eventually
from cluster_case import ClusterCase
from extension_case import loading

KEYS = 100_000 if os.environ.get("BRAID_OPTIMIZED", "1") == "1" else 10_000
ROUNDS, PATIENCE_S = 6, 180


class ExactCounts(ClusterCase):
    def click(self, value_of):
        for key in range(KEYS):
            self.producer.produce("clicks", value_of(key), str(key))

    def flush(self):
        self.assertEqual((self.producer.flush(PATIENCE_S), self.errors), (0, []))

    def read(self, topic, count):
        """Returns the key and the value of so many committed records."""
        consumer = confluent_kafka.Consumer(self.client | {"group.id": "test", "enable.auto.commit": False})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        found = []

        def has_enough():
            found.extend((it.key(), it.value()) for it in consumer.consume(50_000, 0.2) if not it.error())
            return len(found) >= count

        eventually(has_enough, lambda: f"{len(found)} of {count} in {topic}", PATIENCE_S)
        has_enough()
        return found

    @staticmethod
    def mailboxes_of(node):
        """Returns the unsent bytes of each shard that runs on the node."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return [int(it) for it in re.findall(r"counters_actor_mailbox_bytes\{.*\} (\d+)", node.metrics())]
        return []

    def disturb(self, nodes, number):
        """In turn it kills the node with the most actors, and moves the leaders of all state shards."""
        busiest = max(nodes, key=lambda node: len(self.mailboxes_of(node)))
        if number % 2 == 0:
            busiest.kill()
            self.flush()
            self.whole(*(self.start(busiest) and nodes))
        else:
            busiest.braid("node", "drain", str(busiest.id))
            eventually(lambda: not self.mailboxes_of(busiest), "its shards have moved")
            self.flush()
            busiest.braid("node", "undrain", str(busiest.id))
            self.whole(*nodes)

    def test_every_count_is_exact_and_every_timer_fires_once(self):
        nodes = self.formed(loading("counters"), "extensions.counters.relays=true", "extensions.counters.alarm=3s")
        nodes[0].braid("topic", "create", "clicks", "--partitions", "6")
        self.errors = []
        self.client = {"bootstrap.servers": ",".join(f"{it.host}:{it.ports['kafka']}" for it in nodes), "log_level": 0}
        self.producer = confluent_kafka.Producer(
            self.client
            | {
                "enable.idempotence": True,
                "queue.buffering.max.messages": 10 * KEYS,
                "reconnect.backoff.max.ms": 500,
                "delivery.report.only.error": True,
                "on_delivery": lambda error, _: self.errors.append(error),
            }
        )
        for number in range(ROUNDS):
            self.click(lambda key, step=number + 1: str((key + step) % KEYS))
            time.sleep(0.2)
            self.disturb(nodes, number)

        def totals():
            self.click(lambda _: "report")
            self.flush()
            self.reports += 1
            return dict(self.read("reports", self.reports * KEYS))

        self.read("alarms", KEYS)
        self.reports = 0
        # The first reports follow all clicks. The messages that those have sent have arrived when no mailbox has any.
        totals()
        eventually(lambda: [it for node in nodes for it in self.mailboxes_of(node)] == [0] * 4, "empty mailboxes")
        wrong = {key: value for key, value in totals().items() if value != b"%d %d 1" % (ROUNDS, ROUNDS)}
        self.assertEqual(list(wrong.items())[:10], [])
        self.assertEqual(sorted(int(key) for key, _ in self.read("alarms", KEYS)), list(range(KEYS)))
        self.assertNotIn("counters-dead-letters", nodes[0].topics())
