# Braid, Apache-2.0.
#
# `braid apply` and `braid export`. What they do is checked through Kafka, MQTT and AMQP clients where those can see it.
import confluent_kafka.admin
import pika
import yaml
from broker import HOST
from command_case import CommandCase

NOTHING = "# Nothing is declared.\n"
EVERYTHING = """\
settings:
  kafka.auto_create_topics: false
  topic_defaults: {retention: 720h}
  mqtt.auto_subscriptions: [{filter: news/#}]
topics:
  - name: orders
    partitions: 3
    config: {retention.ms: 3600000, cleanup.policy: delete}
  - name: 007
vhosts:
  - {name: plant, description: The plant, tags: [b, a], default_queue_type: quorum}
exchanges:
  - {name: events, vhost: plant, type: topic}
  - {name: by-header, type: headers}
queues:
  - {name: jobs, vhost: plant, arguments: {x-max-length: 100}}
  - {name: odd / name}
bindings:
  - {vhost: plant, source: events, destination: jobs, routing_key: jobs.#}
  - {vhost: plant, source: amq.direct, destination: events, destination_type: exchange}
  - {source: by-header, destination: odd / name, arguments: {x-match: all, text: "5", number: 5, real: 0.50}}
policies:
  - {name: limits, vhost: plant, pattern: ^jobs, apply_to: queues, definition: {message-ttl: 60000}}
  - {name: limits, type: operator, definition: {max-length: 1000}}
---
users:
  - {name: ada, password: "${env:ADA_PASSWORD}", roles: [devices]}
  - {name: bob, password: "${file:bob.txt}"}
acls:
  - {subject: "user:ada", operations: [publish, subscribe], resource: "mqtt:sensors/#"}
  - {effect: deny, subject: "role:devices", operations: [read], resource: "queue:jobs", vhost: plant}
quotas:
  - {user: ada, limits: {producer_byte_rate: 1MiB, request_percentage: 12.5}}
  - {tenant: plant, limits: {max_queues: unlimited}}
schemas:
  - subject: orders-value
    compatibility: FULL
    references: [{name: Money, subject: money}]
    schema: '{"type": "record", "name": "Order", "fields": [{"name": "total", "type": "Money"}]}'
  - {subject: money, schema: "${file:money.avsc}"}
connectors:
  - {name: archive, type: jsonl, from: {topics: [orders]}, path: "${topic}"}
rules:
  - name: hot
    sql: |
      SELECT payload.t AS t
      FROM "sensors/#" WHERE payload.t > 30
    actions:
      - publish: {name: alarms}
    tests:
      - {message: {topic: sensors/7, payload: {t: 35.5}}, rows: [{t: 35.5}]}
"""
MONEY = '{"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "long"}%s]}'


