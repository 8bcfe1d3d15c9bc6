# Braid, Apache-2.0.
#
# The dashboards and the alerts of deploy/, asked of a real Prometheus that scrapes a real broker as deploy/ says.
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time
import unittest
import urllib.parse
import urllib.request

import kafka
import yaml

from broker import BOOTSTRAP, HOST, HTTP, eventually

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"
HOME = pathlib.Path(os.environ["BRAID_DIRECTORY"])
RULES = yaml.safe_load((DEPLOY / "prometheus/alerts.yml").read_text())["groups"][0]["rules"]

# For each alert: series of an hour in which all is well, and of one in which it has to fire. "A+BxN" grows by B each minute.
HOURS = {
    "BraidDown": {'up{job="braid"}': ("1x60", "0x60")},
    "BraidDiskFails": {"braid_journal_failures_total": ("3x60", "0+1x60")},
    "BraidDiskNearlyFull": {"braid_disk_free_bytes": ("20x60", "5x60"), "braid_journal_bytes": ("80x60", "95x60")},
    "BraidObjectStoreFails": {"braid_tier_failing_seconds": ("0x60", "0+60x60")},
    "BraidDiskFillsUp": {"braid_disk_free_bytes": ("1000-1x60", "1000-10x60")},
    "BraidDiskSlow": {'braid_disk_operation_seconds_bucket{operation="sync",le="0.1"}': ("0+9x60", "0x60"),
                      'braid_disk_operation_seconds_bucket{operation="sync",le="1"}': ("0+9x60", "0+9x60"),
                      'braid_disk_operation_seconds_bucket{operation="sync",le="+Inf"}': ("0+9x60", "0+9x60")},
    "BraidMemoryNearlyTaken": {"braid_memory_used_bytes": ("50x60", "95x60"), "braid_memory_budget_bytes": ("100x60",) * 2},
    "BraidLoopSaturated": {"braid_loop_busy_seconds_total": ("0+30x60", "0+59x60")},
    "BraidUnderReplicated": {"braid_shards_under_replicated": ("0x60", "256x60")},
    "BraidNoLeader": {"braid_shards_led": ("256x60", "0x60"), "braid_shards_followed": ("256x60",) * 2},
    "BraidDropsMessages": {'braid_messages_dropped_total{reason="queue_full"}': ("7x60", "0+1x60")},
    "BraidGroupBehind": {"braid_group_lag_seconds": ("60x60", "0+60x60")},
    "BraidLoginsRefused": {'braid_logins_total{outcome="refused"}': ("0+5x60", "0+100x60")},
    "BraidConnectorFailing": {'braid_extension_connect_failing{connector="a"}': ("0x60", "1x60")},
    "BraidConnectorDeadLetters": {'braid_extension_connect_dead_letters_total{connector="a"}': ("7x60", "0+1x60")},
    "BraidConnectorNearRetention": {'braid_extension_connect_expiring{connector="a"}': ("0x60", "9x60")},
    "BraidConnectorMissedMessages": {'braid_extension_connect_gaps_total{connector="a"}': ("1x60", "_x55 1x5")},
    "BraidMirrorFailing": {'braid_extension_mirrors_failing{mirror="a"}': ("0x60", "1x60")},
    "BraidLinkLagging": {'braid_extension_links_lag_seconds{link="a"}': ("60x60", "0+60x60")},
    "BraidLinkLostRecords": {'braid_extension_links_lost_records_total{link="a"}': ("7x60", "0+1x60")},
    "BraidSiteLostRecords": {'braid_extension_links_site_lost_records_total{site="a"}': ("7x60", "0+1x60")},
    "BraidRuleFailing": {"braid_extension_rules_failing": ("0x60", "1x60")},
    "BraidCertificateRunsOut": {"braid_tls_expiry_timestamp_seconds": ("0x60", "86400x60")},
}


