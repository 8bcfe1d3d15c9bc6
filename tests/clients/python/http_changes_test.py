# Braid, Apache-2.0.
#
# What holds for many calls at once: changes with If-Match, lists in pages, and lists that keep themselves current.
import concurrent.futures

from broker import eventually
from http_calls import HttpCase
from secured import PASSWORD, basic

POLICY = {"pattern": "^a", "definition": {"max-length": 5}}


class Changes(HttpCase):
    def tag(self, path):
        self.get(path)
        return self.head["ETag"]

    def status_if(self, tag, method, path, body=None, user="admin"):
        return self.http(method, path, body, basic(user) | {"If-Match": tag})[0]

    def test_a_change_is_refused_when_another_came_between(self):
        self.topic("t")
        self.user("ada")
        self.admin("PUT", "/api/vhosts/v", {})
        for kind in ("policies", "operator-policies"):
            self.admin("PUT", f"/api/{kind}/v/p", POLICY)
        changes = {
            "/api/v1/topics/{topic}": ("PATCH", "/api/v1/topics/t", lambda n: {"config": {"retention.ms": n * 100000}}),
            "/api/v1/settings": ("PATCH", "/api/v1/settings", lambda n: {"settings": {"kafka.default_partitions": str(n + 1)}}),
            "/api/v1/users/{user}": ("PATCH", "/api/v1/users/ada", lambda n: {"password": f"{PASSWORD}{n}"}),
            "/api/v1/rules": ("POST", "/api/v1/rules", lambda n: {"add": [{"effect": "allow", "subject": "*", "verb": "read", "resource": f"topic:{n}"}]}),
            "/api/policies/{vhost}/{policy}": ("PUT", "/api/policies/v/p", lambda n: POLICY | {"priority": n}),
            "/api/operator-policies/{vhost}/{policy}": ("PUT", "/api/operator-policies/v/p", lambda n: POLICY | {"priority": n}),
            "/api/vhosts/{vhost}": ("PUT", "/api/vhosts/v", lambda n: {"description": str(n)})}
        described = self.get("/api/openapi.json")["paths"]
        self.assertEqual({path for path, it in described.items() if "headers" in it.get("get", {}).get("responses", {}).get("200", {})}, set(changes))
        for method, path, body in changes.values():
            with self.subTest(path):
                first = self.tag(path)
                self.assertEqual([self.status_if(tag, method, path, body(1)) for tag in ('"other"', "W/" + first)], [412, 412])
                self.assertEqual(self.tag(path), first)
                self.assertLess(self.status_if(f'"other", {first}', method, path, body(1)), 300)
                second = self.tag(path)
                self.assertEqual(self.status_if(first, method, path, body(2)), 412)
                self.assertEqual(self.tag(path), second)
                with concurrent.futures.ThreadPoolExecutor(8) as pool:
                    statuses = list(pool.map(lambda n: self.status_if(second, method, path, body(n)), range(2, 10)))
                self.assertEqual(statuses.count(412), 7, statuses)
                self.assertLess(self.status_if("*", method, path, body(10)), 300)

    def test_a_tag_is_of_one_definition(self):
        self.topic("t")
        path, before = "/api/v1/topics/t", self.tag("/api/v1/topics/t")
        self.admin("POST", path + "/messages", {"value": "no change of it"})
        self.assertEqual(self.status_if(before, "POST", path + "/trim", {"before": "end"}), 412, "a call that cannot keep the promise")
        self.assertEqual(self.status_if('"guess"', "PATCH", path, {"partitions": 2}, self.user("nobody")), 403)
        self.assertEqual([self.status_if(before, "DELETE", path), self.status_if("*", "DELETE", path)], [200, 412])
        self.topic("t")
        self.assertEqual(self.status_if(before, "DELETE", path), 412)

    def test_a_repeated_creation_of_a_tenants_user_makes_the_virtual_host_that_a_crash_has_left_out(self):
        self.admin("POST", "/api/v1/users", {"name": "eve", "tenant": "half"})
        self.admin("DELETE", "/api/vhosts/half")
        for tenant, status in (("other", 404), ("half", 200)):
            self.assertEqual(self.refusal("POST", "/api/v1/users", {"name": "eve", "tenant": tenant}), (409, "user_exists"))
            self.assertEqual(self.http("GET", "/api/vhosts/" + tenant, None, basic("admin"))[0], status)

    def test_a_request_for_another_node_is_refused(self):
        node = self.get("/api/v1/log")["node"]
        self.assertEqual(self.head["Braid-Node"], str(node))
        change = lambda meant, level: self.http("PATCH", "/api/v1/log", {"level": level}, basic("admin") | {"Braid-Node": str(meant)})[0]
        self.assertEqual([change(node, "warn"), change(node + 1, "off"), self.get("/api/v1/log")["level"]], [200, 421, "warn"])


class Lists(HttpCase):
    def test_users_rules_virtual_hosts_and_policies_come_in_pages(self):
        names = [f"n{i}" for i in range(7)]
        for name in reversed(names):
            self.user(name, f"read topic:{name}")
            self.admin("PUT", f"/api/vhosts/{name}", {})
            self.admin("PUT", f"/api/policies/{name}/n", POLICY)
        for things, field, front in [("users", "name", ""), ("rules", "subject", "user:"), ("vhosts", "name", ""), ("policies", "vhost", "")]:
            with self.subTest(things):
                query = f"/api/v1/{things}?limit=3&prefix={front}n"
                self.assertEqual((len((page := self.get(query))[things]), page["total"]), (3, 7))
                self.assertEqual([each[field] for each in self.pages(query, things)], [front + name for name in names])
        self.assertEqual([self.get("/api/v1/" + query)["total"] for query in ("rules?search=topic:n3", "policies?vhost=n3", "policies?operator=true")], [1, 1, 0])
        self.assertEqual(self.refusal("GET", "/api/v1/policies?vhost=none"), (404, "unknown_vhost"))

    def test_a_live_list_sends_what_has_changed_until_its_reader_may_not(self):
        live = lambda path, user="admin": self.events(path, user, Accept="text/event-stream")
        queues, users = live("/api/v1/queues?prefix=q"), live("/api/v1/users?prefix=a", self.user("watcher", roles=["monitoring"]))
        self.assertEqual([queues.next(), users.next()[1]["total"]], [("list", {"queues": [], "total": 0}), 1])
        channel = self.channel()
        channel.queue_declare("other")
        channel.queue_declare("q")
        channel.basic_publish("", "q", b"")
        eventually(lambda: [each["messages"] for each in queues.next()[1]["queues"]] == [1])
        self.admin("PATCH", "/api/v1/users/watcher", {"roles": []})
        self.assertNotIn("list", [name for name, _ in iter(users.next, None)])
        self.admin("PUT", "/api/vhosts/v", {})
        gone = live("/api/v1/queues?vhost=v")
        self.admin("DELETE", "/api/vhosts/v")
        self.assertEqual([name for name, _ in iter(gone.next, None)], ["list", "problem"])
        self.assertEqual(self.http("GET", "/api/v1/queues?limit=0", None, basic("admin") | {"Accept": "text/event-stream"})[0], 400)
        queues.close()
        eventually(lambda: self.metrics()["http_streams"] == 0)
