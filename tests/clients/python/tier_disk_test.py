# Braid, Apache-2.0.
#
# A store that stays away until the disk, a small volume of its own, is really full.
import re

import confluent_kafka

from broker import eventually
from namespaces import enter_namespaces as setUpModule, shell  # noqa: F401
from tier_case import HASTY, TierCase, bytes_below, values
from tls_case import PATIENCE_S


class FullDisk(TierCase):
    def test_it_is_foretold_holds_writers_up_and_empties_when_the_store_is_back(self):
        node = self.node(1, self.stores, *HASTY, "limits.disk_free_bytes=32MiB", "tier.cache_bytes=0")
        node.data.mkdir()
        shell(f"mount -t tmpfs -o size=96m,mode=700 data {node.data}")
        self.nodes = self.start(node)
        self.create("t")
        records, failures = values(0, 8000, 10000), []
        self.produce("t", records[:10])
        self.wait_until_cold("t")
        self.set_mood("failing")
        producer, sent = self.kafka(confluent_kafka.Producer, enable_idempotence=True), [10]

        def send(end):
            for value in records[sent[0]:end]:
                producer.produce("t", value, on_delivery=lambda error, _: error and failures.append(error))
            sent[0] = end

        while not re.search(r"the disk is full in \d+ minutes", self.problems(node)):
            self.assertLess(sent[0], 2000, self.problems(node))
            send(sent[0] + 10)
            self.assertEqual(producer.flush(PATIENCE_S), 0)
            producer.poll(0.1)
        send(len(records))
        node.says("publishers are blocked")
        self.assertGreater(producer.flush(1), 0)
        self.set_mood("well")
        self.assertEqual((producer.flush(3 * PATIENCE_S), failures), (0, []))
        self.wait_until_cold("t")
        eventually(lambda: bytes_below(node.data / "journal") < 16 << 20)
        self.assertReads("t", records)
