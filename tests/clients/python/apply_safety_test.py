# Braid, Apache-2.0.
"""`braid apply` destroys nothing by omission, and no reference or placeholder becomes a secret."""
import base64
import hmac
import json
import time
import urllib.error
import urllib.request

import yaml

import kafka_requests
from broker import HOST
from command_case import CommandCase

NOTHING = "# Nothing is declared.\n"
SECRET = "the real secret, which has over 32 bytes"
REFERENCE = "${env:THE_SIGNING_SECRET_OF_THIS_BROKER}"


class ApplyCase(CommandCase):
    def setUp(self):
        super().setUp()
        self.start()

    def apply(self, text, options="", code=0):
        return self.sh(f"braid apply -f - {options}", code, input=text)

    def exported(self, section):
        return (yaml.safe_load(self.sh(f"braid export {section}")) or {}).get(section, [])

    def needs_the_flag(self, text, reason):
        before = self.sh("braid export")
        for options in ("", "--dry-run", "--prune"):
            self.assertRegex(self.apply(text, options, 1), f"can delete messages: .*{reason}.*--delete-messages")
        self.assertRegex(self.apply(text, "--dry-run --delete-messages"), f"! .*{reason}")
        self.assertEqual(self.sh("braid export"), before)
        self.apply(text, "--delete-messages")
        self.assertRegex(self.apply(text), "^0 created, 0 updated")


