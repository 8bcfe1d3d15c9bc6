# Braid, Apache-2.0.
#
# What all nodes share beside topics: settings, users and rules.
import concurrent.futures
import http.client
import json
import re
import signal
import socket

from broker import HOST, eventually
from cluster_case import ClusterCase
from kafka_requests import ask, found
from secured import PASSWORD, Mqtt
from tls_case import PATIENCE_S, run


def settings_of(node):
    return {each["setting"]: each["value"] for each in node.braid("settings", "list")["settings"]}


class SharedSettings(ClusterCase):
    def test_they_come_from_the_founder_and_change_while_all_run(self):
        one, two, three = nodes = self.seeds()
        one.settings += ["kafka.default_partitions=3", "routes=[{filter: '+/old', topic: sensors}]"]
        two.settings += ["kafka.default_partitions=5", "topic_defaults.max_message_bytes=1KiB"]
        self.start(*nodes)
        two.says("kafka.default_partitions is '3' in the cluster, not '5'")
        self.assertNotIn("in the cluster, not", one.text())
        self.assertEqual(two.braid("topic", "create", "sensors")["partitions"], 3)

        self.serving(*nodes)
        device = Mqtt(one.ports["mqtt"])
        device.publish("a/old", "x" * 2000)
        device.publish("a/new", "live")
        three.braid("settings", "set", "routes", "[{filter: +/new, topic: sensors}, {filter: b, topic: c}]")
        device.publish("a/new", "routed")
        device.publish("a/old", "live")
        self.assertEqual(sorted(self.records(one, "sensors")), ["routed", "x" * 2000])

        two.braid("settings", "set", "mqtt.max_subscriptions=1", "topic_defaults.max_message_bytes=1KiB", "kafka.group_min_session_timeout=1m")
        self.assertEqual([device.subscribe("a"), device.subscribe("b")], [1, 0x97])
        kafka = f"{HOST}:{one.ports['kafka']}"
        self.assertIn("too large", run("kcat", "-b", kafka, "-P", "-t", "sensors", input="x" * 2000).stderr)
        self.assertIn("Invalid session timeout", run("kcat", "-b", kafka, "-G", "g", "sensors").stderr)

        three.braid("settings", "reset", "kafka.default_partitions")
        self.assertEqual(one.stop(), 0)
        self.start(one)
        one.says("kafka.default_partitions is '1' in the cluster, not '3'")
        self.assertEqual([settings_of(node) for node in nodes], [settings_of(one)] * 3)

    def test_kafkas_tools_see_the_quorum_and_a_groups_settings_on_every_node(self):
        one, two, three = nodes = self.formed()
        connections = {node: self.enterContext(socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S)) for node in nodes}
        group = dict(resource_type=32, resource_name="g", name="share.delivery.count.limit", value="7")
        self.assertEqual(found(ask(connections[two], "IncrementalAlterConfigs", 1, **group), "error_code"), [0])
        quorum = lambda node: ask(connections[node], "DescribeQuorum", 2, topic_name="__cluster_metadata")
        ends = lambda node: dict(zip(found(answer := quorum(node), "replica_id"), found(answer, "log_end_offset")))
        for node in nodes:
            self.assertEqual(found(ask(connections[node], "DescribeConfigs", 4, **group, configuration_keys=[group["name"]]), "value"), ["7"])
            leader = [each["id"] for each in node.braid("cluster", "status")["nodes"] if each["role"] == "leader"]
            self.assertEqual(found(quorum(node), "leader_id"), leader)
            self.assertEqual({each.node_id: each.listeners[0].port for each in quorum(node).nodes}, {each.id: each.ports["cluster"] for each in nodes})
            eventually(lambda: ends(node) == dict.fromkeys((1, 2, 3), *found(quorum(node), "high_watermark")), lambda: quorum(node))
        three.kill()
        eventually(lambda: ends(one).get(three.id) == -1 < ends(one).get(two.id, -1), lambda: quorum(one))

    def test_each_node_takes_the_directory_that_a_reassignments_file_for_rollback_names(self):
        nodes = self.formed()
        nodes[0].braid("topic", "create", "orders")
        for node in nodes:
            with socket.create_connection((HOST, node.ports["kafka"]), PATIENCE_S) as connection:
                self.assertEqual(set(found(ask(connection, "Metadata", 9, name="orders"), "error_code")), {0})
                path, = found(ask(connection, "DescribeLogDirs", 4, topics=[]), "log_dir")
                self.assertEqual(found(ask(connection, "AlterReplicaLogDirs", 2, path=path, name="orders", partitions=[0]), "error_code"), [0])

    def test_a_node_alone_follows_its_file_but_for_what_was_set(self):
        one = self.node(1, "kafka.default_partitions=2")
        one.start()
        for words, sentence in [(["storage.path", "/"], "per-node setting"), (["kafka.default_partition", "2"], "did you mean"),
                                (["kafka.default_partitions=7", "mqtt.max_subscriptions=many"], "expected a number"),
                                (["routes", "[{filter: a/#/b, topic: t}]"], "not a valid MQTT topic filter"),
                                (["kafka.group_min_session_timeout", "1d"], "expected at most"),
                                (["security.authentication", "required"], "nobody could log in")]:
            self.assertIn(sentence, one.tries("settings", "set", *words).stderr)
        self.assertEqual(settings_of(one)["kafka.default_partitions"], "2")
        one.braid("settings", "set", "kafka.default_partitions=4", "security.http.url=http://a:hidden@127.0.0.1:1")
        one.kill()
        one.settings.append("mqtt.max_subscriptions=9")
        one.start()
        self.assertEqual([settings_of(one)[name] for name in ("kafka.default_partitions", "mqtt.max_subscriptions")], ["4", "9"])
        self.assertNotIn("hidden", one.text() + str(settings_of(one)))
        one.braid("settings", "reset", "kafka.default_partitions")
        self.assertEqual(one.braid("topic", "create", "t")["partitions"], 2)
        one.braid("settings", "set", "security.authentication", "auto")  # which only a cluster refuses