class Apply(CommandCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.env["ADA_PASSWORD"] = "first secret"
        (self.here / "git").mkdir()
        self.write("bob.txt", "of bob\n")
        self.write("money.avsc", MONEY % "")

    def write(self, name, text):
        (self.here / "git" / name).write_text(text)

    def apply(self, text, options="", code=0):
        self.write("all.yaml", text)
        return self.sh(f"braid apply -f git {options}", code)

    def topics(self):
        listed = self.kafka(confluent_kafka.admin.AdminClient).list_topics(timeout=30).topics
        return {name: len(topic.partitions) for name, topic in listed.items() if not name.startswith("_")}

    def can_log_in(self, user, password):
        return self.tries(f"mosquitto_pub -h {HOST} -p {self.broker.ports['mqtt']} -u {user} -P '{password}' "
                          "-t sensors/7 -n").returncode == 0

    def test_every_kind_is_created_and_a_second_run_changes_nothing(self):
        self.assertIn("26 created, 0 updated, 0 deleted, 0 unchanged", self.apply(EVERYTHING))
        self.assertLessEqual({"orders": 3, "007": 1}.items(), self.topics().items())
        self.assertEqual([self.can_log_in("ada", "first secret"), self.can_log_in("bob", "of bob")], [True, True])
        channel = pika.BlockingConnection(pika.ConnectionParameters(HOST, self.broker.ports["amqp"], "plant")).channel()
        channel.confirm_delivery()
        channel.basic_publish("events", "jobs.new", b"work")
        self.assertEqual(channel.basic_get("jobs")[2], b"work")
        channel = self.channel()
        channel.basic_publish("by-header", "", b"", pika.BasicProperties(headers={"text": 5, "number": 5}))
        self.assertEqual(channel.queue_declare("odd / name", passive=True).method.message_count, 0)

        written = self.json("braid topic describe _braid_apply")["partitions"]
        self.assertEqual(self.apply(EVERYTHING, "--prune"), "0 created, 0 updated, 0 deleted, 26 unchanged\n")
        self.assertEqual(self.json("braid topic describe _braid_apply")["partitions"], written)

    def test_an_export_changes_nothing_here_and_recreates_everything_elsewhere(self):
        self.apply(EVERYTHING)
        exported = self.sh("braid export")
        self.assertEqual(len(yaml.safe_load(exported)), 13)
        self.assertNotRegex(exported, "first secret|of bob|password|_braid_apply")
        self.assertRegex(self.apply(exported), "^0 created, 0 updated, 0 deleted")
        self.assertTrue(self.can_log_in("ada", "first secret"))
        self.start()
        self.apply(exported)
        self.assertEqual(self.sh("braid export"), exported)

    def test_a_dry_run_shows_the_differences_that_a_real_run_then_makes(self):
        self.assertIn("+ topic orders\n", self.apply(EVERYTHING, "--dry-run"))
        self.assertEqual(self.sh("braid export") + self.sh("braid topic list --search braid -o name"), "")
        self.apply(EVERYTHING)
        self.env["ADA_PASSWORD"] = "second secret"
        self.write("money.avsc", MONEY % ', {"name": "unit", "type": "string", "default": "EUR"}')
        edited = (EVERYTHING.replace("partitions: 3", "partitions: 4").replace("retention.ms: 3600000, ", "")
                  .replace(", request_percentage: 12.5", "").replace("> 30", "> 31").replace("${topic}", "x/${topic}")
                  .replace("60000", "70000").replace("720h", "31d").replace("The plant", "Our plant"))
        shown = self.apply(edited, "--dry-run")
        self.assertIn("~ topic orders\n    - partitions: 3\n    + partitions: 4\n"
                      '    - config.retention.ms: "3600000"\n', shown)
        self.assertIn("0 to create, 10 to update", shown)
        self.assertNotIn("second secret", shown)
        self.assertEqual(self.topics()["orders"], 3)
        self.assertIn("0 created, 10 updated", self.apply(edited))
        self.assertEqual(self.topics()["orders"], 4)
        self.assertTrue(self.can_log_in("ada", "second secret"))
        self.assertRegex(self.apply(edited), "^0 created, 0 updated")

    def test_an_error_is_reported_with_its_line_and_nothing_is_applied(self):
        self.apply("topics: [{name: wide, partitions: 4}]\nqueues: [{name: old}]\n"
                   "schemas: [{subject: s, schema: '\"string\"'}]")
        before = self.sh("braid export")
        self.write("a-valid.yaml", "topics: [{name: fine}]\nusers: [{name: fine}]\nsettings: {mqtt.slow_after: 9s}\n")
        for text, line, message in [
                ("topics:\n  - name: a\n    partitons: 3", 3, "did you mean 'partitions'"),
                ("topics:\n  - name: a\n    config:\n      retention.ms: soon", 4, "retention.ms"),
                ("topics: []\n---\n\ntopics:\n  - name: wide\n    partitions: 2", 6, "cannot be removed"),
                ("topics:\n  - name: fine", 2, "also declared at git/a-valid.yaml:1"),
                ("topics:\n  - name: a.b\n  - name: a_b", 3, "only in '.' and '_'"),
                ("topics:\n  - name: a\n    name: b", 3, "twice"),
                ("topics:\n  - {name: a}}", 2, ""),
                ("\ntopic: []", 2, "unknown section"),
                ("queues:\n  - name: old\n    type: quorum", 3, "cannot change"),
                ("queues:\n  - name: q\n    arguments: {x-max-length: many}", 3, "x-max-length"),
                ("queues:\n  - {name: q, vhost: nowhere}", 2, "vhost nowhere does not exist"),
                ("exchanges:\n  - {name: e, type: x-delayed-message}", 2, "x-delayed-type"),
                ("bindings:\n  - {source: amq.topic, destination: missing}", 2, "queue / missing does not exist"),
                ("policies:\n  - {name: p, definition: {max-lengt: 1}}", 2, "max-lengt"),
                ("users:\n  - name: u\n    password: hunter2", 3, "must be a reference"),
                ("users:\n  - name: u\n    password: ${env:NOT_SET}", 3, "NOT_SET is not set"),
                ("acls:\n  - subject: '*'\n    operations: [fly]\n    resource: topic:a", 3, "expected one of"),
                ("quotas:\n  - user: u\n    limits:\n      speed: 1", 4, "speed"),
                ("schemas:\n  - subject: s\n    schema: '\"int\"'", 3, "incompatible"),
                ("schemas:\n  - subject: t\n    schema: '\"inx\"'", 3, "inx"),
                ("connectors:\n  - name: c\n    type: jsonl\n    from: {topics: [a]}\n    colour: red", 5, "colour"),
                ("connectors:\n  - name: c\n    type: postgresql\n    password: hunter2", 4, "must be a reference"),
                ("rules:\n  - name: r\n    sql: SELEC 1", 3, "SELEC"),
                ("settings:\n  node.id: 4", 2, "per-node")]:
            with self.subTest(text):
                complaint = self.apply(text, code=1)
                self.assertRegex(complaint, rf"git/all.yaml:{line}: .*{message}(?s:.*)nothing was applied")
                self.assertNotIn("hunter2", complaint)
        self.assertEqual(self.sh("braid export"), before)

    def test_pruning_deletes_only_what_apply_created_and_no_messages_without_the_flag(self):
        self.sh("braid topic create 007; braid topic create foreign; braid user create bob --no-password")
        self.sh("echo 'users: [{name: eve}]' | braid apply -f - --owner other-team")
        self.apply(EVERYTHING)
        self.kcat("-P -t orders", input="kept\n")
        self.assertRegex(self.apply(""), "^0 created, 0 updated, 0 deleted")

        self.assertIn("is empty, so nothing is pruned", self.apply("", "--prune", 2))
        self.assertIn("kept topic orders: ", self.apply(NOTHING, "--prune"))
        self.assertEqual(self.kcat("-C -e -t orders"), "kept\n")
        left = yaml.safe_load(self.sh("braid export"))
        self.assertEqual(set(left), {"settings", "topics", "vhosts", "queues", "users"})
        self.assertEqual(left["settings"], {"topic_defaults.retention": "30d"})
        self.assertEqual([user["name"] for user in left["users"]], ["bob", "eve"])

        self.sh("braid queue create foreign --vhost plant")
        self.assertIn("kept vhost plant: the queue plant foreign", self.apply(NOTHING, "--prune --delete-messages"))
        self.assertEqual({name for name in self.topics() if "connect" not in name}, {"007", "foreign"})
        self.sh("braid queue delete foreign --vhost plant")
        self.assertIn("deleted vhost plant\n", self.apply(NOTHING, "--prune"))

    def test_a_topic_that_somebody_has_created_again_is_not_pruned(self):
        self.apply("topics: [{name: reused}]")
        self.sh("braid topic delete reused; braid topic create reused")
        self.apply(NOTHING, "--prune --delete-messages")
        self.assertIn("reused", self.topics())

    def test_pruning_does_not_take_away_what_the_files_refer_to(self):
        acl = "acls: [{subject: 'user:ada', operations: [read], resource: 'topic:a'}]\n"
        self.apply(acl + "users: [{name: ada}]")
        self.assertIn("all.yaml:1: it refers to the user ada", self.apply(acl, "--prune", 1))

    def test_a_change_that_the_broker_rejects_ends_the_run_and_the_next_run_completes_it(self):
        text = "topics:\n" + "".join(f"  - {{name: t{number}}}\n" for number in range(40))
        # Only the broker knows that it has no object store.
        tiered = text.replace("t20}", "t20, config: {remote.storage.enable: true}}")
        self.assertRegex(self.apply(tiered, code=1), r"all.yaml:22: topic t20: .*remaining changes were not made")
        self.apply(text)
        self.assertEqual(len(self.topics()), 40)
        self.assertRegex(self.apply(tiered, code=1), r"all.yaml:22: (?s:.*)nothing was applied")
        self.assertIn(" 40 deleted", self.apply(NOTHING, "--prune --delete-messages"))