class Omissions(ApplyCase):
    def test_a_change_of_a_topic_that_can_delete_records_needs_the_flag(self):
        for number, (before, after, reason) in enumerate([
            ("retention.ms=-1", {}, "sooner"),
            ("cleanup.policy=compact", {}, "sooner"),
            ("cleanup.policy=", {}, "sooner"),
            ("retention.ms=9000000", {"retention.ms": 8000000}, "sooner"),
            ("durability=sync", {"retention.bytes": 1 << 30}, "fewer bytes"),
            ("durability=sync", {"cleanup.policy": "compact"}, "newest record"),
            ("cleanup.policy=compact --config min.compaction.lag.ms=9", {"cleanup.policy": "compact"}, "sooner"),
            ("durability=os", {"durability": "memory"}, "restart"),
        ]):
            with self.subTest(before):
                self.sh(f"braid topic create t{number} --config {before}")
                self.needs_the_flag(yaml.dump({"topics": [{"name": f"t{number}", "config": after}]}), reason)

    def test_a_change_that_keeps_more_needs_no_flag(self):
        self.sh("braid topic create t --config retention.ms=60000 --config retention.bytes=9999999")
        self.assertIn("1 updated", self.apply("topics: [{name: t}]"))
        self.assertIn("1 updated", self.apply("topics: [{name: t, config: {retention.ms: -1}}]"))

    def test_a_default_that_kafka_has_set_counts(self):
        kafka_requests.set_default(self.broker, "log.retention.ms", "60000")
        self.sh("braid topic create t --config retention.ms=3600000")
        self.needs_the_flag("topics: [{name: t}]", "sooner")

    def test_a_lower_default_needs_the_flag_where_it_applies_to_something(self):
        self.sh("braid topic create own --config retention.ms=-1")
        self.apply("settings: {topic_defaults.retention: 3d, mqtt.retained_expiry: 3d}")
        self.sh("braid topic create plain; braid mqtt pub state/pump on --retain")
        self.needs_the_flag("settings: {topic_defaults.retention: 2d}", "topic plain")
        self.needs_the_flag("settings: {mqtt.retained_expiry: 2d}", "retained")

    def test_a_policy_that_tightens_a_queue_needs_the_flag(self):
        def policy(name, priority=0, **definition):
            return {"name": name, "pattern": "^jobs", "priority": priority,
                    "definition": {key.replace("_", "-"): value for key, value in definition.items()}}

        def policies(*each):
            return yaml.dump({"policies": list(each)})

        self.sh("braid exchange create x; braid queue create jobs")
        self.sh("braid amqp publish jobs first; braid amqp publish jobs second")
        self.apply(policies(policy("upper", 5, max_length=1, overflow="reject-publish"), policy("lower", max_length=1)))
        self.assertIn("kept policy / upper", self.apply(policies(policy("lower", max_length=1)), "--prune"))
        self.assertEqual(self.channel().queue_declare("jobs", passive=True).method.message_count, 2)
        self.needs_the_flag(policies(policy("upper", 5, max_length=1)), "queue / jobs drops")
        self.needs_the_flag(policies(policy("upper", 5, message_ttl=9000, dead_letter_exchange="x")), "message-ttl")
        self.needs_the_flag(policies(policy("upper", 5, message_ttl=9000)), "dead-letter exchange")

    def test_a_link_that_begins_to_free_a_topic_needs_the_flag(self):
        self.sh("braid topic create sensors")
        link = {"name": "up", "to": f"http://{HOST}:{self.broker.ports['http']}", "push": ["sensors"], "paused": True,
                "prefix": "copy."}
        self.apply(yaml.dump({"links": [link]}))
        self.needs_the_flag(yaml.dump({"links": [link | {"free_forwarded": True}]}), "topic sensors")

    def test_what_an_operator_has_stopped_stays_stopped(self):
        def declared(user=None, rule=None, link=None):
            return yaml.dump({
                "users": [{"name": "ada", "roles": ["staff"], **(user or {})}],
                "rules": [{"name": "r", "sql": 'SELECT * FROM "a/#"', **(rule or {})}],
                "links": [{"name": "up", "to": f"http://{HOST}:{self.broker.ports['http']}", "push": ["t"],
                           "prefix": "copy.", **(link or {})}]})

        def stops():
            user, rule, link = (self.exported(section)[0] for section in ("users", "rules", "links"))
            return [user.get("disabled"), user.get("tenant"), rule.get("enabled"), link.get("paused")]

        self.apply(declared({"disabled": True, "tenant": "plant"}, {"enabled": False}, {"paused": True}))
        self.assertIn("3 unchanged", self.apply(declared()))
        self.assertIn("3 updated", self.apply(declared({"roles": []}, {"about": "new"}, {"rate": "1MiB"})))
        self.assertEqual(stops(), [True, "plant", False, True])
        self.apply(declared({"disabled": False, "tenant": ""}, {"enabled": True}, {"paused": False}))
        self.assertEqual(stops(), [None] * 4)

    def test_a_resource_stays_until_its_last_owner_prunes_it(self):
        shared, prune = "topics: [{name: shared}]", "--prune --delete-messages"
        self.apply(shared, "--owner a")
        self.apply(shared, "--owner b")
        self.assertIn("kept topic shared: the owner b declares it", self.apply(NOTHING, f"--owner a {prune}"))
        self.assertNotIn("kept", self.apply(NOTHING, f"--owner a {prune}"))
        self.apply("users: [{name: from-another-file}]", "--owner b")
        self.assertEqual(len(self.exported("topics")), 1)
        self.assertIn("deleted topic shared", self.apply(NOTHING, f"--owner b {prune}"))

    def test_pruning_keeps_the_ways_of_delayed_messages_and_dead_letters(self):
        policy = "policies: [{name: p, pattern: limited, definition: {max-length: 1, dead-letter-exchange: %s}}]\n"
        queues = "queues: [{name: out}, {name: limited}, {name: work, arguments: {x-dead-letter-exchange: own}}]\n"
        names = ("late", "own", "of-policy", "plain")
        exchanges = [{"name": name, "type": "fanout"} for name in names]
        exchanges[0].update(type="x-delayed-message", arguments={"x-delayed-type": "fanout"})
        bindings = [{"source": name, "destination": "out"} for name in names]
        self.apply(queues + policy % "of-policy" + yaml.safe_dump({"exchanges": exchanges, "bindings": bindings}))
        self.assertIn("2 deleted, 4 unchanged, 6 kept", self.apply(queues + policy % "of-policy", "--prune"))
        self.assertEqual({each["source"] for each in self.exported("bindings")}, set(names[:3]))
        self.needs_the_flag(queues + policy % "missing", "loses its dead-letter exchange")

    def test_pruning_keeps_what_the_resources_of_another_owner_would_go_with(self):
        self.apply("users: [{name: ada}]\nqueues: [{name: jobs}]", "--owner a")
        self.apply("acls: [{effect: deny, subject: 'user:ada', operations: [read], resource: 'topic:t'}]\n"
                   "bindings: [{source: amq.topic, destination: jobs, routing_key: k}]", "--owner b")
        self.assertIn("0 deleted, 0 unchanged, 2 kept", self.apply(NOTHING, "--owner a --prune --delete-messages"))
        self.apply(NOTHING, "--owner b --prune")
        self.assertIn("2 deleted", self.apply(NOTHING, "--owner a --prune --delete-messages"))


