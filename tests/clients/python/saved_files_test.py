# Braid, Apache-2.0.
#
# Files as editors and other tools save them: with a byte order mark, CRLF, comments, or True and FALSE.
import json
import subprocess

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.error import SchemaRegistryError

from broker import HOST, eventually
from secured import PASSWORD, SecuredCase, basic, run

BOM = "\ufeff"
LINES = f"{BOM}one\r\n{BOM}two\r\nthree"


def record(name, space, /, **fields):
    return {"type": "record", "name": name, "namespace": space,
            "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


class TextFiles(SecuredCase):
    def values(self, topic):
        return [each["value"] for each in self.admin("GET", f"/api/v1/topics/{topic}/messages?from=start")["messages"]]

    def test_produce_drops_the_mark_and_carriage_returns_unless_it_is_raw(self):
        self.start()
        for topic, flags in (("text", ()), ("raw", ("--raw",))):
            self.admin("POST", "/api/v1/topics", {"name": topic, "partitions": 1})
            subprocess.run([self.broker.binary, "produce", topic, *flags,
                            "--broker", f"{HOST}:{self.broker.ports['http']}"],
                           input=LINES.encode(), env={"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}, check=True)
        self.assertEqual(self.values("text"), ["one", BOM + "two", "three"])
        self.assertEqual(self.values("raw"), LINES.split("\n"))

    def test_so_does_the_file_source(self):
        folder = self.broker.directory / "files"
        folder.mkdir()
        (folder / "log.txt").write_bytes((LINES + "\n").encode())
        self.start(f"extensions.connect.files={folder}")
        for topic, raw, expected in (("text", "FALSE", ["one", BOM + "two", "three"]),
                                     ("raw", "True", LINES.split("\n"))):
            self.admin("POST", "/api/v1/topics", {"name": topic, "partitions": 1})
            text = f"name: {topic}\ntype: file-source\nfiles: log.txt\nraw: {raw}\nto.topic: {topic}\n"
            self.admin("POST", "/ext/connect/v1/apply", {"text": text})
            eventually(lambda topic=topic: len(self.values(topic)) == 3)
            self.assertEqual(self.values(topic), expected)

    def test_settings_and_rules_take_the_booleans_of_yaml(self):
        self.start("kafka.auto_create_topics=FALSE")
        self.assertNotEqual(self.braid("produce", "missing", "x").returncode, 0)
        for spelling, state in (("False", "disabled"), ("TRUE", "enabled")):
            text = f'name: r\nenabled: {spelling}\nsql: SELECT * FROM "a"\nactions: [drop]\n'
            self.admin("POST", "/ext/rules/v1/apply", {"text": text})
            self.assertEqual(self.admin("GET", "/ext/rules/v1/rules/r")["state"], state)
        self.assertEqual(self.http("POST", "/ext/rules/v1/apply", {"text": text.replace("TRUE", "tRue")})[0], 400)


class Encodings(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start()

    def saved(self, name, text, encoding="utf-8"):
        path = self.broker.directory / name
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(text.encode(encoding))
        return path

    def test_a_mark_is_no_part_of_a_password_and_an_extension_may_be_in_capitals(self):
        self.saved("git/shop.txt", "of the shop\r\n", "utf-8-sig")
        path = self.saved("git/B.YAML", "---\r\nusers:\r\n  - name: shop\r\n    password: ${file:shop.txt}\r\n",
                          "utf-8-sig")
        self.assertEqual(self.braid("apply", "-f", path.parent).stderr, "")
        self.assertEqual(self.http("GET", "/api/whoami", None, basic("shop", "of the shop"))[0], 200)

    def test_every_command_names_the_line_that_is_not_utf_8(self):
        self.user("ada")
        for encoding, line in (("cp1252", 2), ("utf-16", 1), ("utf-16-le", 1)):
            path = self.saved("file.yaml", "# one\n# K\u00fcche\n", encoding)
            for words in (["rule", "apply"], ["rule", "test"], ["connect", "apply"], ["connect", "validate"],
                          ["apply", "-f"], ["simulate"], ["acl", "import"], ["user", "import"],
                          ["migrate", "mosquitto"],
                          ["schema", "register", "s"], ["user", "set", "ada", "--password-file"],
                          ["settings", "show", "--config"]):
                with self.subTest(encoding=encoding, command=words):
                    done = run(self.broker.binary, *words, path,
                               env={"BRAID_BROKER": f"{HOST}:{self.broker.ports['http']}", "BRAID_USER": "admin",
                                    "BRAID_PASSWORD": PASSWORD})
                    self.assertIn(f"line {line} is not valid UTF-8", done.stderr)

    def test_a_wildcard_that_yaml_takes_for_a_comment_is_an_error(self):
        binding = "queues: [{name: all}]\nbindings:\n  - source: amq.topic\n    destination: all\n    routing_key: %s\n"
        for written in ("#", "#.error", "# # all of them", "# everything", ""):
            self.assertRegex(self.braid("apply", "-f", "-", input=binding % written).stderr, "-:5: .*no value")
        self.assertEqual(self.braid("apply", "-f", "-", input=binding % "'#'" + "    arguments: # none\n").stderr, "")
        text = "name: c\ntype: jsonl\nfrom:\n  topics: [a]\n  filter: #\n"
        self.assertIn("begins a comment", self.braid("connect", "validate", "-", input=text).stderr)

    def test_an_acl_with_a_stray_blank_is_refused(self):
        for subject, resource in [("user:ada", "topic: pay"), ("user:ada", "topic:pay,tax"), ("user: ada", "topic:pay"),
                                  ("role:staff ", "topic:pay"), ("user:ada", "mqtt: pay/#"),
                                  ("user:ada", "queue:pay ")]:
            acl = {"effect": "deny", "subject": subject, "resource": resource}
            self.assertEqual(self.http("POST", "/api/v1/rules", {"add": [acl | {"verb": "read"}]})[0], 400, acl)
            declared = json.dumps({"acls": [acl | {"operations": ["read"]}]})
            self.assertRegex(self.braid("apply", "-f", "-", input=declared).stderr, "a blank|no topic can")

    def test_java_properties_are_read_as_java_reads_them(self):
        sink = ("name sink\nconnector.class=io.confluent.connect.jdbc.JdbcSinkConnector\ntopics : orders\n"
                "connection.url=jdbc:postgresql://db/\\\n  shop\nconnection.user=ada\ntable.name.format=%s\n")
        for number, (written, meant) in enumerate([("auftr\u00e4ge", "auftr\u00e4ge"),
                                                   ("auftr\\u00E4ge", "auftr\u00e4ge"),
                                                   ("a\\ud83d\\ude00", "a\U0001f600")]):
            result = self.broker.directory / f"{number}.yaml"
            done = run(self.broker.binary, "migrate", "kafka-connect", "--write", result,
                       self.saved("sink.properties", sink % written, "latin-1"))
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(meant, result.read_text("utf-8"))
        done = run(self.broker.binary, "migrate", "kafka-connect", self.saved("sink.properties", sink % "\u00e4"))
        self.assertIn("line 7: it is in UTF-8", done.stderr)

    def test_a_scenario_takes_the_booleans_of_yaml(self):
        scenario = ("nodes: 1\nshards: 4\nduration: 1s\n"
                    "clients: [{name: a, protocol: mqtt, publish: a, count: 1, retain: False}]\n")
        self.assertEqual(run(self.broker.binary, "simulate", self.saved("s.yaml", scenario)).returncode, 0)


class Schemas(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.registry = SchemaRegistryClient({"url": f"http://{HOST}:{self.broker.ports['http']}",
                                              "basic.auth.user.info": f"admin:{PASSWORD}"})

    def register(self, subject, schema, *references):
        named = [SchemaReference(name, name, 1) for name in references]
        return self.registry.register_schema(subject, Schema(json.dumps(schema), "AVRO", named))

    def test_an_avro_schema_is_found_with_its_references_written_out(self):
        city = record("City", "geo", name="string")
        self.register("geo.City", city)
        self.register("shop.Address", record("Address", "shop", city="geo.City", next=["null", "Address"]), "geo.City")
        order = record("Order", "shop", to="Address", sender=["null", "shop.Address"], hub="geo.City")
        number = self.register("orders", order, "shop.Address")
        address = record("Address", "shop", city=city, next=["null", "Address"])
        whole = record("Order", "shop", to=address, sender=["null", "Address"], hub="geo.City")
        for normalize in (False, True):
            found = self.registry.lookup_schema("orders", Schema(json.dumps(whole), "AVRO"), normalize)
            self.assertEqual((found.schema_id, found.version), (number, 1))
        self.assertEqual(self.register("orders", whole), number)
        resolved = self.admin("GET", f"/schemas/ids/{number}?format=resolved")["schema"]
        self.assertEqual(self.admin("POST", "/subjects/orders", {"schema": resolved})["id"], number)
        city["fields"][0]["type"] = "bytes"
        self.assertRaises(SchemaRegistryError, self.registry.lookup_schema, "orders", Schema(json.dumps(whole), "AVRO"))

    def test_avro_with_comments_and_protobuf_with_a_byte_order_mark(self):
        text = '/* "a */ {"type": "fixed", // b\r\n "name": "F", "doc": "http://x/* \\" //", "size": 1} // c'
        number = self.registry.register_schema("a", Schema(text, "AVRO"))
        self.assertEqual(json.loads(self.admin("GET", f"/schemas/ids/{number}")["schema"])["doc"], 'http://x/* " //')
        self.assertRaises(SchemaRegistryError, self.registry.register_schema, "b", Schema('"int" /* open', "AVRO"))
        proto = 'syntax = "proto3";\r\nmessage M { int32 n = 1; }\r\n'
        self.assertEqual(*(self.registry.register_schema("p", Schema(mark + proto, "PROTOBUF")) for mark in (BOM, "")))

    def test_a_schema_that_no_check_could_evaluate_is_refused(self):
        status, answer = self.http("POST", "/subjects/s/versions",
                                   {"schemaType": "JSON", "schema": '{"pattern": "^(?!x)"}'})
        self.assertEqual((status, answer["error_code"]), (422, 42201))
        self.assertIn("RE2", answer["message"])

    def test_the_root_is_json_for_who_asks_for_json(self):
        for accepted in ("application/json", "application/vnd.schemaregistry.v1+json, application/json"):
            self.assertEqual(self.http("GET", "/", None, {"Accept": accepted}), (200, {}))
        for accepted in ("*/*", "text/html,application/json;q=0.9"):
            self.assertIn("<html", self.http("GET", "/", None, {"Accept": accepted})[1])
