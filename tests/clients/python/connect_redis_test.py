# Braid, Apache-2.0.
#
# The sink for Redis, against Redis; in the long suite against Valkey too.
import json
import subprocess

from broker import HOST, eventually
from connect_case import free_port, reading
from databases import BROUGHT, PASSWORD, Database, DatabaseCase, output_of


class Redis(Database):
    def __init__(self):
        self.prepare()
        self.tls_port = free_port()
        settings = {"bind": HOST, "port": self.port, "dir": self.folder, "save": "", "appendonly": "yes", "appendfsync": "no",
                    "requirepass": PASSWORD, "tls-port": self.tls_port, "tls-cert-file": self.identity.certificate,
                    "tls-key-file": self.identity.key, "tls-ca-cert-file": self.authority.certificate}
        words = [word for name, value in settings.items() for word in (f"--{name}", value)]
        super().__init__([BROUGHT / "valkey/bin/valkey-server" if BROUGHT else "redis-server", *words], self.port, self.answers)
        self.start()

    def client_command(self, *words):
        return ["redis-cli", "-h", HOST, "-p", str(self.port), "-a", PASSWORD, "--no-auth-warning", "-e", *words]

    def ask(self, *words):
        return json.loads(output_of(*self.client_command("--json", *words)))

    def ping(self):
        self.ask("DBSIZE")

    def settings(self):
        return {"host": HOST, "port": self.port, "password": PASSWORD}