class Secrets(ApplyCase):
    def setUp(self):
        super().setUp()
        self.env[REFERENCE[6:-1]] = SECRET

    def request(self, method, path, body=None, **headers):
        request = urllib.request.Request(f"http://{self.env['BRAID_BROKER']}{path}", body and json.dumps(body).encode(),
                                         {"Content-Type": "application/json", **headers}, method=method)
        try:
            answer = urllib.request.urlopen(request, timeout=30)
        except urllib.error.HTTPError as refusal:
            answer = refusal
        return answer.status, answer.read().decode()

    def accepts_tokens_of(self, key, **claims):
        def encoded(data):
            return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

        claims = {"sub": "zed", "exp": int(time.time()) + 600, **claims}
        signed = encoded(b'{"alg":"HS256"}') + "." + encoded(json.dumps(claims).encode())
        token = signed + "." + encoded(hmac.digest(key.encode(), signed.encode(), "sha256"))
        return self.request("GET", "/api/whoami", Authorization="Bearer " + token)[0] == 200

    def test_the_commands_resolve_references(self):
        (self.here / "key").write_text(SECRET + " in a file\r\n")
        issuers = "[{issuer: 'https://idp.invalid', secret: '${file:key}'}]"
        for change in [lambda name, value: self.apply(f"settings:\n  {name}: {value}\n"),
                       lambda name, value: self.sh(f'braid settings set {name} "$VALUE"') or value]:
            self.start()
            for name, value in [("security.jwt.secret", REFERENCE), ("security.jwt.issuers", issuers)]:
                self.env["VALUE"] = value
                self.assertNotIn(SECRET, change(name, value))
            self.assertEqual([self.accepts_tokens_of(SECRET), self.accepts_tokens_of(REFERENCE),
                              self.accepts_tokens_of(SECRET + " in a file", iss="https://idp.invalid")],
                             [True, False, True])

    def test_a_secret_setting_is_compared_and_never_printed(self):
        text = f"settings:\n  security.jwt.secret: {SECRET}\n  security.jwt.keys: /none?token=the real key\n"
        self.assertNotIn("the real", self.apply(text, "--dry-run") + self.apply(text, "--dry-run -o json"))
        text = f"settings:\n  security.jwt.secret: {REFERENCE}\n"
        self.apply(text)
        self.assertIn("1 unchanged", self.apply(text))
        self.env[REFERENCE[6:-1]] = SECRET + "!"
        self.assertEqual(self.apply(text, "--dry-run").splitlines()[:2],
                         ["~ setting security.jwt.secret", '    + value: "(secret)"'])
        self.assertEqual(self.sh("braid export settings"),
                         "# The setting security.jwt.secret is omitted, because it has a secret.\n")

    def test_an_empty_list_is_no_secret(self):
        self.sh("braid settings set security.jwt.issuers '[]'")
        self.assertEqual(self.sh("braid export settings"), "")

    def test_a_placeholder_in_an_old_export_is_no_value(self):
        text = "settings: {security.jwt.secret: (secret)}"
        self.assertIn("in place of a secret", self.apply(text, code=1))
        self.sh(f"braid settings set security.jwt.secret '{SECRET}'")
        self.assertIn("1 unchanged", self.apply(text))
        self.assertTrue(self.accepts_tokens_of(SECRET))

    def test_no_route_takes_a_reference_or_a_placeholder_as_a_secret(self):
        self.sh("braid user create ada --no-password")
        own = f"http://{self.env['BRAID_BROKER']}"
        for text in ("(secret)", "[hidden]", REFERENCE, "${file:/run/secrets/key}"):
            for method, path, body in [
                ("PATCH", "/api/v1/settings", {"settings": {"security.ldap.bind_password": text}}),
                ("PATCH", "/api/v1/settings", {"settings": {"security.http.url": text}}),
                ("POST", "/api/v1/users", {"name": "bob", "password": text}),
                ("PATCH", "/api/v1/users/ada", {"password": text}),
                ("POST", "/api/v1/users/ada/secret-key", {"secret_key": text}),
                ("PUT", "/api/users/ada", {"password": text, "tags": ""}),
                ("POST", "/api/definitions", {"users": [{"name": "bob", "password": text, "tags": ""}]}),
                ("PUT", "/api/v1/links/up", {"to": own, "user": "u", "password": text, "push": ["t"]}),
                ("PUT", "/api/v1/mirrors/m", {"from": own, "topics": "t", "user": "u", "password": text}),
                ("PUT", "/ext/connect/v1/connectors/c", {"name": "c", "type": "webhook", "from.topics": "t", "url": own,
                                                         "token": text if text[0] != "$" else "Bearer " + text}),
            ]:
                with self.subTest(text=text, path=path):
                    status, answer = self.request(method, path, body)
                    self.assertEqual(status, 400, answer)
                    self.assertRegex(answer, "in place of a secret|not resolved|whole value|hidden value")
        self.assertIn("in place of a secret", self.sh("braid settings show --set 'cluster.secret=(secret)'", 1))

    def test_monitoring_sees_no_key_in_a_connector_s_url(self):
        own = self.env["BRAID_BROKER"]
        self.sh("braid user create eve --role monitoring --password-file -", input="her password")
        connector = {"name": "c", "type": "webhook", "from.topics": "t", "headers.X-Team": "CANARY",
                     "url": f"http://{own}/hooks/CANARY?code=CANARY-CODE&id=CANARY"}
        self.assertEqual(self.request("PUT", "/ext/connect/v1/connectors/c", connector)[0], 201)
        login = "Basic " + base64.b64encode(b"eve:her password").decode()
        for path in ("/v1/connectors", "/v1/connectors/c", "/connectors/c/config", "/connectors?expand=info"):
            status, answer = self.request("GET", "/ext/connect" + path, Authorization=login)
            self.assertEqual((status, "CANARY" in answer, f"http://{own}/" in answer), (200, False, True), answer)
        self.assertNotIn("CANARY-CODE", self.sh("braid export"))
