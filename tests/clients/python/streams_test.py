# Braid, Apache-2.0.
"""What streams add to their protocol: other clients, restarts, retention, limits, permissions and clusters."""

import contextlib
import http.client
import itertools
import json
import pathlib
import re
import socket
import threading
import time

import confluent_kafka

from broker import eventually
from streams_case import JSON, TEXT, StreamsCase, basic, events_of, producer
from tls_case import PATIENCE_S

CLOSED = {"Stream-Closed": "true"}
SCHEMA_CHECK = {"confluent.value.schema.validation": "true", "schema.payload.format": "bare"}


def data_of(events):
    return (data for name, data in events if name == "data")


class OtherProtocols(StreamsCase):
    def setUp(self):
        super().setUp()
        self.serve()

    def test_kafka_reads_all_streams_and_writes_to_one(self):
        self.expect(201, "PUT", "chat/a", '[{"n": 1}, 2]', JSON)
        self.expect(201, "PUT", "chat/b", "other", TEXT)
        live = data_of(self.follow("chat/a", "offset=now"))
        self.produce(self.at, "chat", ["12345678901234567890123", "not JSON"], {"compression.type": "zstd"}, key="a")
        self.assertEqual(json.loads(next(live))[0], 12345678901234567890123)
        self.assertEqual(self.whole_text("chat/a"), '[{"n": 1},2,12345678901234567890123,"not JSON"]')
        records = self.read(self.at, "chat")
        self.assertEqual(
            [(it.key(), it.value()) for it in records[:3]], [(b"a", b'{"n": 1}'), (b"a", b"2"), (b"b", b"other")]
        )
        self.assertIn(("braid.content-type", b"text/plain"), records[2].headers())

    def test_mqtt_reads_all_streams_and_writes_to_one(self):
        self.expect(201, "PUT", "mail/mail/ada", None, TEXT)
        client = self.subscriber(self.at, "mail/#")
        self.expect(204, "POST", "mail/mail/ada", "by HTTP, ", TEXT)
        self.expect(201, "PUT", "mail/plain-key", "no MQTT topic", TEXT)
        self.assertEqual([client.next()[:2] for _ in range(2)], [("mail/ada", "by HTTP, "), ("mail", "no MQTT topic")])
        client.publish("mail/ada", "by MQTT")
        eventually(lambda: self.whole_text("mail/mail/ada") == "by HTTP, by MQTT")

    def test_a_record_begins_a_stream_and_the_first_put_configures_it(self):
        self.at.braid("topic", "create", "chat")
        self.produce(self.at, "chat", ["1"], key="a")
        self.assertEqual(self.expect(200, "HEAD", "chat/a").headers["Content-Type"], "application/octet-stream")
        self.expect(201, "PUT", "chat/a", "2", JSON)
        self.expect(409, "PUT", "chat/a", None, TEXT)
        self.assertEqual(self.whole_text("chat/a"), "[1,2]")

    def test_a_closed_stream_takes_no_record_and_no_aborted_one_is_read(self):
        self.expect(201, "PUT", "chat/closed", "all", TEXT | CLOSED)
        self.expect(201, "PUT", "chat/open", "a", TEXT)
        writer = confluent_kafka.Producer(self.kafka(self.at, **{"transactional.id": "t"}))
        writer.init_transactions()
        for value, end in [("aborted", writer.abort_transaction), ("b", writer.commit_transaction)]:
            writer.begin_transaction()
            for key in ("open", "closed"):
                writer.produce("chat", value, key)
            writer.flush()
            end()
        self.expect(204, "POST", "chat/open", "c", TEXT)
        self.assertEqual((self.whole_text("chat/open"), self.whole_text("chat/closed")), ("abc", "all"))

    def test_a_content_type_from_kafka_cannot_add_a_header(self):
        self.at.braid("topic", "create", "chat")
        self.produce(self.at, "chat", ["x"], key="a", headers={"braid.content-type": "text/x\r\nSet-Cookie: a=b"})
        headers = self.expect(200, "GET", "chat/a").headers
        self.assertEqual((headers["Content-Type"], headers["Set-Cookie"]), ("application/octet-stream", None))

    def test_streams_stay_where_they_are_when_their_topic_grows(self):
        for number in range(20):
            self.expect(201, "PUT", f"chat/{number}", "old", TEXT)
        self.admin("PATCH", "/api/v1/topics/chat", {"partitions": 5})
        for number in range(20):
            self.expect(204, "POST", f"chat/{number}", " and new", TEXT)
            self.expect(201, "PUT", f"chat/new{number}", "new", TEXT)
            self.assertEqual(self.whole_text(f"chat/{number}"), "old and new")
        self.assertEqual({it.partition() for it in self.read(self.at, "chat")}, set(range(5)))

    def test_a_compacted_or_internal_topic_is_refused(self):
        self.admin("POST", "/api/v1/topics", {"name": "last", "config": {"cleanup.policy": "compact"}})
        self.assertIn("compacted", self.expect(409, "PUT", "last/a", None, TEXT).body)
        self.expect(404, "PUT", "__consumer_offsets/a", None, TEXT)
        self.expect(400, "PUT", "chat/" + "k" * 1025, None, TEXT)


