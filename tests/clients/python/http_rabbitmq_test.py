# Braid, Apache-2.0.
#
# RabbitMQ's management API through RabbitMQ's own rabbitmqadmin, and the requests that other tools make.
import json
import os
import pathlib
import resource
import shutil
import subprocess
import tempfile

import pika

from broker import HOST, eventually
from http_calls import HttpCase
from secured import PASSWORD, PATIENCE_S, basic


def rabbitmqadmin():
    """Debian has it in the package of the server, which nobody should have to install, and so start, for one script."""
    kept = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]) / "rabbitmqadmin"
    if not kept.exists():
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run("apt-get download -q rabbitmq-server && dpkg-deb -x *.deb .", shell=True, cwd=folder, check=True)
            shutil.copy(next(pathlib.Path(folder).glob("usr/lib/**/cli/rabbitmqadmin")), kept)
    return kept


class RabbitmqTest(HttpCase):
    def tool(self, *words, fails=False):
        done = subprocess.run(["/usr/bin/python3", "-W", "ignore", rabbitmqadmin(), "-H", HOST, "-P", str(self.broker.ports["http"]),
                               "-u", "admin", "-p", PASSWORD, *words], capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertEqual(done.returncode != 0, fails, done.stderr)
        return done.stderr if fails else done.stdout

    def listed(self, *words):
        return [line.split("\t") for line in self.tool("-q", "-f", "tsv", *words).splitlines()]

    def test_rabbitmqadmin_declares_publishes_gets_and_deletes(self):
        self.tool("declare", "exchange", "name=x", "type=topic")
        self.tool("declare", "queue", "name=a b", "queue_type=quorum")
        self.tool("declare", "queue", "name=c", "durable=false", 'arguments={"x-max-length": 2}')
        self.tool("declare", "binding", "source=x", "destination=a b", "routing_key=k.#")
        self.assertIn("inequivalent arg 'durable'", self.tool("declare", "queue", "name=c", fails=True))
        self.assertIn("NOT routed", self.tool("publish", "exchange=x", "routing_key=other", "payload=lost"))
        for payload in ("one", "two", "three"):
            self.tool("publish", "exchange=x", "routing_key=k.1", f"payload={payload}", 'properties={"headers": {"n": 1}, "delivery_mode": 2}')
        self.assertEqual(self.listed("list", "queues", "name", "type", "messages"), [["a b", "quorum", "3"], ["c", "classic", "0"]])
        self.assertEqual(self.listed("--sort=messages", "list", "queues"), [["c", "0"], ["a b", "3"]])
        self.assertEqual(self.listed("list", "bindings"), [["", "a b", "a b"], ["", "c", "c"], ["x", "a b", "k.#"]])
        self.assertIn(["x", "topic"], self.listed("list", "exchanges"))
        self.assertEqual(self.listed("show", "overview", "queue_totals.messages", "object_totals.queues"), [["3", "2"]])
        get = lambda *more: json.loads(self.tool("-f", "raw_json", "get", "queue=a b", *more))
        self.assertEqual([(each["payload"], each["message_count"]) for each in get("count=2")], [("one", 2), ("two", 1)])
        taken, = get("ackmode=ack_requeue_false")
        self.assertEqual((taken["payload"], taken["redelivered"], taken["properties"]["headers"]), ("one", True, {"n": 1}))
        method, properties, body = self.channel().basic_get("a b", True)
        self.assertEqual((body, method.exchange, properties.delivery_mode, properties.headers["n"]), (b"two", "x", 2, 1))
        self.tool("purge", "queue", "name=a b")
        self.assertEqual(get(), [])
        self.tool("delete", "binding", "source=x", "destination_type=queue", "destination=a b", "properties_key=k.%23")
        self.assertEqual(len(self.listed("list", "bindings")), 2)
        for kind, name in (("queue", "c"), ("exchange", "x")):
            self.tool("delete", kind, f"name={name}")
            self.assertIn("Not found", self.tool("delete", kind, f"name={name}", fails=True))

    def test_rabbitmqadmin_lists_everything_and_closes_a_connection(self):
        self.tool("declare", "vhost", "name=v")
        self.tool("declare", "user", "name=ada", f"password={PASSWORD}", "tags=")
        self.tool("declare", "permission", "vhost=v", "user=ada", "configure=.*", "write=.*", "read=.*")
        self.tool("-V", "v", "declare", "policy", "name=p", "pattern=q", 'definition={"max-length": 9}')
        channel = self.channel("ada", "v")
        channel.basic_qos(prefetch_count=7)
        channel.basic_consume(channel.queue_declare("q", durable=True).method.queue, print, consumer_tag="tag")
        for things in "connections channels consumers exchanges queues bindings users vhosts permissions nodes policies".split():
            self.assertNotIn("No items", self.tool("list", things), things)
        for things in ("parameters", "operator_policies", "vhost_limits"):
            self.assertIn("No items", self.tool("list", things))
        self.assertEqual(self.listed("-V", "v", "list", "consumers", "consumer_tag", "queue.name", "prefetch_count"), [["tag", "q", "7"]])
        queue = self.get("/api/queues/v/q")
        self.assertEqual((queue["effective_policy_definition"], queue["consumer_details"][0]["consumer_tag"]), ({"max-length": 9}, "tag"))
        (name, user, channels), = self.listed("list", "connections")
        self.assertEqual((user, channels), ("ada", "1"))
        self.tool("close", "connection", f"name={name}")
        with self.assertRaises(pika.exceptions.ConnectionClosedByBroker):
            channel.connection.sleep(PATIENCE_S)
        export = str(self.broker.directory / "export.json")
        self.tool("export", export)
        self.tool("delete", "vhost", "name=v")
        self.tool("import", export)
        self.assertEqual(self.listed("list", "queues", "vhost", "name"), [["v", "q"]])

    def test_lists_have_the_fields_that_the_library_of_the_new_rabbitmqadmin_needs(self):
        channel = self.channel()
        channel.basic_consume(channel.queue_declare("q").method.queue, print)
        for things, fields in {
                "nodes": "name uptime run_queue processors os_pid fd_total proc_total mem_limit mem_alarm disk_free_limit disk_free_alarm "
                         "rates_mode enabled_plugins being_drained",
                "connections": "name node protocol user connected_at client_properties",
                "channels": "number name connection_details vhost state consumer_count confirm prefetch_count messages_unacknowledged "
                            "messages_unconfirmed",
                "consumers": "consumer_tag active ack_required prefetch_count exclusive arguments consumer_timeout queue channel_details",
                "queues": "name vhost type durable auto_delete exclusive arguments", "exchanges": "name vhost type durable auto_delete arguments",
                "bindings": "vhost source destination destination_type routing_key arguments", "users": "name tags password_hash"}.items():
            self.assertEqual(set(fields.split()) - set(self.get(f"/api/{things}")[0]), set(), things)

    def test_lists_have_pages_and_patterns(self):
        for i in range(5):
            self.admin("PUT", f"/api/queues/%2F/q{i}")
        page = self.get("/api/queues/%2F/?page=2&page_size=2&name=^Q[1-4]&use_regex=true&columns=name&disable_stats=true")
        self.assertEqual(page, {"filtered_count": 4, "item_count": 2, "page": 2, "page_count": 2, "page_size": 2, "total_count": 5,
                                "items": [{"name": "q3"}, {"name": "q4"}]})
        self.assertEqual(self.refusal("GET", "/api/queues?page=9"), (400, "bad_request"))

    def test_nothing_is_called_missing_while_its_deletion_is_not_stored(self):
        """A limit on the size of files stands for the full disk."""
        limit = lambda most: resource.prlimit(self.broker.process.pid, resource.RLIMIT_FSIZE, (most, resource.RLIM_INFINITY))
        self.admin("PUT", "/api/queues/%2F/q", {"durable": True})
        self.admin("PUT", "/api/exchanges/%2F/x", {"type": "direct", "durable": True})
        self.admin("POST", "/api/bindings/%2F/e/x/q/q", {"routing_key": "k"})
        channel = self.channel()
        consumer = channel.basic_consume(channel.queue_declare("brief", durable=True, auto_delete=True).method.queue, print)
        binding = "/api/bindings/%2F/e/x/q/q/k"
        paths = ["/api/queues/%2F/brief", binding, binding, "/api/exchanges/%2F/x", binding]
        limit(1)
        channel.basic_cancel(consumer)
        eventually(lambda: self.http("GET", paths[0], None, basic("admin"))[0] == 404)
        answers = [self.refusal("DELETE", path)[0] for path in paths]
        shown = self.refusal("GET", binding)[0]
        limit(resource.RLIM_INFINITY)
        self.assertEqual((answers, shown), ([503] * len(paths), 404))
        eventually(lambda: all(self.refusal("DELETE", path)[0] == 404 for path in paths))

    def test_bindings_that_differ_in_their_arguments_are_told_apart(self):
        self.admin("PUT", "/api/queues/%2F/q")
        path, places = "/api/bindings/%2F/e/amq.headers/q/", []
        for kind in ("a", "b"):
            self.admin("POST", path + "q", {"arguments": {"x-match": "all", "kind": kind}})
            places.append(self.head["Location"])
        self.admin("DELETE", path + places[0])
        self.assertEqual([each["arguments"]["kind"] for each in self.get(path + "q")], ["b"])
        publish = lambda exchange, key="", **headers: self.admin("POST", f"/api/exchanges/%2F/{exchange}/publish", {
            "routing_key": key, "payload": "", "properties": {"headers": headers}})["routed"]
        self.assertEqual([publish("amq.headers", kind=kind) for kind in "ab"], [False, True])
        self.topic("t")
        self.assertEqual([publish("amq.topic", key) for key in ("t.a", "u.a")], [True, False])
        self.admin("PUT", "/api/exchanges/%2F/later", {"type": "x-delayed-message", "arguments": {"x-delayed-type": "fanout"}})
        self.admin("POST", "/api/bindings/%2F/e/later/q/q")
        self.assertTrue(publish("later", **{"x-delay": 50}))
        eventually(lambda: self.get("/api/queues/%2F/q")["messages"] == 2)
        self.assertEqual(self.refusal("DELETE", "/api/queues/%2F/q?if-empty=true"), (400, "bad_request"))
