# Braid, Apache-2.0.
#
# Topics that leave their store, and logs that still have references to one (docs/storage.md).
import re
import time

from broker import eventually
from tier_case import TierCase

GIVES_UP = {"remote.log.delete.on.disable": "true"}


class Leaving(TierCase):
    def test_what_is_written_after_a_topic_has_given_up_its_objects_stays(self):
        node = self.alone("tier.upload_interval=1h")
        for topic, restarts in ("running", False), ("restarted", True):
            self.create(topic, {"storage": "object"})
            self.produce(topic, [b"in the store"])
            self.set_mood("failing")
            self.configure(topic, GIVES_UP | {"storage": "disk"})
            self.produce(topic, [b"on the disks"])
            if restarts:
                node.restart(by_force=True)
            self.set_mood("well")
            eventually(lambda: self.offset(topic, -2) > 0)
            self.assertReads(topic, [b"on the disks"])

    def test_objects_that_were_given_up_are_deleted_though_the_topic_is_tiered_again_before(self):
        node = self.alone()
        self.create("t")
        self.produce("t", [b"given up"])
        self.wait_until_cold("t")
        self.set_mood("failing")
        self.configure("t", GIVES_UP | {"remote.storage.enable": "false"})
        eventually(lambda: self.offset("t", -2) == 1 and node.tells("storage", "status")["loose_objects"])
        time.sleep(0.5)  # five sweeps
        self.configure("t", {"remote.storage.enable": "true"})
        time.sleep(0.3)
        self.set_mood("well")
        eventually(lambda: not node.tells("storage", "status")["loose_objects"])
        self.assertEqual(self.objects(), [])


class References(TierCase):
    def test_they_are_not_taken_for_records_when_a_damaged_manifest_has_lost_word_of_them(self):
        node = self.alone("tier.upload_interval=1h", "storage.file_bytes=64MiB")
        self.create("t", {"storage": "object"})
        self.produce("t", [b"kept"])
        self.assertEqual(node.stop(), 0)
        word = re.compile(rb"(\x12r.{8}\x02)1", re.S)  # actors/tier/records.hpp
        for file in (node.data / "journal").rglob("*"):
            if file.is_file() and word.search(content := file.read_bytes()):
                file.write_bytes(word.sub(rb"\g<1>2", content))
        self.start(node)
        eventually(lambda: "a manifest is damaged" in self.problems(node), lambda: self.problems(node))
        node.braid("storage", "check", "--repair", "--yes")
        self.assertReads("t", [b"kept"])