class Durability(StreamsCase):
    def test_everything_outlives_a_kill(self):
        self.serve("kafka.default_partitions=3")
        middle = self.expect(201, "PUT", "chat/a", "one ", TEXT | {"Stream-TTL": "3600"}).headers["Stream-Next-Offset"]
        self.expect(200, "POST", "chat/a", "two ", TEXT | producer("p&,%", 0, 7) | {"Stream-Seq": "b"})
        self.expect(201, "PUT", "chat/fork", "fork", {"Stream-Forked-From": "/streams/chat/a", **TEXT, **CLOSED})
        self.expect(201, "PUT", "chat/gone", "x", TEXT)
        self.expect(204, "DELETE", "chat/gone")
        self.restart()
        self.assertEqual(self.expect(200, "HEAD", "chat/a").headers["Stream-TTL"], "3600")
        self.expect(204, "POST", "chat/a", "two ", TEXT | producer("p&,%", 0, 7))
        self.expect(403, "POST", "chat/a", "x", TEXT | producer("p&,%", 0, 6))
        self.expect(409, "POST", "chat/a", "x", TEXT | {"Stream-Seq": "a"})
        self.expect(409, "POST", "chat/fork", "x", TEXT)
        self.expect(404, "GET", "chat/gone")
        self.assertEqual(self.whole_text("chat/a", offset=middle), "two ")
        self.expect(204, "DELETE", "chat/a")
        self.restart()
        self.expect(410, "GET", "chat/a")
        self.assertEqual(self.whole_text("chat/fork"), "one two fork")
        self.expect(204, "DELETE", "chat/fork")
        eventually(lambda: self.http("GET", "/streams/chat/a").status == 404)

    def test_an_idle_stream_expires_without_a_tombstone(self):
        self.serve()
        self.expect(201, "PUT", "chat/idle", "x", TEXT | {"Stream-TTL": "1"})
        eventually(lambda: self.at.figure("streams") == 0)
        self.expect(201, "PUT", "chat/idle", "y", TEXT)
        self.assertEqual([each.value() for each in self.awaited(self.at, "chat", 2)], [b"x", b"y"])

    def test_reads_keep_a_stream_alive_over_a_restart_and_idleness_does_not(self):
        self.serve()
        for key in ("read", "idle"):
            self.expect(201, "PUT", f"chat/{key}", "x", TEXT | {"Stream-TTL": "6"})
        until = time.monotonic() + 9.5
        self.restart()
        while time.monotonic() < until:
            self.expect(200, "GET", "chat/read")
            time.sleep(0.2)
        self.restart()
        self.expect(200, "GET", "chat/read")
        self.expect(404, "GET", "chat/idle")

    def test_retention_shortens_a_stream_and_ends_an_idle_one(self):
        self.serve()
        self.expect(201, "PUT", "chat/idle", "x", TEXT)
        self.admin("POST", "/api/v1/topics/chat/trim", {"before": "end"})
        # The index learns of the new start of the log a moment later.
        eventually(lambda: self.http("GET", "/streams/chat/idle").status == 404)

        first = self.expect(201, "PUT", "chat/b", "1", JSON | {"Stream-TTL": "999"}).headers["Stream-Next-Offset"]
        second = self.expect(204, "POST", "chat/b", "2", JSON).headers["Stream-Next-Offset"]
        self.expect(204, "POST", "chat/b", "3", JSON)
        self.admin("POST", "/api/v1/topics/chat/trim", {"before": str(int(second.partition("_")[2]))})
        for _ in range(2):
            eventually(lambda: self.http("GET", f"/streams/chat/b?offset={first}").status == 410)
            self.assertEqual((self.whole_text("chat/b"), self.whole_text("chat/b", offset=second)), ("[3]", "[3]"))
            self.assertEqual(self.expect(200, "HEAD", "chat/b").headers["Stream-TTL"], "999")
            self.restart()

    def test_a_long_stream_among_others_is_read_whole_and_in_order(self):
        self.serve()
        self.at.braid("topic", "create", "chat")
        records = [{"key": f"k{number % 7}", "value": f"{number} "} for number in range(70_000)]
        self.produce(self.at, "chat", records, {"compression.type": "lz4", "batch.num.messages": 500})
        self.restart()
        self.assertEqual(self.whole_text("chat/k3").split(), [str(number) for number in range(3, 70_000, 7)])