class Monitoring(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rule = '{name: all, sql: SELECT * FROM "orders"}'
        for path, text in (("connect", "{name: archive, type: file, from: {topics: [orders]}}"), ("rules", rule)):
            urllib.request.urlopen(urllib.request.Request(
                f"http://{HOST}:{HTTP}/ext/{path}/v1/apply", json.dumps({"text": text}).encode(), {"Content-Type": "application/json"})).close()
        link = {"name": "loop", "to": f"http://{HOST}:{HTTP}", "push": ["readings"], "prefix": "loop."}
        urllib.request.urlopen(urllib.request.Request(
            f"http://{HOST}:{HTTP}/api/v1/links", json.dumps(link).encode(), {"Content-Type": "application/json"})).close()
        mirror = {"name": "nothing", "from": f"kafka://{BOOTSTRAP}", "topics": "none"}
        for method, path, body in (("POST", "v1/mirrors", mirror),
                                   ("POST", "v1/topics", {"name": "old", "config": {"remote.storage.enable": "true"}}),
                                   ("PUT", "queues/%2F/jobs", {"durable": True})):
            urllib.request.urlopen(urllib.request.Request(
                f"http://{HOST}:{HTTP}/api/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"}, method=method)).close()
        producer = kafka.KafkaProducer(bootstrap_servers=BOOTSTRAP)
        producer.send("old", b"1").get(30)
        producer.send("orders", b"1").get(30)
        producer.close()
        consumer = kafka.KafkaConsumer(bootstrap_servers=BOOTSTRAP, group_id="billing")
        consumer.commit({kafka.TopicPartition("orders", 0): kafka.OffsetAndMetadata(0, "")})
        consumer.close()

        shutil.copy(DEPLOY / "prometheus/alerts.yml", HOME)
        settings = (DEPLOY / "prometheus/prometheus.yml").read_text()
        (HOME / "prometheus.yml").write_text(settings.replace("127.0.0.1:8080", f"{HOST}:{HTTP}").replace("15s", "500ms"))
        with socket.create_server((HOST, 0)) as free:
            cls.address = f"{HOST}:{free.getsockname()[1]}"
        prometheus = subprocess.Popen(["prometheus", f"--config.file={HOME}/prometheus.yml", "--log.level=error",
                                       f"--storage.tsdb.path={HOME}/series", f"--web.listen-address={cls.address}"])
        cls.addClassCleanup(lambda: (prometheus.kill(), prometheus.wait()))

        def has_scraped_twice():
            # All is asked as of one moment that is over: a later scrape may take too long, and then no series has a value.
            cls.moment = time.time() - 1
            try:
                return len(cls.query("sum_over_time(up[1m]) >= 2 and up == 1")) == 4 and cls.query("rate(braid_tier_puts_total[1m])") and cls.query("braid_tier_stored_bytes") and cls.query("braid_extension_links_site_lost_records_total") and cls.query("braid_extension_mirrors_failing")
            except OSError:
                return False

        eventually(has_scraped_twice)

    @classmethod
    def query(cls, text):
        with urllib.request.urlopen(f"http://{cls.address}/api/v1/query?time={cls.moment:.3f}&query={urllib.parse.quote(text)}") as answer:
            return json.load(answer)["data"]["result"]

    def test_each_query_of_each_dashboard_has_an_answer_with_the_labels_of_its_legend(self):
        for path in (DEPLOY / "grafana").iterdir():
            dashboard = json.loads(path.read_text())
            chosen = {"__rate_interval": "1m"}
            for variable in dashboard["templating"]["list"][1:]:
                series, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]).groups()
                chosen[variable["name"]] = self.query(f'{series}{{{label}!=""}}')[0]["metric"][label]
            for panel in dashboard["panels"]:
                for target in panel.get("targets", []):
                    with self.subTest(dashboard=path.name, panel=panel["title"]):
                        found = self.query(re.sub(r"\$(\w+)", lambda name: chosen[name[1]], target["expr"]))
                        self.assertTrue(found, target["expr"])
                        self.assertLessEqual(set(re.findall(r"{{(\w+)}}", target["legendFormat"])), set(found[0]["metric"]))

    def test_alerts_watch_series_that_there_are(self):
        for rule in RULES:
            for series in re.findall(r"\b(?:braid_\w+|up)(?:{.*?})?", rule["expr"]):
                self.assertTrue(self.query(series), series)

    def test_no_alert_is_about_a_broker_that_is_well(self):
        # Others may fill this machine's disk, or keep it busy.
        for rule in RULES:
            if not rule["alert"].startswith(("BraidDisk", "BraidLoop")):
                self.assertEqual(self.query(rule["expr"]), [], rule["alert"])

    def test_each_alert_fires_in_a_bad_hour_and_not_in_a_good_one(self):
        tests = [{"interval": "1m",
                  "input_series": [{"series": series, "values": values[is_bad]} for series, values in HOURS[name].items()],
                  "promql_expr_test": [{"expr": f'count(ALERTS{{alertname="{name}",alertstate="firing"}})', "eval_time": "1h",
                                        "exp_samples": [{"labels": "{}", "value": 1}] * is_bad}]}
                 for name in (rule["alert"] for rule in RULES) for is_bad in (0, 1)]
        (HOME / "hours.yml").write_text(json.dumps({"rule_files": ["alerts.yml"], "tests": tests}))
        done = subprocess.run(["promtool", "test", "rules", HOME / "hours.yml"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