class SharedUsers(ClusterCase):
    def log_in(self, password, user="admin"):
        self.login = {"BRAID_USER": user, "BRAID_PASSWORD": password}

    def test_one_first_password_for_all_nodes_and_another_from_any_stopped_one(self):
        one, two, three = nodes = self.seeds()
        one.settings.append("security.authentication=required")
        self.start(*nodes)
        self.assertEqual([node.probe("/api/v1/cluster") for node in nodes], [401] * 3)
        first, = re.findall(r"has the password (\w+)", "".join(node.text() for node in nodes))
        self.log_in(first)
        self.whole(*nodes)
        three.kill()
        self.log_in(three.on_data("user", "reset").stdout.split()[-1])
        self.start(three)
        self.whole(*nodes)
        two.braid("user", "set", "admin", "--password-file", "-", input=PASSWORD)
        self.log_in(PASSWORD)
        three.kill()
        self.whole(one, two, *self.start(three))

    def test_a_reset_that_the_disk_does_not_give_is_kept_and_not_asked_for_again(self):
        three = self.formed()[2]
        three.kill()
        (three.data / "administrator.reset").mkdir()
        self.assertIn("Is a directory", three.on_data("cluster", "recover", "--force").stderr)
        self.start(three)
        three.says("the administrator is reset by the first start that can read it")
        self.assertNotIn("`braid user reset` again", three.text())

    def test_what_one_node_is_told_holds_on_the_connections_of_another(self):
        one, two, three = self.formed()
        unnamed = Mqtt(one.ports["mqtt"])
        two.braid("user", "create", "admin", "--role", "administrator", "--password-file", "-", input=PASSWORD)
        three.braid("settings", "set", "security.authentication", "required")
        unnamed.ends.get(timeout=PATIENCE_S)
        self.assertNotEqual(Mqtt(one.ports["mqtt"]).code, 0)
        self.log_in(PASSWORD)
        two.braid("user", "create", "ada", "--password-file", "-", input=PASSWORD)
        ada = Mqtt(one.ports["mqtt"], "ada")
        three.braid("acl", "allow", "ada", "read", "mqtt:news")
        self.assertEqual(ada.subscribe("news"), 1)
        two.braid("acl", "remove", "allow", "ada", "read", "mqtt:news")
        self.assertEqual(ada.subscribe("news"), 0x87)
        three.braid("user", "delete", "ada")
        ada.ends.get(timeout=PATIENCE_S)
        eventually(lambda: "deleted user:ada" in json.dumps(one.get("/api/v1/topics/__audit/messages?limit=1000")))

    def test_a_node_that_was_away_does_not_act_on_terms_that_have_changed(self):
        one, two, _ = self.formed()
        two.freeze()
        eventually(lambda: one.probe("/healthz") == 503)
        one.braid("user", "create", "admin", "--role", "administrator", "--no-password")
        one.braid("settings", "set", "security.authentication", "required")
        late = http.client.HTTPConnection(HOST, two.ports["http"], PATIENCE_S)
        late.request("DELETE", f"/api/v1/nodes/{one.id}?force=true")
        two.process.send_signal(signal.SIGCONT)
        self.assertEqual(late.getresponse().status, 401)

    def test_one_node_that_others_reach_makes_all_ask_for_a_log_in(self):
        nodes = self.seeds()
        nodes[2].settings += ["listeners.mqtt.bind=192.0.2.1", "node.roles=journal,meta"]  # so it is not opened
        self.start(*nodes)
        eventually(lambda: [node.probe("/api/v1/topics") for node in nodes] == [401] * 3)
        nodes[2].says("has the password")

    def test_no_node_on_loopback_takes_back_the_log_in_that_another_needs(self):
        """The data node judges MQTT's clients, whichever way they come, and by `auto` it would ask none."""
        self.log_in(PASSWORD)
        one, two, three = nodes = self.seeds(f"security.admin_password={PASSWORD}")
        # Others reach it through that.
        three.settings += ["listeners.proxies=127.0.0.1", "listeners.more=" + json.dumps(
            [{"name": "balancer", "protocol": "http", "bind": HOST, "port": three.held_for_nodes.numbers[1], "proxy_protocol": True}])]
        self.assertIs(self.serving(*self.whole(*self.start(*nodes))), one)
        eventually(lambda: all(node.probe("/readyz") == 200 for node in nodes))
        admin = Mqtt(three.ports["mqtt"], "admin")
        for node in nodes:
            for words in (["reset", "security.authentication"], ["set", "mqtt.max_subscriptions=1", "security.authentication=auto"]):
                self.assertIn("use `required` or `off`", node.tries("settings", *words).stderr)
                self.assertNotEqual(Mqtt(three.ports["mqtt"]).code, 0)
        # Other terms, however briefly, would have ended its connection.
        self.assertEqual([admin.subscribe("a"), admin.subscribe("b")], [1, 1])
        two.tries("settings", "set", "security.authentication", "off")  # which ends its own connection
        eventually(lambda: one.probe("/api/v1/topics") == 200)

    def test_of_changes_through_all_nodes_at_once_none_overwrites_another(self):
        nodes = self.formed()
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for name in (f"u{number}" for number in range(15)):
                codes = list(pool.map(lambda node: node.tries("user", "create", name, "--no-password", "--role", node.id).returncode, nodes))
                self.assertEqual(sorted(codes), [0, 1, 1])
                list(pool.map(lambda node: node.braid("acl", "allow", name, "read", f"topic:t{node.id}"), nodes))
        for what in ("user", "acl"):
            self.assertEqual([node.braid(what, "list") for node in nodes], [nodes[0].braid(what, "list")] * 3)
        self.assertEqual(len(nodes[0].braid("acl", "list")["rules"]), 45)