class Limits(StreamsCase):
    def resident_mib(self):
        return (
            int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{self.at.process.pid}/status").read_text())[1])
            / 1024
        )

    def test_slow_readers_cost_bounded_memory_and_miss_nothing(self):
        self.serve()
        self.expect(201, "PUT", "chat/big", None, TEXT)
        for number in range(500):
            self.expect(204, "POST", "chat/big", f"{number:06}" * 20_000, TEXT)
        self.expect(204, "POST", "chat/big", None, CLOSED)
        before = self.resident_mib()
        readers = [self.follow("chat/big") for _ in range(20)]
        self.assertEqual("".join(data_of(readers[0])), "".join(f"{number:06}" * 20_000 for number in range(500)))
        # The other nineteen have 60 MB each to read.
        self.assertLess(self.at.figure('messages_sent_total{protocol="streams"}'), 500 + 19 * 200)
        if "asan" not in str(self.at.binary):
            self.assertLess(self.resident_mib() - before, 100)

    def test_a_full_index_refuses_messages_until_streams_are_deleted(self):
        self.serve("streams.max_index_size=64KiB")
        statuses = (self.http("PUT", f"/streams/chat/{number:0500}", "x", TEXT).status for number in range(1000))
        created = len(list(itertools.takewhile(lambda status: status == 201, statuses)))
        self.assertIn(created, range(50, 130))
        self.assertIn("streams.max_index_size", self.expect(507, "PUT", "chat/more", "x", TEXT).body)
        self.assertEqual(self.whole_text(f"chat/{0:0500}"), "x")
        for number in range(10):
            self.expect(204, "DELETE", f"chat/{number:0500}")
        self.expect(201, "PUT", "chat/more", "x", TEXT)

    def test_a_topic_with_too_many_keys_does_not_displace_other_streams(self):
        self.serve("streams.max_index_size=256KiB")
        self.expect(201, "PUT", "chat/a", "x", TEXT)
        self.at.braid("topic", "create", "wide")
        self.produce(self.at, "wide", [{"key": str(number), "value": "x"} for number in range(20_000)])
        self.expect(507, "GET", "wide/7")
        self.expect(204, "POST", "chat/a", "y", TEXT)

    def test_an_append_beyond_the_topics_limit_stores_nothing(self):
        self.serve()
        self.admin("POST", "/api/v1/topics", {"name": "chat", "config": {"max.message.bytes": 10_000}})
        self.expect(201, "PUT", "chat/a", None, JSON)
        self.expect(413, "POST", "chat/a", json.dumps(list(range(2000))), JSON)
        self.expect(400, "POST", "chat/a", json.dumps(list(range(10_001))), JSON)
        self.assertEqual(self.whole_text("chat/a"), "[]")

    def test_readers_count_as_clients_and_keep_no_operator_out(self):
        self.serve("limits.max_connections=700")
        self.expect(201, "PUT", "chat/a", None, TEXT)
        readers = [self.open("GET", "/streams/chat/a?offset=-1&live=sse")[1] for _ in range(705)]
        self.assertEqual([each.status for each in readers], [200] * 700 + [503] * 5)
        self.assertEqual(self.at.figure("streams"), 1)

    def test_a_setting_keeps_streams_from_creating_topics(self):
        self.serve("streams.auto_create_topics=false")
        self.expect(404, "PUT", "chat/a", None, TEXT)
        self.assertEqual(self.at.topics(), set())
        self.at.braid("topic", "create", "chat")
        self.expect(201, "PUT", "chat/a", None, TEXT)

    def test_a_topics_schema_check_applies_to_appends(self):
        self.serve()
        schema = json.dumps({"type": "object", "required": ["n"]})
        self.admin("POST", "/subjects/chat-value/versions", {"schemaType": "JSON", "schema": schema})
        self.admin("POST", "/api/v1/topics", {"name": "chat", "config": SCHEMA_CHECK})
        self.expect(201, "PUT", "chat/a", '{"n": 1}', JSON)
        self.expect(422, "POST", "chat/a", '[{"n": 2}, {"other": 3}]', JSON)
        self.assertEqual(self.whole_text("chat/a"), '[{"n": 1}]')

    def test_a_waiting_reader_does_not_hold_up_a_stop(self):
        self.serve("streams.long_poll_timeout=30s")
        self.expect(201, "PUT", "chat/a", None, TEXT)
        poller = http.client.HTTPConnection(self.at.host, self.at.ports["http"])
        poller.request("GET", "/streams/chat/a?offset=now&live=long-poll")
        events = self.follow("chat/a")
        next(events)
        self.assertEqual(self.at.stop(), 0)
        self.assertEqual(poller.getresponse().status, 503)


