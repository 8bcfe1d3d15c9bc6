# Braid, Apache-2.0.
#
# GET /api/v1/history, the overview's true statements, and the process metrics.
import json
import os
import re
import time
import urllib.error
import urllib.request

import confluent_kafka

from broker import HOST, eventually
from cluster_case import ClusterCase
from command_case import CommandCase
from secured import PASSWORD, basic


def known(values):
    return [each for each in values if each is not None]


class OneNode(CommandCase):
    def get(self, path, user=None):
        request = urllib.request.Request(
            f"http://{HOST}:{self.broker.ports['http']}{path}", headers=basic(user) if user else {}
        )
        with urllib.request.urlopen(request) as answer:
            return answer.read().decode()

    def items(self, query, user=None):
        return {
            it["name"]: it["series"]
            for it in json.loads(self.get(f"/api/v1/history?seconds=120&{query}", user))["items"]
        }

    def await_value(self, query, name, metric, is_wanted):
        eventually(
            lambda: is_wanted(known(self.items(query).get(name, {}).get(metric, []))),
            lambda: self.items(query),
            pause_s=0.2,
        )

    def test_the_rates_add_up_to_what_clients_have_sent(self):
        self.start("history.interval=1s", f"extensions.connect.files={self.here}")
        self.sh("braid topic create busy -p 3; braid topic create idle; braid queue create jobs")
        self.sh("echo '{name: archive, type: file, from: {topics: [busy]}}' | braid connect apply -f -")
        self.commit("billing", "busy", 0)
        for query, name, metric in (
            ("scope=topics", "busy", "in"),
            ("scope=queues", "jobs", "in"),
            ("scope=groups", "billing", "in"),
            ("scope=connectors", "archive", "messages"),
            ("scope=cluster", "cluster", "kafka_in"),
        ):
            self.await_value(query, name, metric, bool)
        self.kcat("-P -t busy -p 0", input="record\n" * 3000)
        channel = self.channel()
        for _ in range(200):
            channel.basic_publish("", "jobs", b"job")
        for _ in range(50):
            channel.basic_get("jobs", auto_ack=True)
        self.commit("billing", "busy", 1000)

        # A sample that shares its second with another is averaged with it, so a sum may be half or twice the count.
        for query, name, metric, count in (
            ("scope=topics", "busy", "in", 3000),
            ("scope=queues", "jobs", "in", 200),
            ("scope=queues", "jobs", "out", 50),
            ("scope=groups", "billing", "in", 3000),
            ("scope=groups", "billing", "out", 1000),
            ("scope=connectors", "archive", "messages", 3000),
            ("scope=nodes", "1", "kafka_in", 3000),
            ("scope=cluster", "cluster", "amqp_in", 200),
        ):
            with self.subTest(query, metric=metric):
                self.await_value(query, name, metric, lambda values, count=count: count / 3 < sum(values) < count * 3)
        for query, name, metric, value in (
            ("scope=topics", "busy", "records", 3000),
            ("scope=queues", "jobs", "ready", 150),
            ("scope=groups", "billing", "lag", 2000),
            ("scope=cluster", "cluster", "lag", 2000),
            ("scope=cluster", "cluster", "depth", 150),
            ("scope=nodes", "1", "connections", 1),
        ):
            with self.subTest(query, metric=metric):
                self.await_value(query, name, metric, lambda values, value=value: values[-1:] == [value])
        node = self.items("scope=nodes")["1"]
        self.assertTrue(0 < max(known(node["latency_p50"])) <= max(known(node["latency_p99"])) < 30_000)
        self.assertTrue(0 < max(known(node["cpu"])) <= os.cpu_count() + 1)
        self.assertEqual(list(self.items("scope=topics")), ["busy", "idle"])
        self.assertEqual(list(self.items("scope=topics&limit=1")), ["busy"])
        day = json.loads(self.get("/api/v1/history?scope=topics&name=busy&seconds=86400"))
        self.assertEqual(
            (day["step_seconds"], len(day["items"][0]["series"]["in"]), day["units"]["in"]), (240, 360, "records/s")
        )
        self.assertAlmostEqual(
            self.json("braid group describe billing")["group"]["last_commit"] / 1000, time.time(), delta=120
        )

    def test_it_leaves_out_what_the_user_may_not_see(self):
        self.start("history.interval=1s", "security.authentication=required", f"security.admin_password={PASSWORD}")
        self.env |= {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        self.sh(f"""set -e; braid topic create open; braid topic create secret; echo {PASSWORD} > password
                    braid user create ada --password-file password --role monitoring
                    braid user create bob --password-file password
                    braid acl deny user:ada describe topic:secret""")
        eventually(lambda: list(self.items("scope=topics", "admin")) == ["open", "secret"], pause_s=0.2)
        self.assertEqual(list(self.items("scope=topics", "ada")), ["open"])
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            self.items("scope=cluster", "bob")

    def test_bad_queries_and_a_history_that_is_off_get_clear_errors(self):
        self.start()
        for query in ("scope=shards", "seconds=0", "seconds=86401", "limit=201", "vhost=a"):
            with self.subTest(query), self.assertRaisesRegex(urllib.error.HTTPError, "400"):
                self.get(f"/api/v1/history?{query}")
        self.start("history.interval=off")
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.get("/api/v1/history")
        self.assertEqual(json.load(refusal.exception)["code"], "history_off")

    def test_the_process_metrics_agree_with_the_kernel(self):
        self.start()
        figures = {name: float(value) for name, value in re.findall(r"^(\w+) (\S+)$", self.get("/metrics"), re.M)}
        pid = self.broker.process.pid
        self.assertAlmostEqual(figures["process_open_fds"], len(os.listdir(f"/proc/{pid}/fd")), delta=5)
        with open(f"/proc/{pid}/statm") as file:
            self.assertAlmostEqual(
                figures["process_resident_memory_bytes"] / (int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")),
                1,
                delta=0.3,
            )
        self.assertTrue(0 < figures["process_cpu_seconds_total"] < 60)
        self.assertAlmostEqual(figures["process_start_time_seconds"], time.time(), delta=120)
        volume = os.statvfs(self.broker.directory)
        eventually(lambda: f"braid_disk_size_bytes {volume.f_blocks * volume.f_frsize}\n" in self.get("/metrics"))

    def test_the_overview_names_tls_ports(self):
        self.start("listeners.kafka.port=off", tls=True)
        kafka = json.loads(self.get("/api/v1/overview"))["protocols"]["kafka"]
        self.assertEqual((kafka["port"], [it["tls"] for it in kafka["listeners"]]), (None, [True]))
        self.assertRegex(self.sh("braid status"), rf"\nkafka +{kafka['listeners'][0]['port']} \(TLS\) ")


class ThreeNodes(ClusterCase):
    @staticmethod
    def items(node, query):
        return {
            it["name"]: it["series"] for it in (node.get(f"/api/v1/history?seconds=300&{query}") or {}).get("items", [])
        }

    def test_each_node_shows_all_and_the_history_outlives_a_restart(self):
        one, two, three = sorted(self.formed("history.interval=1s"), key=lambda node: node.id)
        one.braid("topic", "create", "orders", "--partitions", "6")
        eventually(lambda: known(self.items(three, "scope=topics").get("orders", {}).get("in", [])), pause_s=0.2)
        producer = confluent_kafka.Producer({"bootstrap.servers": f"{HOST}:{one.ports['kafka']}", "log_level": 0})
        for number in range(3000):
            producer.produce("orders", b"record", partition=number % 6)
        self.assertEqual(producer.flush(60), 0)

        def has_the_burst(node):
            return (
                sum(known(self.items(node, "scope=topics").get("orders", {}).get("in", []))) > 1000
                and sum(known(self.items(node, "scope=cluster").get("cluster", {}).get("kafka_in", []))) > 1000
            )

        for node in (one, two, three):
            eventually(lambda node=node: has_the_burst(node), pause_s=0.2)
            self.assertCountEqual(self.items(node, "scope=nodes"), ["1", "2", "3"])

        three.kill()
        eventually(
            lambda: re.search("2 of 3 up; node 3 is down", one.tries("status").stdout),
            lambda: one.tries("status").stdout,
        )
        eventually(lambda: "node 3 is down" in str(one.status()["problems"]), one.status)
        eventually(lambda: self.items(one, "scope=nodes")["3"]["memory"][-4:] == [None] * 4, pause_s=0.2)
        self.assertTrue(known(self.items(one, "scope=nodes")["2"]["memory"][-8:]))
        self.start(three)
        eventually(lambda: has_the_burst(three), pause_s=0.2)
        busiest = max(one.status()["nodes"], key=lambda node: node["leads"])["id"]
        said = one.tries("node", "drain", str(busiest), "--yes", "--progress", "--timeout", "3s").stderr
        self.assertRegex(said, r"waiting for \d+ s")
