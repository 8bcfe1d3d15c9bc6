# Braid, Apache-2.0.
#
# A hundred thousand topics and as many queues: a page of any list is there at once, and no loop is held up, not even by
# the lists that have everything. Times are looked at in an optimized build.
import os
import time

import confluent_kafka.admin

from http_calls import HttpCase

OPTIMIZED = os.environ.get("BRAID_OPTIMIZED") == "1"
MANY = int(os.environ.get("BRAID_MANY", 100_000 if OPTIMIZED else 5000))


class CrowdTest(HttpCase):
    SETTINGS = ("limits.memory_budget_bytes=2GiB",)

    def get_within(self, limit_s, path):
        """The quickest time counts: the machine may be held up for seconds."""
        times = []
        while len(times) < 5 or OPTIMIZED and min(times) >= limit_s and len(times) < 50:
            began = time.monotonic()
            answer = self.get(path)
            times.append(time.monotonic() - began)
        print(f"{path}: {min(times) * 1000:.0f} ms")
        if OPTIMIZED:
            self.assertLess(min(times), limit_s)
        return answer

    def test_pages_are_quick_and_loops_turn(self):
        names = [f"n{i:06}" for i in range(MANY)]
        admin = confluent_kafka.admin.AdminClient(self.kafka_settings())
        for first in range(0, MANY, 5000):
            for made in admin.create_topics([confluent_kafka.admin.NewTopic(name, 1) for name in names[first:first + 5000]]).values():
                made.result()
        for first in range(0, MANY, 5000):
            self.admin("POST", "/api/definitions/%2F", {
                "queues": [{"name": name, "durable": False} for name in names[first:first + 5000]],
                "bindings": [{"source": "amq.direct", "destination": name, "destination_type": "queue", "routing_key": name}
                             for name in names[first:first + 5000]]})
        self.admin("POST", "/api/v1/mosquitto", {"passwords": "".join(f"{name}:$6${'A' * 16}${'A' * 86}==\n" for name in names),
                                                 "acl": "".join(f"user {name}\ntopic read {name}\n" for name in names)})
        self.admin("POST", "/api/exchanges/%2F/amq.direct/publish", {"routing_key": names[-7], "payload": ""})
        long_handlers = lambda: {name: count for name, count in self.metrics().items() if name.startswith('loop_long_handlers_total{clock="cpu"') and count}
        before = long_handlers()
        for things, query, field, first, total in [
                ("topics", "figures=true&prefix=n", "name", names[0], MANY), ("topics", f"search={names[-3]}", "name", names[-3], 1),
                ("queues", "", "name", names[0], MANY), ("queues", f"search={names[-3]}", "name", names[-3], 1),
                ("queues", "sort=messages", "name", names[-7], MANY), ("bindings", "", "destination", names[0], MANY),
                ("users", "prefix=n", "name", names[0], MANY), ("rules", "", "subject", "user:" + names[0], MANY)]:
            with self.subTest(things=things, query=query):
                page = self.get_within(0.1, f"/api/v1/{things}?limit=100&{query}")
                self.assertEqual((page[things][0][field], page["total"]), (first, total))
        self.assertLess(len(self.get_within(0.05, "/metrics")), 2_000_000)
        self.assertEqual([each["name"] for each in self.get("/api/queues?columns=name")], names)
        self.assertEqual(self.head["Transfer-Encoding"], "chunked" if MANY > 20_000 else None)
        self.assertEqual(self.get("/api/overview")["queue_totals"]["messages"], 1)
        for path, family in [("detail?queue=*", "braid_queue_consumers"), ("detail?topic=*", "braid_partition_bytes"),
                             ("compat?as=kafka_exporter", "kafka_topic_partitions"), ("compat?as=rabbitmq", "rabbitmq_queue_messages")]:
            self.assertEqual(sum(line.startswith(family + "{") and '="n' in line for line in self.get("/metrics/" + path).splitlines()), MANY)
        if OPTIMIZED:
            self.assertEqual(long_handlers(), before)
