# Braid, Apache-2.0.
"""The broker's own state is out of clients' reach, rights belong to records, and tenants share each pool."""
import base64
import json
import time
import urllib.error
import urllib.request

import confluent_kafka.admin

from broker import HOST, eventually
from command_case import CommandCase

TEXT = {"Content-Type": "text/plain"}


class CoreCase(CommandCase):
    def start_secured(self, *settings):
        self.start("security.authentication=required", "security.admin_password=admin-password", *settings)
        self.env.update(BRAID_USER="admin", BRAID_PASSWORD="admin-password")

    def add_user(self, name, *acls, tenant=None):
        (self.here / "password").write_text(f"{name}-password")
        self.sh(f"braid user create {name} --password-file password" + (f" --tenant {tenant}" if tenant else ""))
        for acl in acls:
            effect, operations, resource = acl.split()
            self.sh(f"braid acl {effect} {name} {operations} '{resource}'")

    def http(self, method, path, body=None, user="admin", headers=None):
        login = base64.b64encode(f"{user}:{user}-password".encode()).decode()
        fields = {**({"Authorization": f"Basic {login}"} if "BRAID_USER" in self.env else {}), **(headers or {})}
        url = f"http://{HOST}:{self.broker.ports['http']}{path}"
        request = urllib.request.Request(url, body, fields, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def messages(self, topic, user="admin"):
        status, page = self.http("GET", f"/api/v1/topics/{topic}/messages?from=start", user=user)
        self.assertEqual(status, 200, page)
        return json.loads(page)["messages"]

    def values(self, topic, user="admin"):
        return [each["value"] for each in self.messages(topic, user)]

    def mosquitto(self, tool, user, words, code=0):
        login = f"-u {user} -P {user}-password" if user else ""
        return self.sh(f"mosquitto_{tool} -h {HOST} -p {self.broker.ports['mqtt']} {login} -q 1 {words}", code)

    def sasl(self, user):
        return (f"-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username={user} "
                f"-X sasl.password={user}-password")

    def require_schema(self, topic, *config):
        schema = {"schemaType": "JSON", "schema": json.dumps({"type": "object", "required": ["t"]})}
        answer = self.http("POST", f"/subjects/{topic}-value/versions", json.dumps(schema).encode(),
                           headers={"Content-Type": "application/json"})
        self.assertEqual(answer[0], 200, answer)
        settings = ["confluent.value.schema.validation=true", "schema.payload.format=bare", *config]
        self.sh(f"braid topic create {topic} " + " ".join(f"--config {each}" for each in settings))


class OwnState(CoreCase):
    def test_no_consumer_sees_the_notes_of_a_stream_and_they_survive_a_restart(self):
        self.start()
        self.assertEqual(self.http("PUT", "/streams/chat/a", headers=TEXT)[0], 201)
        self.assertEqual(self.http("POST", "/streams/chat/a", b"hello", headers=TEXT)[0], 204)
        self.assertEqual(self.http("PUT", "/streams/chat/b", headers={"Stream-Forked-From": "/streams/chat/a"})[0], 201)
        self.assertEqual(self.http("POST", "/streams/chat/a", headers={"Stream-Closed": "true"})[0], 204)
        for isolation in ("read_committed", "read_uncommitted"):
            self.assertEqual(self.kcat(f"-C -t chat -e -Z -f '%k=%s\\n' -X isolation.level={isolation}"), "a=hello\n")
        self.assertEqual(self.values("chat"), ["hello"])
        self.broker.stop()
        self.broker.start()
        self.assertEqual(self.http("POST", "/streams/chat/a", b"more", headers=TEXT)[0], 409)
        self.assertEqual(self.http("DELETE", "/streams/chat/a")[0], 204)
        self.assertEqual(self.http("GET", "/streams/chat/b?offset=-1"), (200, "hello"))

    def test_a_client_that_copies_the_note_of_a_stream_closes_nothing(self):
        self.start()
        self.http("PUT", "/streams/chat/old", b"last", headers={**TEXT, "Stream-Closed": "true"})
        self.http("PUT", "/streams/chat/open", b"first", headers=TEXT)
        copied = " ".join(f"-H '{each['name']}={each['value']}'" for each in self.messages("chat")[0]["headers"])
        self.assertIn("closed", copied)
        self.kcat(f"-P -t chat -k open {copied}", input="second\n")
        eventually(lambda: self.http("GET", "/streams/chat/open?offset=-1")[1] == "firstsecond")
        self.assertEqual(self.http("POST", "/streams/chat/open", b"third", headers=TEXT)[0], 204)

    def test_a_reader_adds_nothing_to_a_topic_and_keeps_no_deleted_stream_alive(self):
        self.start_secured()
        self.sh("braid topic create own")
        self.add_user("ada", "allow read topic:chat", "allow all topic:own")
        self.http("PUT", "/streams/chat/a", b"secret", headers=TEXT)
        before = self.json("braid topic describe chat")["partitions"]
        fork = {"Stream-Forked-From": "/streams/chat/a"}
        self.assertEqual(self.http("PUT", "/streams/own/copy", user="ada", headers=fork)[0], 201)
        self.assertEqual(self.http("GET", "/streams/own/copy?offset=-1", user="ada"), (200, "secret"))
        self.assertEqual(self.json("braid topic describe chat")["partitions"], before)
        self.assertEqual(self.http("DELETE", "/streams/chat/a")[0], 204)
        self.assertEqual(self.http("PUT", "/streams/chat/a", b"other", headers=TEXT)[0], 201)
        self.assertNotRegex(self.http("GET", "/streams/own/copy?offset=-1", user="ada")[1], "^secret|other$")

    def test_a_page_shows_each_record_once_when_a_later_one_needs_a_schema(self):
        self.start()
        self.sh("braid topic create plant")
        producer = confluent_kafka.Producer({"bootstrap.servers": f"{HOST}:{self.broker.ports['kafka']}"})
        for time_ms, value in enumerate([b"first", b"second", b"\0\0\0\0\1{}"], int(time.time() * 1000)):
            producer.produce("plant", value, partition=0, timestamp=time_ms)
        self.assertEqual(producer.flush(60), 0)
        self.assertEqual([each["offset"] for each in self.messages("plant")], [0, 1, 2])

    def test_only_apply_writes_its_inventory(self):
        self.start_secured()
        self.add_user("ada", "allow all topic:*", "allow all mqtt:#")
        self.sh("braid apply -f -", input="topics:\n  - name: orders\n")
        inventory = self.values("_braid_apply")
        record = json.dumps({"key": "default/0", "value": "{}"}).encode()
        path = "/api/v1/topics/_braid_apply"
        for method, target, body in (("POST", path + "/messages", record), ("GET", path + "/messages", None),
                                     ("DELETE", path, None)):
            self.assertEqual(self.http(method, target, body, "ada", {"Content-Type": "application/json"})[0], 403)
        for user in ("ada", "admin"):
            self.kcat(f"-P -t _braid_apply -k default/0 {self.sasl(user)}", input="{}\n", code=1)
        self.assertEqual(self.values("_braid_apply"), inventory)
        self.assertIn("braid acl allow 'user:ada' all topic:_braid_apply", self.tries("braid doctor").stdout)

    def test_only_a_mirror_ends_itself(self):
        self.start()
        self.sh("braid topic create orders; braid produce orders first")
        source = self.broker
        self.start()
        self.sh(f"braid mirror create dr --from http://{HOST}:{source.ports['http']} --topics '.*' --interval 1s")
        eventually(lambda: self.tries("braid consume orders -o start:end -f '%v'").stdout == "first")
        self.assertNotIn("mirror.name", self.sh("braid export topics"))
        self.sh("braid apply -f - --delete-messages", input="topics:\n  - name: orders\n")
        admin = self.kafka(confluent_kafka.admin.AdminClient)
        replaced = confluent_kafka.admin.ConfigResource("topic", "orders", {"retention.ms": "-1"})
        admin.alter_configs([replaced])[replaced].result(60)
        self.assertIn("only a mirror", self.sh("braid topic alter orders --config mirror.name=other", 1))
        self.assertIn("only a mirror", self.sh("braid topic create other --config mirror.name=dr", 1))
        self.assertIn("read-only", self.sh("braid produce orders second", 1))
        self.assertNotEqual(self.tries(f"timeout 20 mosquitto_pub -h {HOST} -p {self.broker.ports['mqtt']} -V 311 -q 1 "
                                       "-t orders/1 -m third").returncode, 0)
        self.sh("braid mirror promote dr; braid produce orders fourth")
        self.assertEqual(self.values("orders"), ["first", "fourth"])

    def test_a_client_that_copies_the_headers_of_a_link_stops_no_record(self):
        self.start()
        self.sh("braid topic create plant")
        cloud = self.broker
        self.start()
        edge = self.broker
        self.sh(f"braid topic create plant; braid produce plant question; "
                f"braid link create up --to http://{HOST}:{cloud.ports['http']} --push plant --pull plant")
        self.ask(cloud)
        eventually(lambda: self.values("plant") == ["question"])
        copied = " ".join(f"-H '{each['name']}={each['value']}'" for each in self.messages("plant")[0]["headers"])
        self.assertIn("braid.via", copied)
        self.kcat(f"-P -t plant {copied}", input="answer\n")
        self.ask(edge)
        eventually(lambda: self.values("plant") == ["question", "answer"])
        self.assertNotIn("braid-site", str(self.messages("plant")[1]["headers"]))


class Rights(CoreCase):
    def test_messages_wait_through_a_gap_in_the_acls_and_others_pass_them(self):
        self.start_secured()
        self.add_user("pump", "allow read mqtt:commands/a", "allow read mqtt:commands/b")
        session = "-c -i pump -t 'commands/+'"
        self.mosquitto("sub", "pump", f"{session} -E")
        self.sh("braid mqtt pub commands/a 1 2 3; braid mqtt pub commands/b 4")
        self.sh("braid acl remove allow pump read mqtt:commands/a")
        reader = self.begin(f"mosquitto_sub -h {HOST} -p {self.broker.ports['mqtt']} -u pump -P pump-password -q 1 "
                            f"-V 5 -D connect receive-maximum 1 -x 60 {session} -C 4")
        reader.says("4")
        self.sh("braid acl allow pump read mqtt:commands/a")
        self.ends_well(reader)
        self.assertEqual(reader.said().split(), ["4", "1", "2", "3"])

    def test_a_deny_covers_dead_letters(self):
        self.start_secured()
        self.require_schema("pay")
        self.require_schema("open")
        self.require_schema("sorted", "schema.validation.action=dead-letter")
        self.add_user("ada", "allow read topic:*", "deny read topic:pay", "deny read mqtt:sorted/bob/#")
        for name in ("pay/1", "open/1", "sorted/bob/1", "sorted/ada/1"):
            self.mosquitto("pub", "admin", f"-V 311 -t {name} -m {name}")
        self.assertEqual(self.values("_dead_letters"), ["pay/1", "open/1"])
        self.assertEqual(self.values("_dead_letters", "ada"), ["open/1"])
        self.assertEqual(self.values("sorted-dlq", "ada"), ["sorted/ada/1"])
        for topic in ("_dead_letters", "sorted-dlq"):
            self.assertIn("authorization failed", self.kcat(f"-C -t {topic} -e {self.sasl('ada')}", code=1).lower())
        self.assertEqual(self.http("GET", "/streams/_dead_letters/pay/1?offset=-1", user="ada")[0], 403)
        self.assertIn("_dead_letters", self.http("GET", "/healthz")[1])

    def test_a_kafka_record_without_acknowledgement_becomes_a_dead_letter_with_true_headers(self):
        self.start()
        self.require_schema("pay")
        self.kcat("-P -t pay -X acks=0 -H dead-letter-topic=other", input='invalid\n{"t": 1}\n')
        eventually(lambda: self.values("pay") == ['{"t": 1}'])
        (letter,) = self.messages("_dead_letters")
        self.assertEqual([each["value"] for each in letter["headers"] if each["name"] == "dead-letter-topic"], ["pay"])

    def test_a_key_that_is_no_mqtt_topic_escapes_no_deny(self):
        self.start_secured()
        self.sh("braid topic create chat")
        self.add_user("ada", "allow read topic:chat", "deny read mqtt:chat/bob/#", "allow all queue:*",
                      "allow all exchange:*")
        session = "-c -i ada -t chat -t chat/end"
        self.mosquitto("sub", "ada", f"{session} -E")
        self.kcat(f"-P -t chat -K : {self.sasl('admin')}", input="bob/1:a\nchat/bob/+:b\nchat/bob/#:c\nchat/end:end\n")
        self.assertEqual(self.values("chat", "ada"), ["end"])
        self.assertEqual(self.mosquitto("sub", "ada", f"{session} -C 1"), "end\n")
        self.sh("braid queue create mine")
        for key in ("chat", "*"):
            status, why = self.http("POST", "/api/bindings/%2F/e/amq.topic/q/mine",
                                    json.dumps({"routing_key": key}).encode(), "ada",
                                    {"Content-Type": "application/json"})
            self.assertIn(status, (401, 403), why)

    def test_the_doctor_names_who_lacks_history_and_whom_a_deny_keeps_from_kafka(self):
        self.start_secured()
        self.sh("braid topic create chat")
        self.add_user("ada", "allow all mqtt:chat/%u/#")
        self.add_user("cem", "allow read topic:chat", "deny read mqtt:chat/bob/#")
        findings = self.tries("braid doctor").stdout
        self.assertIn("user:cem cannot read the topic chat over Kafka", findings)
        command = "braid acl allow 'user:ada' replay 'mqtt:chat/%u/#'"
        self.assertIn(command, findings)
        self.http("PUT", "/streams/chat/ada/1", b"hello", headers=TEXT)
        self.assertEqual(self.http("GET", "/streams/chat/ada/1?offset=-1", user="ada")[0], 403)
        self.sh(command)
        self.assertEqual(self.http("GET", "/streams/chat/ada/1?offset=-1", user="ada"), (200, "hello"))
        self.assertNotIn("user:ada", self.tries("braid doctor").stdout)

    def test_a_trace_gives_the_verdict_and_has_no_effect(self):
        self.start_secured()
        self.require_schema("sensors", "schema.validation.action=dead-letter")
        self.require_schema("strict")
        self.add_user("ada", "allow write topic:*", "deny write mqtt:sensors/bob/#")
        self.sh("braid rule apply -", input='name: cold\nsql: SELECT * FROM "strict/#" WHERE payload.t < 0\n'
                                            "actions:\n  - drop\n")
        for words, name, verdict in [
            ("sensors/bob/1 --as ada", "sensors/bob/1", "denied"),
            ("bob/1 --topic sensors --as ada", "sensors", "denied"),
            ("sensors/ada/1 --topic sensors --as ada --payload '{\"t\": 1}'", "sensors/ada/1", "stored"),
            ("sensors/1 --payload {}", "sensors/1", "dropped"),
            ("strict/1 --payload {}", "strict/1", "refused"),
            ("strict.1 --exchange amq.topic --payload {}", "strict/1", "refused"),
            ("strict/1 --payload '{\"t\": -1}'", "strict/1", "dropped"),
        ]:
            with self.subTest(words):
                traced = self.json(f"braid trace message {words}")
                self.assertEqual((traced["name"], traced["verdict"]), (name, verdict), traced)
        self.assertNotRegex(self.sh("braid topic list -o name"), "dlq|dead")
        self.assertEqual(self.values("sensors"), [])


class Pools(CoreCase):
    def test_a_tenant_has_only_its_share_of_the_index_of_streams(self):
        self.start_secured("streams.max_index_size=4MiB")
        for tenant in ("red", "blue"):
            self.add_user(tenant, "allow all topic:*", tenant=tenant)
        self.assertEqual(self.http("PUT", "/streams/chat/1", b"hello", "red", TEXT)[0], 201)
        answers = []
        for number in range(8):
            self.sh(f"braid topic create blue.orders{number}")
            keys = "".join(f"{key:038}:x\n" for key in range(5000))
            self.kcat(f"-P -t orders{number} -K : {self.sasl('blue')}", input=keys)
            answers.append(self.http("GET", f"/streams/orders{number}/any?offset=-1", user="blue")[0])
            self.assertEqual(self.http("POST", "/streams/chat/1", b"more", "red", TEXT)[0], 204)
        self.assertEqual((answers[0], answers[-1]), (404, 507))
        self.assertIn('braid_pool_size{pool="stream_index_bytes"} 4194304', self.http("GET", "/metrics")[1])
        self.assertEqual(self.http("GET", "/healthz")[0], 200)

    def test_a_full_pool_is_a_health_problem(self):
        self.start("mqtt.max_retained_messages=2")
        for name in "ab":
            self.mosquitto("pub", None, f"-r -t {name} -m x")
        eventually(lambda: "the pool retained_messages is full" in self.http("GET", "/healthz")[1])
        self.assertIn('braid_pool_used{pool="retained_messages"} 2', self.http("GET", "/metrics")[1])
