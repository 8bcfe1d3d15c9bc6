# Braid, Apache-2.0.
#
# Walks the table of routes, as the broker's own OpenAPI document has it: each call is made, and its answer has to be
# what the document says, with no field more. BRAID_WRITE_DOCS=1 writes the list of calls in docs/http.md.
import json
import os
import pathlib
import re
import urllib.parse

import jsonschema

from broker import eventually, unique
from http_calls import SCHEMA, HttpCase, example
from secured import basic

ROOT = pathlib.Path(__file__).parents[3]
# A node that is alone has nothing to give up, and is to stay alone; the tests of clusters, links, mirrors and extensions make these calls.
REFUSED = {"DELETE /api/v1/nodes/*": 400, "POST /api/v1/cluster/join-tokens": 400, "PUT /api/v1/nodes/*/drain": 400,
           "DELETE /api/v1/nodes/*/drain": 400, "PUT /api/v1/cluster/replicas": 400, "DELETE /api/v1/cluster/replicas": 400,
           "PUT /api/v1/cluster/leader": 400, "PUT /api/v1/shards/*/leader": 404, "POST /api/v1/storage/restore": 404,
           "DELETE /api/v1/sites/*": 404, "POST /api/v1/extensions/*/restart": 404, "POST /api/v1/extensions/*/reload": 404,
           "POST /api/v1/mirrors/*/promote": 409, "POST /api/v1/mirrors/*/failover": 409, "POST /api/v1/mirrors/*/reverse": 400,
           "GET /.well-known/oauth-protected-resource": 404, "GET /.well-known/oauth-protected-resource/mcp": 404}  # no issuer
# Not a GET, and no change of anything but the caller's own session or password.
HARMLESS = {"POST /api/v1/session", "DELETE /api/v1/session", "POST /api/v1/session/password",
            "POST /api/v1/rules/test", "POST /api/v1/doctor", "POST /subjects/*",
            "POST /compatibility/subjects/*/versions", "POST /compatibility/subjects/*/versions/*"}


def closed(schema):
    """The same with no room for fields that it does not name."""
    if isinstance(schema, list):
        return [closed(each) for each in schema]
    if not isinstance(schema, dict):
        return schema
    inner = {key: closed(value) for key, value in schema.items()}
    return inner | {"additionalProperties": False} if schema.get("type") == "object" and "properties" in schema else inner


