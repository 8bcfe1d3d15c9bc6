# Braid, Apache-2.0.
#
# How every connector is managed: its settings and secrets, who may change it, Kafka Connect's interface, its documents.
import os
import pathlib
import re
import subprocess

import requests
from kafka_connect import KafkaConnect

from broker import HOST, eventually
from connect_case import ConnectCase, EXAMPLES, ConnectCase
from connect_runtime_case import RuntimeCase
from secured import PASSWORD, basic, rule


class Settings(RuntimeCase):
    def test_mistakes_are_shown_where_they_stand(self):
        self.start()
        file = self.folder / "wrong.yaml"
        file.write_text("connectors:\n  - name: a\n    type: webhook\n    batch:\n      count: 0\n    mehtod: PUT\n"
                        "  - {name: b, type: webhok}\n  - name: c\n    type: webhook\n    url: http://a\n    filter: 1 +\n")
        for done in (self.tries("connect", "apply", file), subprocess.run([self.broker.binary, "connect", "validate", file], text=True, capture_output=True)):
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"wrong.yaml:2:5: url: this option is required.*\n.*:5:7: batch.count: expected a whole number from 1 to.*\n"
                                          r".*:6:5: mehtod: .*did you mean 'method'\?\n.*:7:15: type: .*did you mean 'webhook'\?\n.*:11:5: filter: ")
        self.assertEqual(self.braid("connect", "list")["connectors"], [])

    def test_secrets_are_read_by_reference_and_never_shown(self):
        self.start(environment={"SECRET": "from-the-environment"})
        self.topic("in")
        self.produce("in", ["a"])
        self.target.token = "the-right-one"
        file = self.files / "secret"
        for reference, says in ((f"${{file:{self.files}/../x}}", "is not below"), ("${file:/etc/passwd}", "is not below"), ("${env:BRAID_HOST}", "reserved for the broker")):
            self.assertIn(says, self.probe(self.target.sink(**{"headers.Authorization": reference})))
        self.assertIn("cannot read", self.probe(self.target.sink(**{"headers.Authorization": f"${{file:{file}}}"})))
        file.write_text("")
        self.assertIn("is empty", self.probe({"name": "hook", "type": "webhook-source", "to.topic": "in", "signature.secret": f"${{file:{file}}}"}))
        for said, shown in (("${env:SECRET}", "${env:SECRET}"), ("written-out", "[hidden]")):
            self.apply(self.target.sink(**{"headers.Authorization": said}))
            status = self.wait_for("out", lambda it: "not with [hidden]" in it["error"])
            self.assertEqual(status["settings"]["headers.Authorization"], shown)
            seen = str([status, self.logs("out"), self.http("GET", "/ext/connect/connectors?expand=info"), self.broker.text()])
            self.assertNotRegex(seen, "from-the-environment|written-out")
        self.assertEqual(self.post_file("apply", status["settings"])[1]["connectors"][0]["result"], "unchanged")
        file.write_text("an-old-one\n")
        self.apply(self.target.sink(**{"headers.Authorization": f"${{file:{file}}}"}))
        self.wait_for("out", lambda it: it["state"] == "retrying")
        file.write_text("the-right-one\n")
        self.drained("out")
        self.assertEqual(self.braid("connect", "probe", "out")[0]["result"], "reached")
        self.apply(self.target.sink(**{"url": f"http://ada:one@{HOST}:1", "path": "/in?db=a&token=two", "headers.X-Auth-Key": "three"}))
        shown = self.status("out")["settings"]
        self.assertEqual([shown[each] for each in ("url", "path", "headers.X-Auth-Key")],
                         [f"http://ada:[hidden]@{HOST}:1", "/in?db=a&token=[hidden]", "[hidden]"])
        self.assertIn("a hidden value", self.post_file("apply", shown | {"path": "/in?db=b&token=[hidden]"})[1]["detail"])

    def test_a_connector_that_is_refused_for_a_hidden_secret_keeps_no_place(self):
        self.start("extensions.connect.shards=1")
        put = lambda name, token: self.http("PUT", f"/ext/connect/v1/connectors/{name}", self.target.sink(token=token) | {"name": name})[0]
        self.assertEqual({put(f"copy-{n}", "[hidden]") for n in range(250)}, {400})
        eventually(lambda: put("out", "said") == 201)

    def test_only_administrators_change_connectors_and_a_role_limits_them(self):
        self.as_admin = basic("admin")
        self.start("security.authentication=required", f"security.admin_password={PASSWORD}", "extensions.connect.role=connectors")
        admin = lambda method, path, body=None: self.http(method, path, body, self.as_admin)
        for user, more in (("watcher", {"roles": ["monitoring"]}), ("shop", {}), ("guest", {"tenant": "dev", "roles": ["administrator"]})):
            self.assertLess(admin("POST", "/api/v1/users", {"name": user, "password": PASSWORD, **more})[0], 300)
        for each in ("allow user:shop write topic:orders", "allow user:guest write topic:orders", "allow role:connectors write topic:orders",
                     "allow role:connectors describe topic:private"):
            self.assertLess(admin("POST", "/api/v1/rules", {"add": [rule(each)]})[0], 300)
        for topic in ("orders", "private"):
            admin("POST", "/api/v1/topics", {"name": topic})
        file = {"connectors": [{"name": "hook", "type": "webhook-source", "to.topic": "orders"}, self.target.sink(**{"from.topics": "private"})]}
        tries = lambda method, path, body: [self.http(method, path, body, basic(user) if user else {})[0]
                                            for user in (None, "watcher", "shop", "guest", "admin")]
        self.assertEqual(tries("POST", "/ext/connect/v1/apply", file), [401, 403, 403, 403, 200])
        self.assertEqual(tries("GET", "/ext/connect/v1/connectors", None), [401, 200, 403, 403, 200])
        eventually(lambda: "no ACL allows" in admin("GET", "/ext/connect/v1/connectors/out")[1]["error"])
        self.assertEqual(tries("POST", "/in/connect/hook", "order"), [401, 403, 200, 403, 200])
        # A commit is answered when it is durable; readers see it when its markers are written.
        eventually(lambda: len(admin("GET", "/api/v1/topics/orders/messages?from=start")[1]["messages"]) == 2)
        for path in ("/in/connect/out", "/in/connect/v1/apply", "/in/connect/v1/connectors/hook/pause?shard=1"):
            self.assertEqual(self.http("POST", path, file, basic("shop"))[0], 404)

    def test_a_webhook_heeds_the_deny_for_a_topic_that_a_route_leads_to_before_it_is_there(self):
        self.as_admin = basic("admin")
        self.start("security.authentication=required", f"security.admin_password={PASSWORD}",
                   "routes=[{filter: 'plant/vault/#', topic: vault}]")
        rules = [rule("allow user:shop write mqtt:#"), rule("deny user:shop write topic:vault")]
        hook = {"name": "hook", "type": "webhook-source", "to.name": "plant/${topic}"}
        for path, body in (("/api/v1/users", {"name": "shop", "password": PASSWORD}), ("/api/v1/rules", {"add": rules}),
                           ("/ext/connect/v1/apply", {"connectors": [hook]})):
            self.assertLess(self.http("POST", path, body, self.as_admin)[0], 300)
        call = lambda place: self.http("POST", "/in/connect/hook/" + place, "x", basic("shop"))[0]
        eventually(lambda: call("hall") == 200)
        self.assertEqual(call("vault"), 403)

    def test_the_commands_say_what_has_turned_it_off(self):
        self.await_connect = lambda: None
        ConnectCase.start(self, "extensions.connect.enabled=false", "extensions.rules.enabled=false")
        self.assertIn("extensions.connect.enabled", self.tries("connect", "list").stderr)
        self.assertIn("extensions.rules.enabled", self.tries("rule", "list").stderr)