class Permissions(StreamsCase):
    def setUp(self):
        super().setUp()
        self.serve_secured("streams.cors_origins=https://app.example.com", "streams.long_poll_timeout=200ms")
        for stream in ("chat/ada/1", "chat/bob/1"):
            self.expect(201, "PUT", stream, stream, TEXT | basic("admin"))
        self.ada = self.user("ada", "write topic:chat", "replay mqtt:chat/ada/#", "write mqtt:chat/ada/#")

    def token(self, key, user="ada", **more):
        return self.admin("POST", "/api/v1/topics/chat/stream-tokens", {"key": key, **more}, user)["token"]

    def test_acls_apply_to_each_stream(self):
        self.expect(401, "GET", "chat/ada/1")
        self.expect(200, "GET", "chat/ada/1", None, self.ada)
        self.expect(204, "POST", "chat/ada/1", "x", TEXT | self.ada)
        for method in ("GET", "HEAD", "PUT", "DELETE"):
            for stream in ("chat/bob/1", "chat/bob/missing", "chat/%23", "chat/+/1"):
                self.expect(403, method, stream, None, TEXT | self.ada)
        self.expect(403, "PUT", "chat/ada/2", None, {"Stream-Forked-From": "/streams/chat/bob/1", **self.ada})
        reader = self.user("reader", "read topic:chat")
        self.expect(200, "GET", "chat/bob/1", None, reader)
        self.expect(403, "POST", "chat/bob/1", "x", TEXT | reader)
        self.expect(404, "PUT", "new/a", None, TEXT | self.user("writer", "write topic:new"))

    def test_a_fork_gives_no_access_to_its_source(self):
        self.expect(201, "PUT", "chat/ada/2", None, {"Stream-Forked-From": "/streams/chat/bob/1", **basic("admin")})
        self.expect(403, "GET", "chat/ada/2", None, self.ada)

    def test_a_tenant_has_streams_of_its_own(self):
        acme = self.user("eve", "all topic:*", tenant="acme")
        self.expect(404, "GET", "chat/ada/1", None, acme)
        self.expect(201, "PUT", "chat/ada/1", "of acme", TEXT | acme)
        self.expect(201, "PUT", "chat/fork", None, {"Stream-Forked-From": "/streams/chat/ada/1", **acme})
        self.assertEqual(self.whole_text("chat/fork", acme), "of acme")
        self.assertEqual(self.whole_text("chat/ada/1", self.ada), "chat/ada/1")
        self.assertEqual(self.expect(200, "GET", f"chat/ada/1?token={self.token('ada/1', 'eve')}").body, "of acme")

    def test_a_token_reads_one_stream_and_nothing_else(self):
        token = self.token("ada/1")
        bearer = {"Authorization": "Bearer " + token}
        self.assertEqual(self.expect(200, "GET", f"chat/ada/1?token={token}").body, "chat/ada/1")
        self.expect(200, "HEAD", "chat/ada/1", None, bearer)
        self.expect(401, "GET", f"chat/ada/2?token={token}")
        self.expect(401, "POST", f"chat/ada/1?token={token}", "x", TEXT)
        self.expect(401, "DELETE", "chat/ada/1", None, bearer)
        self.assertEqual(self.http("GET", "/api/v1/topics", None, bearer).status, 401)
        prefix, _, signature = token.split(".")
        for forged in (f"{prefix}.{self.token('ada/1', 'admin').split('.')[1]}.{signature}", token[:-2], "bst..", "x"):
            self.expect(401, "GET", f"chat/ada/1?token={forged}")
        self.admin("POST", "/api/v1/topics/chat/stream-tokens", {"key": "bob/1"}, "ada", 403)
        self.admin("POST", "/api/v1/topics/chat/stream-tokens", {"key": "ada/1", "seconds": 3601}, "ada", 400)
        self.restart()
        self.expect(200, "GET", f"chat/ada/1?token={token}")

    def test_a_token_ends_with_its_time_or_its_issuers_rights(self):
        short, long = self.token("ada/1", seconds=2), self.token("ada/1")
        self.assertEqual(list(data_of(self.follow("chat/ada/1", f"offset=-1&token={short}"))), ["chat/ada/1"])
        self.expect(401, "GET", f"chat/ada/1?token={short}")
        events = self.follow("chat/ada/1", f"offset=now&token={long}")
        self.admin("DELETE", "/api/v1/users/ada")
        self.expect(204, "POST", "chat/ada/1", "secret", TEXT | basic("admin"))
        self.assertEqual(list(data_of(events)), [])
        self.expect(401, "GET", f"chat/ada/1?token={long}")

    def test_cors_opens_streams_alone_and_the_cookie_counts_for_nothing(self):
        app, other = {"Origin": "https://app.example.com"}, {"Origin": "https://other.example.com"}
        for status, method, headers in [(204, "OPTIONS", app), (200, "GET", app | self.ada), (401, "GET", app)]:
            answer = self.expect(status, method, "chat/ada/1", None, headers)
            self.assertEqual(answer.headers["Access-Control-Allow-Origin"], app["Origin"])
            self.assertIsNone(answer.headers["Access-Control-Allow-Credentials"])
        self.assertIsNone(self.expect(204, "OPTIONS", "chat/ada/1", None, other).headers["Access-Control-Allow-Origin"])
        self.expect(403, "POST", "chat/ada/1", "x", TEXT | other | self.ada)
        answer = self.http("GET", "/api/v1/topics", None, app | self.ada)
        self.assertEqual((answer.status, answer.headers["Access-Control-Allow-Origin"]), (403, None))
        cookie = self.http("POST", "/api/v1/session", None, basic("admin")).headers["Set-Cookie"].partition(";")[0]
        self.assertEqual(self.http("GET", "/api/v1/topics", None, {"Cookie": cookie}).status, 200)
        self.expect(401, "GET", "chat/ada/1", None, {"Cookie": cookie})

    def test_any_origin_cannot_append_with_a_password_that_the_browser_adds(self):
        self.at.settings.append("streams.cors_origins=*")
        self.restart()
        page = {"Origin": "https://other.example.com"} | self.ada
        self.assertEqual(self.expect(200, "GET", "chat/ada/1", None, page).headers["Access-Control-Allow-Origin"], "*")
        self.expect(403, "POST", "chat/ada/1", "x", TEXT | page)