class HttpTableTest(HttpCase):
    def setUp(self):
        super().setUp()
        self.document = self.get("/api/openapi.json")
        self.calls = [(f"{method.upper()} {re.sub(r'{[^}]*}', '*', path)}", method.upper(), path, operation)
                      for path, methods in self.document["paths"].items() for method, operation in methods.items()]

    def things(self, request):
        """One of everything that the request may be about: the values for the names in its path."""
        name, about = unique("n"), lambda pattern: request == "GET" or re.search(pattern, request)
        values = dict(vhost="/", node="self" if "v1" in request else "braid@1", version="1", limit="max-connections",
                      flag="quorum_queue", parameter="cluster_name", port=1, protocol="amqp", within=1, unit="days")
        if about("topics|groups|metrics") and request != "POST /api/v1/topics":
            self.topic(name)
            self.admin("POST", f"/api/v1/topics/{name}/messages", {"key": "k", "value": "v", "headers": [{"name": "a", "value": None}]})
            self.admin("POST", f"/api/v1/groups/{name}/seek", {"to": "start", "topic": name})
        if about("queues|exchanges|bindings"):
            self.admin("PUT", f"/api/exchanges/%2F/{name}", {"type": "direct"})
            self.admin("PUT", f"/api/queues/%2F/{name}", {})
            for kind in "qe":
                self.admin("POST", f"/api/bindings/%2F/e/{name}/{kind}/{name}", {"routing_key": name})
            self.admin("POST", f"/api/exchanges/%2F/{name}/publish", {"routing_key": name, "payload": "v", "properties": {"headers": {"a": 1}}})
        if about("sessions"):
            self.paho("admin", client_id=name, version=4, lasting=True).subscribe(name)
            self.admin("POST", "/api/v1/mqtt/messages", {"name": name + "/a", "value": "v", "retain": True})
        if about("clients|connections"):
            channel = self.channel()
            channel.basic_consume(channel.queue_declare("", exclusive=True).method.queue, print)
            values["connection"] = self.get("/api/connections?sort=connected_at")[-1]["name"]
            values["channel"] = values["connection"] + " (1)"
            values["client"] = self.get("/api/v1/clients?protocol=amqp")["clients"][-1]["id"]
        if about("user-limits|users|permissions|rules"):
            self.user(name)
            for kind in ("permissions", "topic-permissions"):
                self.admin("PUT", f"/api/{kind}/%2F/{name}", example(f"PUT /api/{kind}/*", name)[1])
        if about("policies"):
            for kind in ("policies", "operator-policies"):
                self.admin("PUT", f"/api/{kind}/%2F/{name}", example("PUT /api/policies/*", name)[1])
        if about("links"):
            self.admin("PUT", f"/api/v1/links/{name}", example("PUT /api/v1/links/*", name)[1])
        if about("mirrors"):
            self.admin("PUT", f"/api/v1/mirrors/{name}", example("PUT /api/v1/mirrors/*", name)[1])
        if about("iceberg"):
            self.admin("POST", "/ext/connect/v1/apply", {"name": name, "type": "iceberg", "from.topics": name})
            values["namespace"] = "braid"
        if about("backups"):
            values |= dict(backup=self.admin("POST", "/api/v1/backups")["id"], file="catalog.db", block=0)
        if request == "DELETE /api/vhosts/*":
            self.admin("PUT", f"/api/vhosts/{name}")
            values["vhost"] = name
        if about("subjects|config|mode"):
            values |= self.admin("POST", f"/subjects/{name}/versions", SCHEMA)
            self.admin("PUT", f"/config/{name}", {"compatibility": "BACKWARD"})
            self.admin("PUT", f"/mode/{name}", {"mode": "READWRITE"})
        return name, values

    def target(self, path, name, values):
        def value(found):
            key = "client" if found[1] == "id" and "clients" in path else found[1]
            said = "self" if key == "node" and "v1" in path else values.get(key, name)
            return urllib.parse.quote(str(said), "")
        return re.sub(r"{([^}]*)}", value, path)

    def validate(self, value, schema):
        jsonschema.Draft202012Validator(closed(schema | {"components": self.document["components"]})).validate(value)

    def check(self, operation, status, answer):
        content = operation["responses"].get(str(status), operation["responses"]["default"]).get("content", {})
        kind = self.head.get("Content-Type", "").split(";")[0]
        self.assertEqual([kind] if kind else [], list(content)[:1])
        if "json" in kind:
            self.validate(answer, content[kind]["schema"])

    def test_every_call_answers_as_the_document_says_and_a_reader_changes_nothing(self):
        reader = self.user("reader", "describe cluster", roles=["monitoring"])
        looked_at = self.things("GET")
        for request, method, path, operation in sorted(self.calls, key=lambda call: call[1] != "GET"):
            with self.subTest(request):
                name, values = looked_at if method == "GET" else self.things(request)
                query, body = example(request, name)
                target = self.target(path, name, values) + query
                if method != "GET" and request not in HARMLESS:
                    status, answer = self.http(method, target, body, basic(reader))
                    self.assertEqual(status, 403, answer)
                    self.check(operation, status, answer)
                if "text/event-stream" in (content := operation["responses"].get("200", {}).get("content", {})):
                    stream = self.events(target, Accept="text/event-stream")
                    if "application/json" in content:
                        self.validate(stream.next()[1], content["application/json"]["schema"])
                    stream.close()
                    if "application/json" not in content:
                        continue
                status, answer = self.http(method, target, body)
                self.assertEqual(status, REFUSED[request]) if request in REFUSED else self.assertIn(str(status), operation["responses"], answer)
                self.check(operation, status, answer)
                if status < 300 and "requestBody" in operation and body:
                    self.validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
        eventually(lambda: self.metrics()["http_streams"] == 0, "streams end with their clients")

    def test_the_document_is_whole(self):
        self.assertEqual(self.document["openapi"], "3.1.0")
        in_tables = {" ".join(each) for path in ROOT.glob("actors/admin/**/*_routes.cpp")
                     for each in re.findall(r'(?:at_shard_zero\(|(?<!\())\{"([A-Z]+)",\s+"(/[^"]*)"', path.read_text())
                     if not each[1].startswith(("/ext/", "/in/"))}  # extensions answer there
        self.assertEqual({call[0] for call in self.calls}, in_tables - {"GET /", "GET /page/*", "GET /page/*/*"})  # files
        self.assertEqual([call[0] for call in self.calls if "summary" not in call[3]], [], "each has a line in openapi/calls.cpp")
        self.assertEqual(len({call[3]["operationId"] for call in self.calls}), len(self.calls))
        schemas = self.document["components"]["schemas"]
        self.assertLessEqual(set(re.findall(r'"#/components/schemas/(\w+)"', json.dumps(self.document))), set(schemas))
        for schema in schemas.values():
            jsonschema.Draft202012Validator.check_schema(schema)

    def test_the_page_lists_every_call(self):
        lines = []
        for tag in (each["name"] for each in self.document["tags"]):
            rows = {}
            for request, method, path, operation in self.calls:
                if operation.get("tags") == [tag]:
                    rows.setdefault((method, operation["summary"]), []).append(path)
            lines += [f"### {tag}", "", "| call | |", "|---|---|"]
            lines += [f"| `{method}` " + ", ".join(f"`{path}`" for path in paths) + f" | {summary} |" for (method, summary), paths in rows.items()]
            lines.append("")
        page = ROOT / "docs/reference/http.md"
        front, mark, _ = page.read_text().partition("<!-- calls: written by tests/clients/python/http_table_test.py -->\n")
        if os.environ.get("BRAID_WRITE_DOCS"):
            page.write_text(front + mark + "\n".join(lines))
        self.assertEqual(page.read_text(), front + mark + "\n".join(lines))

    def test_mistakes_are_problems_with_a_hint(self):
        self.topic("t")
        for method, path, body, status, code, detail, hint in [
                ("GET", "/api/v1/topcs", None, 404, "not_found", "no such path", "/api/v1/topics?"),
                ("GET", "/api/v1/topics/u/messages", None, 404, "unknown_topic", "'u'", "GET /api/v1/topics"),
                ("GET", "/api/v1/queues?limt=1", None, 400, "bad_request", "did you mean 'limit'?", "openapi"),
                ("GET", "/api/v1/queues?limit=1001", None, 400, "bad_request", "from 1 to 1000", "openapi"),
                ("GET", "/api/v1/queues?after=*", None, 400, "bad_request", "not a valid cursor", "'next'"),
                ("GET", "/api/v1/queues?vhost=x", None, 404, "unknown_vhost", "'x'", "%2F"),
                ("GET", "/api/v1/topics/t/tail?from=now", None, 400, "bad_request", "not a valid position", "start, end"),
                ("POST", "/api/v1/topics/t/messages", {}, 400, "bad_request", "'value' is missing", "openapi"),
                ("POST", "/api/v1/topics/t/messages", [], 400, "bad_request", "the body: expected an object", "openapi"),
                ("POST", "/api/v1/topics/t/messages", {"value": "", "headers": [{"name": 1, "value": ""}]}, 400, "bad_request",
                 "'headers[0].name': expected a text", "openapi"),
                ("POST", "/api/v1/topics/t/trim", {"before": "end", "partitions": [-1]}, 400, "bad_request", "from 0 on", "openapi"),
                ("POST", "/api/v1/topics/t/trim", {"before": "end", "partitions": []}, 400, "bad_request", "is empty", "omit it")]:
            with self.subTest(path):
                said, problem = self.http(method, path, body)
                self.assertEqual((said, self.head["Content-Type"]), (status, "application/problem+json"))
                self.assertEqual((problem["status"], problem["code"], problem["type"]), (status, code, "urn:braid:problem:" + code))
                self.assertIn(detail, problem["detail"])
                self.assertIn(hint, problem["hint"])
