# Braid, Apache-2.0.
#
# Topics that leave their store, and logs that still have references to one (docs/storage.md).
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