class Cluster(StreamsCase):
    def test_writers_and_readers_go_on_while_each_node_is_killed(self):
        nodes = self.formed("kafka.default_partitions=6")
        self.at, stopping, written, received = nodes[0], threading.Event(), {}, {}

        def on_any_node(attempt):
            for node in itertools.cycle(nodes):
                with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
                    if attempt(node):
                        return
                time.sleep(0.05)

        def append(key, body, headers):
            on_any_node(lambda node: self.http("POST", f"/streams/chat/{key}", body, headers, node).status < 300)

        def write(key):
            for number in itertools.takewhile(lambda _: not stopping.wait(0.01), itertools.count()):
                append(key, str(number), JSON | producer("writer", number))
                written[key] = number + 1
            append(key, None, CLOSED)

        def read(key):
            offset, pending = "-1", []

            def follow(node):
                nonlocal offset, pending
                _, response = self.open("GET", f"/streams/chat/{key}?live=sse&offset={offset}", node=node)
                for name, data in events_of(response):
                    if name == "data":
                        pending = json.loads(data)
                        continue
                    received[key] += pending
                    offset, pending = json.loads(data)["streamNextOffset"], []
                    if "streamClosed" in data:
                        return True
                return False

            on_any_node(follow)

        for key in range(12):
            self.expect(201, "PUT", f"chat/{key}", None, JSON, nodes[key % 3])
            written[key], received[key] = 0, []
        threads = [threading.Thread(target=work, args=[key], daemon=True) for key in written for work in (write, read)]
        for thread in threads:
            thread.start()

        def await_progress():
            before = dict(written)
            eventually(lambda: all(len(received[key]) > count + 20 for key, count in before.items()), lambda: written)

        for node in nodes:
            await_progress()
            node.kill()
            await_progress()
            self.whole(*self.start(node), *(each for each in nodes if each is not node))
        stopping.set()
        for thread in threads:
            thread.join(60)
        self.assertEqual(received, {key: list(range(count)) for key, count in written.items()})
        self.assertEqual([json.loads(self.whole_text(f"chat/{key}")) for key in written], list(received.values()))