class KafkaConnectsClient(RuntimeCase):
    def test_a_connector_from_its_creation_to_its_end(self):
        self.start()
        self.topic("in", 2)
        self.produce("in", ["a", "b"], partition=1)
        url = f"http://{HOST}:{self.broker.ports['http']}/ext/connect"
        client = KafkaConnect(url)
        config = {name: str(value) for name, value in self.target.sink().items() if name not in ("type", "from.topics")}
        config |= {"connector.class": "webhook", "tasks.max": "2", "topics": "in"}
        self.assertIn("version", client.get_cluster_info())
        self.assertIn(("webhook", "sink"), [(each["class"], each["type"]) for each in client.list_connector_plugins()])
        self.assertEqual(client.validate_connector_config("webhook", config)["error_count"], 0)
        checked = client.validate_connector_config("webhook", config | {"tasks.max": "0", "colour": "red"})
        self.assertCountEqual([each["value"]["name"] for each in checked["configs"] if each["value"]["errors"]], ["tasks.max", "colour"])

        made = client.create_connector({"name": "out", "config": config})
        self.assertEqual((made["config"], len(made["tasks"]), made["type"]), (config, 2, "sink"))
        for call, status in ((lambda: client.create_connector({"name": "out", "config": config}), 409), (lambda: client.get_connector("no"), 404),
                             (lambda: client.update_connector("out", config | {"colour": "red"}), 400), (lambda: client.get_connector_task_status("out", 2), 404)):
            with self.assertRaises(requests.HTTPError) as caught:
                call()
            self.assertEqual((caught.exception.response.status_code, caught.exception.response.json()["error_code"]), (status, status))
        states = lambda: [each["state"] for it in [client.get_connector_status("out")] for each in (it["connector"], *it["tasks"])]
        eventually(lambda: states() == ["RUNNING"] * 3)
        self.drained("out")
        self.assertEqual((client.list_connectors(), list(client.list_connectors("status", state="running"))), (["out"], ["out"]))
        self.assertEqual((client.get_connector_config("out"), len(client.list_connector_tasks("out"))), (config, 2))
        self.assertEqual(client.list_connector_topics("out"), {"out": {"topics": ["in"]}})

        self.target.status = 500
        self.produce("in", ["c"], partition=1)
        eventually(lambda: "FAILED" in states())
        self.assertIn("500", "".join(client.get_connector_task_status("out", each).get("trace", "") for each in (0, 1)))
        self.target.status = 200
        self.assertEqual(client.restart_connector("out", include_tasks=True, only_failed=True)["name"], "out")
        self.drained("out")
        client.restart_connector_task("out", 0)
        client.pause_connector("out")
        self.assertEqual(states(), ["PAUSED"] * 3)

        offsets, place = f"{url}/connectors/out/offsets", {"kafka_topic": "in", "kafka_partition": 1}
        self.assertEqual(requests.get(offsets).json(), {"offsets": [{"partition": place, "offset": {"kafka_offset": 3}}]})
        self.assertEqual(requests.delete(offsets).status_code, 400)
        client.stop_connector("out")
        self.assertEqual(states(), ["STOPPED"])
        self.assertTrue(requests.delete(offsets).ok)
        self.assertEqual(requests.get(offsets).json(), {"offsets": []})
        self.assertTrue(requests.patch(offsets, json={"offsets": [{"partition": place, "offset": {"kafka_offset": 1}}]}).ok)
        self.assertEqual(len(client.update_connector("out", config | {"transform": "${payload}!"})["tasks"]), 0)
        self.assertEqual(requests.patch(f"{url}/connectors/out/config", json={"tasks.max": None}).json()["config"].get("tasks.max"), None)
        client.resume_connector("out")
        self.drained("out")
        self.assertEqual(self.target.values(), ["a", "b", "c", "b!", "c!"])
        client.delete_connector("out")
        self.assertEqual(client.list_connectors(), [])


class Documents(ConnectCase):
    def run_braid(self, *words):
        return subprocess.run([os.environ["BRAID_BINARY"], "connect", *words], text=True, capture_output=True)

    def test_the_tables_are_current(self):
        self.assertTrue((EXAMPLES.parent / "connectors.md").read_text().endswith("\n## All connectors\n\n" + self.run_braid("reference").stdout),
                        "docs/reference/connectors.md: put `braid connect reference` after its heading 'All connectors'")

    def test_each_type_has_an_example_that_is_valid_and_that_a_test_names(self):
        types = self.run_braid("plugins", "-o", "name").stdout.split()
        self.assertCountEqual([each.stem for each in EXAMPLES.glob("*.yaml")], types)
        tests = "".join(each.read_text() for each in pathlib.Path(__file__).parent.glob("connect_*.py"))
        for each in types:
            with self.subTest(each):
                self.assertEqual(self.run_braid("validate", EXAMPLES / f"{each}.yaml").stderr, "")
                self.assertEqual(self.example_settings(each)["type"], each)
                self.assertTrue(re.search(rf'"{each}"|\b{each}=', tests))