class Sink(DatabaseCase):
    TYPE, make_server = "redis", Redis

    def setUp(self):
        super().setUp()
        self.ask = self.server.ask
        self.ask("FLUSHALL")

    def entries(self, stream):
        return [dict(zip(fields[::2], fields[1::2])) for _, fields in self.ask("XRANGE", stream, "-", "+")]

    def test_a_stream_gets_payloads_or_fields_and_keeps_the_newest(self):
        hostile = "a\r\nFLUSHALL\r\n\0"
        self.sink("plain", ["one", hostile])
        self.assertEqual(self.entries("plain"), [{"value": "one"}, {"value": hostile}])
        self.sink("fields", map(reading, range(5)), key="s", max_length=2, fields={"n": "${payload.n}", "of": "${key}"})
        self.assertEqual(self.entries("s"), [{"n": "3", "of": "device-3"}, {"n": "4", "of": "device-4"}])

    def test_a_url_names_the_server_and_the_database(self):
        self.assert_takes_url("redis://:{password}@{host}:{port}/2")
        self.assertEqual(self.ask("-n", "2", "XLEN", "by-url"), 1)

    def test_lists_and_sets(self):
        self.sink("list", "abcab", into="list", max_length=4, database=3)
        self.assertEqual(self.ask("-n", "3", "LRANGE", "list", "0", "-1"), list("bcab"))
        self.sink("set", "abcab", into="set", value="<${payload}>")
        self.assertCountEqual(self.ask("SMEMBERS", "set"), ["<a>", "<b>", "<c>"])

    def test_hashes_and_strings_end_with_their_tombstone_or_their_time(self):
        records = [("a", '{"t": 1, "s": "x"}'), ("b", '{"t": 2}'), ("a", '{"t": 3.5}'), ("b", None)]
        self.sink("hash", records, into="hash", key="h:${key}", ttl="1h")
        self.sink("string", records, into="string", key="s:${key}")
        self.assertCountEqual(self.ask("KEYS", "*"), ["h:a", "s:a"])
        self.assertEqual((self.ask("HGETALL", "h:a"), self.ask("GET", "s:a")), ({"t": "3.5", "s": "x"}, '{"t": 3.5}'))
        self.assertEqual((self.ask("TTL", "s:a"), 3000 < self.ask("TTL", "h:a") <= 3600), (-1, True))

    def test_a_null_deletes_the_field_of_a_hash(self):
        self.sink("hash", ['{"a": 1, "b": 2, "c": 3}', '{"a": null, "c": "null"}'], into="hash", key="h")
        self.assertEqual(self.ask("HGETALL", "h"), {"b": "2", "c": "null"})

    def test_a_channel_reaches_its_subscriber(self):
        with subprocess.Popen(["timeout", "60", *self.server.client_command("SUBSCRIBE", "news")], stdout=subprocess.PIPE, text=True) as listener:
            lines = lambda count: [listener.stdout.readline().strip() for _ in range(count)]
            lines(3)
            self.sink("news", ["hello"], into="channel")
            got = lines(3)
            listener.terminate()
        self.assertEqual(got, ["message", "news", "hello"])

    def test_a_key_of_another_type_makes_a_dead_letter_and_with_positions_nothing_comes_twice(self):
        self.ask("SET", "taken", "x")
        self.sink("mixed", [("l", "1"), ("taken", "2"), (None, "3"), ("l", "4")], into="list", key="${key}", positions="at", max_length=9)
        self.assertIn("its key is a string", dict(self.dead_letters("mixed", 2))[b"2"])
        self.read_again("mixed")
        self.assertEqual(self.ask("LRANGE", "l", "0", "-1"), ["1", "4"])
        self.assertCountEqual([value for value, _ in self.dead_letters("mixed", 4)], [b"2", b"3"] * 2)

    def test_long_keys_stay_apart_and_those_that_lack_a_part_are_dead_letters(self):
        rows = [json.dumps({"id": each}) for each in (2**64 - 1, 2**64 - 2, None, 2**63 - 1)] + ['{"n": 1}']
        self.sink("wide", rows, into="hash", key="h:${payload.id}${coalesce(payload.more, '')}")
        self.assertCountEqual(self.ask("KEYS", "*"), [f"h:{each}" for each in (2**64 - 1, 2**64 - 2, 2**63 - 1)])
        self.sink("added", ["{}", "{}"], into="list", key="l:${payload.id}")  # there none takes another's place
        self.assertEqual(self.ask("LRANGE", "l:", "0", "-1"), ["{}", "{}"])

    def test_a_key_of_another_type_gets_no_end_and_is_not_deleted(self):
        self.ask("SET", "taken", "x")
        self.sink("ending", [("taken", "1"), ("l", "2")], into="list", key="${key}", ttl="1h")
        self.assertEqual((self.ask("TTL", "taken"), self.ask("TTL", "l") > 0), (-1, True))
        self.sink("deleting", [("taken", None)], into="hash", key="${key}")
        self.assertEqual(self.ask("GET", "taken"), "x")

    def test_no_message_writes_a_position(self):
        self.sink("forged", [("at:forged:forged:1", "999 9999999999999")], into="string", key="${key}", positions="at")
        self.assertEqual(self.ask("KEYS", "*"), ["at:forged:forged:0"])

    def test_a_full_server_is_waited_for(self):
        self.sink("full", ["a"], into="list")
        self.ask("CONFIG", "SET", "maxmemory", "1")
        self.produce("full", ["b"])
        self.wait_for("full", lambda status: "OOM" in status["error"])
        self.ask("CONFIG", "SET", "maxmemory", "0")
        self.drained("full")
        self.assertEqual(self.ask("LRANGE", "full", "0", "-1"), ["a", "b"])

    def test_users_tls_and_mistakes(self):
        probe = lambda **more: self.probe(self.sink_settings("secured", **more))
        client = self.server.client
        tls = self.server.tls(certificate=client.certificate, key=client.key) | {"port": self.server.tls_port}
        self.assertIn("WRONGPASS", probe(password="wrong"))
        self.assertIn("NOAUTH", probe(password=""))
        self.assertIn("certificate", probe(**tls | {"tls.ca": self.server.stranger.certificate}))
        self.assertIn("stream or a list", probe(into="hash", max_length=1))
        self.ask("ACL", "SETUSER", "writer", "on", ">word", "~*", "+@all")
        self.sink("secured", ["a"], user="writer", password="word", **tls)
        self.assertEqual(self.entries("secured"), [{"value": "a"}])

    def test_a_frozen_server_is_given_up_within_the_timeout(self):
        self.sink("frozen", ["a"], into="list", positions="at", timeout="1s")
        self.assert_gives_up_on_frozen_server("frozen", "b", "does not answer")
        self.assertEqual(self.ask("LRANGE", "frozen", "0", "-1"), ["a", "b"])

    def test_a_connector_that_is_deleted_waits_no_longer_for_a_frozen_server(self):
        with self.server.frozen():
            self.apply(self.sink_settings("gone", timeout="1h"))
            eventually(self.has_thread)
            self.braid("connect", "delete", "gone", "--yes")
            eventually(lambda: not self.has_thread(), "the end of its thread")

    def test_kill_the_target(self):
        self.sink("loaded", partitions=4, positions="at", tasks=2)
        self.kill_the_target("loaded", "loaded", self.server, lambda: [json.loads(each["value"])["n"] for each in self.entries("loaded")], once=True)

    def test_each_example_runs(self):
        self.produce(self.topic("sensors"), map(reading, range(20)))
        for preset in ("redis", "valkey", "dragonfly"):
            self.drained(self.example(preset, name=preset, host=HOST, port=self.server.port, **{"from.start": "earliest"}))
        self.assertEqual(self.entries("readings"), [{"device": f"device-{n % 16}", "t": str(n)} for n in range(20)])
        self.assertEqual(self.ask("HGET", "device:device-1", "t"), "17")
        self.assertEqual(self.ask("LRANGE", "recent:device-1", "0", "-1"), ["1", "17"])
