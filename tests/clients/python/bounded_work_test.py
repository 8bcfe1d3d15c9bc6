# Braid, Apache-2.0.
#
# One client's costly request holds up nobody else, and costs grow no faster than their input. Costs are CPU time,
# compared between two sizes.
import os
import random

from secured import rule
from tenant_case import TenantCase
from tls_case import OPTIMIZED

SCRIPT = """function before_store(m)
  if not m:is_under("sensors") then return end
  while m.size > 100 do end
end"""


class BoundedWork(TenantCase):
    def cpu_s(self):
        tasks = f"/proc/{self.broker.process.pid}/task"
        total = 0
        for task in os.listdir(tasks):
            with open(f"{tasks}/{task}/schedstat") as file:
                total += int(file.read().split()[0])
        return total / 1e9

    def cost_of(self, work):
        before = self.cpu_s()
        work()
        return self.cpu_s() - before

    def test_many_long_patterns_of_a_topic_exchange_are_cheap(self):
        self.start()
        channel, dice = self.channel("blue"), random.Random(1)
        channel.exchange_declare("x", "topic")
        for name in ("never", "always"):
            channel.queue_declare(name)
        for _ in range(1500):
            channel.queue_bind("never", "x", ".".join(dice.choice(["#.a", "#.*", "*.#"]) for _ in range(60)) + ".z")
        channel.queue_bind("always", "x", "#.*." * 60 + "b")
        cost = self.cost_of(lambda: [channel.basic_publish("x", "a." * 126 + "b", str(n)) for n in range(50)])
        self.assertTrue(cost < 5 or not OPTIMIZED, cost)
        self.assertEqual([channel.basic_get("always", True)[2] for _ in range(50)], [b"%d" % n for n in range(50)])
        self.assertIsNone(channel.basic_get("never")[0])

    def test_a_stream_consumer_costs_in_proportion_to_its_partitions(self):
        self.start()
        costs = []
        for partitions in (3000, 30000):
            self.create_topic("admin", f"t{partitions}", partitions=partitions)
            channel = self.channel("admin")
            channel.basic_qos(prefetch_count=10)
            costs.append(self.cost_of(lambda c=channel, n=partitions: c.basic_consume(f"t{n}", print)))
            channel.connection.close()
        self.assertLess(costs[1], 40 * max(costs[0], 0.02), costs)

    def test_one_more_acl_costs_the_same_among_ten_times_as_many(self):
        self.start()

        def add(numbers):
            self.admin("POST", "/api/v1/rules", {"add": [rule(f"allow role:apps write topic:t{n}") for n in numbers]})

        costs = []
        for first, end in ((0, 3000), (10000, 37000)):
            add(range(first, end))
            costs.append(self.cost_of(lambda end=end: [add([end + n]) for n in range(30)]))
        self.assertLess(costs[1], 3 * costs[0] + 0.1, costs)

    def test_a_slow_lua_call_fails_only_its_own_message(self):
        self.start(f"extensions.hot.lua={SCRIPT}", "extensions.hot.on_failure=refuse")
        device = self.device("admin")
        for _ in range(20):
            self.assertNotEqual(device.send("sensors/1", "x" * 101), 0)
            self.assertEqual([device.send("sensors/1"), device.send("orders/1", "x" * 101)], [0, 0])
        self.assertEqual(self.http("GET", "/healthz")[0], 200)