class InBrowsersAndProxies(StreamsCase):
    def test_what_users_have_written_is_never_a_page_of_the_console_s_origin(self):
        self.serve()
        for key, media_type in (("page", "text/html"), ("picture", "image/svg+xml")):
            self.expect(201, "PUT", f"chat/{key}", "<form method=post></form>", {"Content-Type": media_type})
            self.assertIn("; sandbox", self.expect(200, "GET", f"chat/{key}").headers["Content-Security-Policy"])
        self.assertNotIn("sandbox", self.http("GET", "/").headers["Content-Security-Policy"])

    def test_a_proxy_does_not_buffer_events_and_can_name_its_own_address(self):
        self.serve()
        forwarded = {"X-Forwarded-Proto": "https", "X-Forwarded-Host": "app.test", "X-Forwarded-Prefix": "/braid/"}
        self.assertEqual(self.expect(201, "PUT", "chat/k", "Hello", TEXT | forwarded).headers["Location"],
                         "https://app.test/braid/streams/chat/k")
        with socket.create_connection((self.at.host, self.at.ports["http"]), PATIENCE_S) as connection:
            connection.sendall(b"GET /streams/chat/k?offset=-1&live=sse HTTP/1.0\r\n\r\n")
            self.assertIn(b"X-Accel-Buffering: no\r\n", iter(connection.makefile("rb").readline, b"\r\n"))

    def test_events_have_whole_characters_wherever_a_message_ends_and_a_reader_resumes(self):
        self.serve()
        text, offsets = "a\u00e9\u20ac\U0001f600\r\nz", {}
        self.expect(201, "PUT", "chat/k", None, TEXT)
        events, got = self.follow("chat/k"), ""
        next(events)
        for byte in text.encode():
            self.expect(204, "POST", "chat/k", bytes([byte]), TEXT)
            while (event := next(events))[0] == "data":
                got += event[1]
            offsets[json.loads(event[1])["streamNextOffset"]] = got
        self.assertEqual(got, text.replace("\r\n", "\n"))
        self.assertEqual(list(offsets), sorted(offsets))
        for offset, before in list(offsets.items())[:-1]:
            self.assertEqual(before + next(self.follow("chat/k", f"offset={offset}"))[1], got)
            self.assertEqual(before + self.whole_text("chat/k", offset=offset).replace("\r\n", "\n"), got)
