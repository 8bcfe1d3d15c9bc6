# Braid, Apache-2.0.
#
# The command line does what people who know other tools try first.
import contextlib
import os
import pty
import subprocess

from command_case import BINARY, CommandCase


class Habits(CommandCase):
    def test_a_file_comes_as_an_operand_or_with_f(self):
        self.start()
        (self.here / "rule.yaml").write_text('{name: all, sql: SELECT * FROM "a"}')
        self.assertRegex(
            self.sh("braid rule apply rule.yaml; braid rule apply -f - < rule.yaml"), "(?s)created.*unchanged"
        )
        for noun in ("rule", "connect"):
            for words in ("", "rule.yaml -f rule.yaml"):
                self.assertIn("either FILE or -f FILE", self.sh(f"braid {noun} apply {words}", 2))

    def test_topics_are_listed_and_described_briefly(self):
        self.start()
        for option in ("--replicas 3", "--replication-factor=3", "-r 3"):
            self.assertIn("replication is cluster-wide", self.sh(f"braid topic create orders {option}", 2))
        self.sh("braid topic create orders --config retention.ms=1000000; braid produce orders a b c")
        self.commit("billing", "orders", 1)
        self.assertRegex(self.sh("braid topic list --no-headers"), r"^orders +1 +3 +\d+ ?B +retention.ms=1000000\n$")
        for form in ("--all", "-o name", "-o json"):
            self.assertIn("__consumer_offsets", self.sh(f"braid topic list {form}"))
        self.assertRegex(
            self.sh("braid topic describe orders"), r"(?s)\nPARTITION .*\nSETTING +VALUE\nretention.ms +1000000 +set\n$"
        )
        self.assertIn("cleanup.policy", self.sh("braid topic describe orders --all"))

    def test_tail_shows_a_kafka_records_own_key_and_says_what_it_leaves_out(self):
        self.start()
        self.sh("braid topic create orders")
        tail = self.begin("braid tail orders/# -f '%t [%k] %v\\n'")
        tail.says("those of an AMQP queue need --queue")
        self.kcat("-P -t orders -K:", input="user#7:first\n:second\n")
        tail.says("orders [user#7] first\norders [] second\n")

    def test_a_trim_deletes_what_its_question_named(self):
        self.start()
        self.sh("braid topic create orders -p 1; braid produce orders a b c")
        ours, theirs = pty.openpty()
        words = [BINARY, "topic", "trim", "orders", "--before", "end"]
        process = subprocess.Popen(words, env=self.env, stdin=theirs, stdout=theirs, stderr=theirs)
        os.close(theirs)
        with open(ours, "r+b", buffering=0) as terminal:
            shown = b""
            while not shown.endswith(b"[y/N] "):
                shown += terminal.read(1000)
            self.assertIn(b"Delete 3 records of orders?", shown)
            self.sh("braid produce orders d")
            terminal.write(b"y\n")
            self.assertEqual(process.wait(), 0)
        self.assertEqual(self.json("braid topic describe orders")["partitions"][0]["log_start"], 3)

    def test_what_must_be_new_replaces_nothing(self):
        self.start()
        (self.here / "rule.yaml").write_text('{name: all, sql: SELECT * FROM "a"}')
        (self.here / "sink.yaml").write_text("{name: all, type: jsonl, from.topics: a}")
        policy = "policy set all --pattern a --define max-length=1"
        for command in (policy, "rule apply rule.yaml", "connect apply sink.yaml"):
            self.sh(f"braid {command} --new; braid {command}")
            again = self.tries(f"braid {command} --new")
            self.assertEqual((again.returncode != 0, "already" in again.stderr), (True, True), again.stderr)
        self.assertRegex(self.sh("braid vhost create a; braid vhost create a"), "created vhost a\n.*exists already")

    def create_user_on_terminal(self, *typed):
        ours, theirs = pty.openpty()
        process = subprocess.Popen(
            [BINARY, "user", "create", "ada"], env=self.env, stdin=theirs, stdout=theirs, stderr=theirs
        )
        os.close(theirs)
        shown, answers = b"", list(typed)
        with open(ours, "r+b", buffering=0) as terminal, contextlib.suppress(OSError):  # A terminal ends with EIO.
            while piece := terminal.read(1000):
                shown += piece
                if answers and shown.endswith(b": "):
                    terminal.write(answers.pop(0) + b"\n")
        return process.wait(), shown.decode()

    def test_a_password_is_asked_for_twice_and_never_shown(self):
        self.start()
        code, shown = self.create_user_on_terminal(b"first secret", b"second secret")
        self.assertEqual((code, "the passwords differ" in shown, "secret" in shown), (1, True, False), shown)
        code, shown = self.create_user_on_terminal(b"a long secret", b"a long secret")
        self.assertEqual((code, "created user ada" in shown, "secret" in shown), (0, True, False), shown)
        self.assertIn("--password-file", self.sh("braid user create bob < /dev/null", 2))
        self.sh("echo x > new; BRAID_USER=ada BRAID_PASSWORD='a long secret' braid user password new")

    def test_schemas_of_all_languages(self):
        self.start()
        for name, text in {
            "a.avsc": '"int"',
            "b.avsc": '"string"',
            "c.json": '{"type": "object", "properties": {}}',
            "d.proto": 'syntax = "proto3"; message D { int32 n = 1; }',
            "e.proto": 'syntax = "proto3"; import "d.proto"; message E { D d = 1; }',
        }.items():
            (self.here / name).write_text(text)
        self.sh("set -e; for file in a.avsc c.json d.proto; do braid schema register ${file%.*} $file; done")
        self.sh("braid schema register e e.proto --reference d.proto=d:1")
        self.assertEqual(
            [it["type"] for it in self.json("braid schema list")], ["AVRO", "JSON", "PROTOBUF", "PROTOBUF"]
        )
        self.assertIn("message D", self.sh("braid schema show d"))
        checked = self.tries("braid schema check a b.avsc")
        self.assertEqual((checked.returncode, checked.stdout.splitlines()[0]), (1, "not compatible"))
        self.assertIn("incompatible", self.sh("braid schema register a b.avsc", 1))
        self.sh("braid schema compatibility a --set NONE; braid schema register a b.avsc")
        self.assertEqual(self.sh("braid schema compatibility a; braid schema compatibility"), "NONE\nBACKWARD\n")
        self.assertEqual(len(self.json("braid schema list --all --prefix a")), 2)
        self.sh("set -e; braid schema delete a; braid schema delete a --permanent")
        self.assertIn("not found", self.sh("braid schema show a", 4))

    def test_a_database_url_is_checked_without_showing_its_password(self):
        def validate(url, code, more=""):
            return self.sh(
                "braid connect validate --offline -f -",
                code,
                input=f"name: a\ntype: mysql\nfrom.topics: a\ntable: t\nurl: '{url}'\n{more}",
            )

        for url in ("mysql://u:p@h/d", "jdbc:mariadb://[::1]:3307/d?user=u&useSSL=true", "${env:DATABASE_URL}"):
            self.assertIn("valid", validate(url, 0))
        self.assertIn("valid", validate("mysql://u@h/d", 0, "password: ${env:PASSWORD}"))
        for url, problem in {
            "postgres://u:hunter2@h/d": "begins with mysql://",
            "mysql://u:hunter2/x@h/d": "percent form",
            "mysql://u:hunter2?x@h/d": "percent form",
            "mysql://u:hunter2%@h/d": "percent form",
            "mysql://u:hunter2@a,b/d": "one host",
            "mysql://u:hunter2@h/d?pool=5": "'pool' is not supported",
            "mysql://u:hunter2@h": "database: this option is required",
            "mysql://u:hunter2@h:99999/d": "port: expected",
        }.items():
            with self.subTest(url):
                said = validate(url, 1)
                self.assertIn(problem, said)
                self.assertNotIn("hunter2", said)
        self.assertIn("host: the option url sets this too", validate("mysql://u@h/d", 1, "host: other"))
