# Braid, Apache-2.0.
#
# HTTP with templates: against ClickHouse, and against servers of ours that hold requests to what the makers document.
import base64
import concurrent.futures
import hashlib
import hmac
import json
import ssl
import urllib.parse

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

import web_databases
from authority import Authority
from broker import HOST, eventually
from connect_case import free_port, reading
from connect_web_case import StandIn, WebCase, ask, lines_of

KEY = rsa.generate_private_key(65537, 2048)
PEM = KEY.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()
BASIC = "Basic " + base64.b64encode(b"braid:a pass:word").decode()
READINGS = [json.loads(reading(n)[1]) for n in range(40)]


def form_of(request):
    return dict(urllib.parse.parse_qsl(request.body.decode()))


class Templates(WebCase):
    def test_no_message_changes_the_shape_of_its_request(self):
        self.begin()
        self.produce("sensors", [('a/b?"c', '{\n"t": "\\"}"}'), ("..", "{}"), ("bytes", b"\xff"), ("last", '{"t": 12345678901234567890123}')])
        server = StandIn(self)
        name = self.run_example("webhook", url=server.url)
        first, last = server.requests
        self.assertEqual((first.method, first.path), ("POST", "/devices/a%2Fb%3F%22c/readings"))
        self.assertEqual(first.headers["Authorization"], "Bearer a-token")
        self.assertRegex(first.headers["Idempotency-Key"], r"^sensors\+0\+0\+\d{13}$")
        self.assertEqual(json.loads(first.body), {"text": 'a/b?"c has "} degrees', "reading": {"t": '"}'}})
        self.assertEqual(json.loads(last.body)["reading"], {"t": 12345678901234567890123})
        self.assertEqual([value for value, _ in self.dead_letters(name, 2)], [b"{}", b"\xff"])

    def test_a_message_that_would_leave_a_segment_of_its_path_empty_is_a_dead_letter(self):
        self.begin()
        refused = ["{}", '{"id": ""}', '{"id": null}']
        self.produce("sensors", [("k", each) for each in [*refused, '{"id": 18446744073709551615}']])
        server = StandIn(self)
        name = self.run_example("webhook", url=server.url, path="/things/${payload.id}?note=${payload.note}")
        self.assertEqual([each.path for each in server.requests], ["/things/18446744073709551615?note="])
        self.assertEqual([value.decode() for value, _ in self.dead_letters(name, 3)], refused)
        self.run_example("webhook", name="prefixed", url=server.url, path="/d-${payload.id}")
        self.assertEqual([each.path for each in server.requests[1:]], ["/d-", "/d-18446744073709551615"])
        search = StandIn(self, lambda request: {"items": [{"index": {"status": 201}}] * (request.body.count(b"\n") // 2)})
        self.run_example("opensearch", url=search.url, id="d-${payload.id}")
        self.assertEqual([line["index"]["_id"] for each in search.posted() for line in lines_of(each.body)[::2]], ["d-", "d-18446744073709551615"])
        self.produce("sensors", ["{}"], timestamp=-1)  # the usual id does without a time
        self.assertEqual(self.status(self.run_example("opensearch", name="usual", url=search.url))["messages"], 5)

    def test_batches_are_cut_by_path_and_count_and_a_refused_one_is_halved(self):
        self.begin(readings=40)
        taken = []
        def answer(request):
            numbers = json.loads(request.body)["all"]
            assert request.method == "PUT" and request.headers["Content-Encoding"] == "gzip" and len(numbers) <= 7
            assert {f"/{n // 20}" for n in numbers} == {request.path}
            return (418, "not 11") if 11 in numbers else taken.extend(numbers)
        name = self.run_example("webhook", url=StandIn(self, answer).url, path="${payload.n div 20}", request="array", method="PUT", body="${payload.n}",
                                envelope='{"all": $messages}', most_messages=7, compression="gzip", dead_statuses=418, **{"headers.Idempotency-Key": None})
        self.assertEqual(taken, [n for n in range(40) if n != 11])
        self.assertEqual(self.dead_letters(name, 1), [(reading(11)[1].encode(), "status 418: not 11")])

    def test_a_server_that_fails_now_and_then_gets_each_message_once(self):
        self.begin(readings=12)
        taken = []
        def answer(request):
            return {1: (429, ""), 4: (500, ""), 6: (503, "", {"Retry-After": 1})}.get(len(server.requests)) or taken.append(int(request.body))
        server = StandIn(self, answer)
        self.run_example("webhook", url=server.url, body="${payload.n}", content_type="text/plain")
        self.assertEqual(taken, list(range(12)))

    def test_a_batch_gets_through_a_quota_that_is_smaller(self):
        self.begin(readings=12)
        taken, quota = [], [0]
        def answer(request):
            if request.method == "GET":  # the probe of another try
                quota[0] = 4
            elif request.body == b"1":
                return 400, "never"
            elif quota[0] == 0:
                return 429, "", {"Retry-After": 3600}
            else:
                quota[0] -= 1
                taken.append(int(request.body))
        name = self.run_example("webhook", url=StandIn(self, answer).url, probe="/", body="${payload.n}", content_type="text/plain", timeout="500ms")
        self.assertEqual(list(dict.fromkeys(taken)), [0, *range(2, 12)])
        self.assertEqual([self.status(name)[each] for each in ("messages", "dead_letters")], [11, 1])

    def test_a_frozen_server_is_given_up(self):
        self.begin(readings=1)
        self.assert_gives_up_on_a_frozen_server("webhook")

    def test_tokens_of_oauth2_are_fetched_anew_before_they_run_out(self):
        self.begin(readings=1)
        def give_token(request):
            assert form_of(request) == {"grant_type": "client_credentials", "scope": "write all"}
            if request.headers["Authorization"] != "Basic " + base64.b64encode(b"braid:s%3Acret").decode():
                return 401, {"error": "invalid_client"}
            return {"access_token": f"t{len(tokens.requests)}", "expires_in": 0}
        tokens, server = StandIn(self, give_token), StandIn(self)
        login = {"url": server.url, "token": None, "user": "braid", "oauth2.url": tokens.url, "oauth2.scope": "write all"}
        self.assertIn("invalid_client", self.probe(self.example_settings("webhook", password="wrong", **login)))
        name = self.run_example("webhook", password="s:cret", **login)
        self.produce("sensors", [reading(1)])
        self.drained(name)
        last = len(tokens.requests)
        self.assertEqual([each.headers["Authorization"] for each in server.requests], [f"Bearer t{last - 1}", f"Bearer t{last}"])

    def test_both_sides_prove_themselves_by_tls(self):
        self.begin(readings=1)
        authority = Authority(self.folder, "tests")
        theirs, ours = authority.issue("localhost", address=HOST), authority.issue("braid")
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.certificate)
        context.load_cert_chain(theirs.certificate, theirs.key)
        context.verify_mode = ssl.CERT_REQUIRED
        server = StandIn(self, tls=context)
        probe = lambda **tls: self.probe(self.example_settings("webhook", url=server.url, probe="/", tls=tls))
        self.assertIn("certificate", probe(certificate=ours.certificate, key=ours.key))
        self.assertNotEqual(probe(ca=authority.certificate), "")
        self.assertEqual(probe(certificate=ours.certificate, key=ours.key, verify=False), "")
        self.run_example("webhook", url=server.url, tls=dict(ca=authority.certificate, certificate=ours.certificate, key=ours.key))
        self.assertEqual(len(server.posted()), 1)


class StandIns(WebCase):
    def assert_dead(self, name, number, reason):
        (value, why), = self.dead_letters(name, 1)
        self.assertEqual(json.loads(value)["n"], number)
        self.assertIn(reason, why)

    def test_what_a_page_with_the_status_200_has_answered_is_sent_again(self):
        self.begin(readings=1)
        page = "<html>Back soon</html>"
        for number, (preset, wrong, right) in enumerate((
                ("splunk", page, {"text": "Success", "code": 0}), ("loki", page, (204, "")), ("influxdb2", page, (204, "")),
                ("clickhouse", page, ""), ("clickhouse", "Code: 252. DB::Exception: Too many parts", ""))):
            with self.subTest(preset=preset, wrong=wrong):
                sent = lambda: [each.body for each in server.requests if each.body]
                server = StandIn(self, lambda request: wrong if request.body and len(sent()) == 1 else right)
                self.run_example(preset, name=f"sink-{number}", url=server.url)
                self.assertEqual(sent(), sent()[:1] * 2)

    def test_an_address_at_which_influxdb_shows_its_page_fails_the_probe(self):
        self.begin()
        self.assertIn("<html>", self.probe(self.example_settings("influxdb2", url=StandIn(self, lambda request: "<html></html>").url)))

    def test_elasticsearch_and_opensearch(self):
        self.begin(readings=40)
        times = [each.timestamp()[1] for each in self.records("sensors", 40)]  # they tell a topic that was made anew
        for preset, login in (("elasticsearch", "ApiKey a-token"), ("opensearch", BASIC)):
            documents = {}
            def answer(request):
                assert request.headers["Authorization"] == login
                if request.method == "GET":
                    return {}
                assert request.path.startswith("/_bulk?") and request.headers["Content-Type"] == "application/x-ndjson"
                lines, items = lines_of(request.body), []
                for action, document in zip(lines[::2], lines[1::2], strict=True):
                    status = 400 if document["n"] == 3 else 429 if document["n"] == 9 and len(server.posted()) == 1 else 201
                    items.append({"index": {"status": status} | ({} if status == 201 else {"error": {"type": "an_exception", "reason": "no"}})})
                    if status == 201:
                        documents[action["index"]["_index"], action["index"]["_id"]] = document
                return {"items": items}
            server = StandIn(self, answer)
            self.assert_dead(self.run_example(preset, url=server.url), 3, "an_exception: no")
            self.assertEqual(documents, {("readings", f"sensors+0+{n}+{times[n]}"): READINGS[n] for n in range(40) if n != 3})

    def test_only_what_a_message_is_to_blame_for_makes_it_a_dead_letter(self):
        tokens = StandIn(self, lambda request: {"access_token": "google", "expires_in": 3599})
        self.begin(readings=1, GOOGLE_KEY=json.dumps({"client_email": "braid@plant.example", "private_key": PEM, "token_uri": tokens.url}))
        item = lambda status, kind, reason: {"items": [{"index": {"status": status, "error": {"type": kind + "_exception", "reason": reason}}}]}
        google = lambda status, message: (400, {"error": {"code": 400, "message": message, "status": status}})
        # As OpenSearch 2.19 and Elasticsearch say them. The last of each is the message's.
        for name, preset, answers in (
                ("pipeline", "opensearch", [item(400, "validation", "Validation Failed: 1: this action would add [2] total shards"),
                                            item(400, "illegal_argument", "no write index is defined for alias [readings]."),
                                            item(400, "illegal_argument", "pipeline with id [gone] does not exist"),
                                            item(400, "illegal_argument", "only write ops with an op_type of create are allowed in data streams"),
                                            item(400, "routing_missing", "routing is required"), item(500, "not_x_content", "its own")]),
                ("failed", "opensearch", [item(500, "fail_processor", "its own")]),
                ("quoted", "opensearch", [item(400, "illegal_argument", "mapper [no write index is defined] is its own")]),
                ("pubsub", "pubsub", [google("FAILED_PRECONDITION", "The key is disabled."), (400, "<html>"), (200, "<html>"),
                                      google("INVALID_ARGUMENT", "Invalid resource name given (name=a)."), google("INVALID_ARGUMENT", "its own")]),
                ("splunk", "splunk", [(400, {"text": "Data channel is missing", "code": 10}), (400, {"text": "its own", "code": 6})])):
            with self.subTest(name):
                server = StandIn(self, lambda request: answers.pop(0) if request.body else {})
                self.assert_dead(self.run_example(preset, name=name, url=server.url, **{"retry.first": "1ms"}), 0, "its own")

    def test_doris(self):
        self.begin(readings=40)
        rows = []
        def load(request):
            assert (request.method, request.headers["Authorization"]) == ("PUT", BASIC)
            assert (request.headers["format"], request.headers["read_json_by_line"]) == ("json", "true")
            if len(backend.requests) == 1:
                return {"Status": "Fail", "Message": "no backend is alive"}
            if READINGS[3] in lines_of(request.body):
                return {"Status": "Fail", "Message": "too many filtered rows", "NumberFilteredRows": 1}
            return rows.extend(lines_of(request.body)) or {"Status": "Success"}
        def send_on(request):
            assert (request.path, request.headers["Expect"]) == ("/api/plant/readings/_stream_load", "100-continue")
            return 307, "", {"Location": backend.url + request.path}
        backend = StandIn(self, load)
        self.assert_dead(self.run_example("doris", url=StandIn(self, send_on).url), 3, "filtered rows")
        self.assertEqual(rows, READINGS[:3] + READINGS[4:])

    def test_splunk(self):
        self.begin(readings=40)
        events = []
        def answer(request):
            assert request.headers["Authorization"] == "Splunk a-token"
            assert request.path == "/services/collector/" + ("health" if request.method == "GET" else "event")
            for place, each in enumerate(lines_of(request.body) if request.body else []):
                if each["event"]["n"] == 3:
                    return 400, {"text": "Invalid data format", "code": 6, "invalid-event-number": place}
                events.append(each)
            return {"text": "Success", "code": 0}
        self.assert_dead(self.run_example("splunk", url=StandIn(self, answer).url), 3, "Invalid data format")
        self.assertEqual([each["event"] for each in events], READINGS[:3] + READINGS[4:])
        time_ms = self.records("sensors", 1)[0].timestamp()[1]
        self.assertEqual(events[0], {"time": time_ms / 1000, "source": "device-0", "sourcetype": "_json", "event": READINGS[0]})

    def test_equal_batches_for_clickhouse_have_different_tokens_and_a_repeated_one_the_same(self):
        self.begin()
        self.produce("sensors", ['{"open": 1}'] * 2)
        failures = [503]
        server = StandIn(self, lambda request: (failures.pop(), "") if request.body and failures else "")
        self.run_example("clickhouse", url=server.url, **{"batch.count": 1})
        first, again, second = (urllib.parse.parse_qs(each.path)["insert_deduplication_token"] for each in server.posted() if each.body)
        self.assertEqual((first == again, first == second), (True, False))

    def test_each_partition_is_a_stream_of_loki(self):
        self.begin(readings=40, partitions=3)
        loki = StandIn(self, lambda request: (204, ""))
        self.run_example("loki", url=loki.url, labels=None)
        self.assertEqual({stream["stream"]["partition"] for each in loki.requests for stream in json.loads(each.body)["streams"]}, set("012"))

    def test_a_key_that_may_only_write_passes_the_probe(self):
        self.begin()
        self.assertEqual(self.probe(self.example_settings("elasticsearch", url=StandIn(self, lambda request: (403, "{}")).url)), "")

    def test_loki_and_slack(self):
        self.begin(readings=40)
        loki, slack = StandIn(self, lambda request: (204, "")), StandIn(self, lambda request: "ok")
        self.run_example("loki", url=loki.url)
        self.assertEqual({(each.path, each.headers["X-Scope-OrgID"]) for each in loki.requests}, {("/loki/api/v1/push", "plant")})
        self.assertEqual([stream for each in loki.requests for stream in json.loads(each.body)["streams"]],
                         [{"stream": {"job": "braid", "device": each.key().decode()}, "values": [[str(each.timestamp()[1] * 10**6 + each.offset()), each.value().decode()]]}
                          for each in self.records("sensors", 40)])
        name = self.run_example("slack", webhook=slack.url + "/services/T/B/hush")
        self.assertEqual([(each.path, json.loads(each.body)) for each in slack.requests],
                         [("/services/T/B/hush", {"text": f"device-{n % 16} has {n} degrees"}) for n in range(31, 40)])
        self.assertNotIn("hush", json.dumps(self.status(name)))

    def test_bigquery_and_pubsub(self):
        def give_token(request):
            assert form_of(request)["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
            claims = jwt.decode(form_of(request)["assertion"], KEY.public_key(), ["RS256"], audience=tokens.url, issuer="braid@plant.example")
            assert claims["exp"] - claims["iat"] <= 3600 and claims["scope"].endswith("cloud-platform")
            return {"access_token": "google", "expires_in": 3599}
        tokens, rows = StandIn(self, give_token), {}
        self.begin(readings=40, GOOGLE_KEY=json.dumps({"client_email": "braid@plant.example", "private_key": PEM, "token_uri": tokens.url}))
        def insert(request):
            assert request.path == "/bigquery/v2/projects/plant/datasets/sensors/tables/readings" + ("/insertAll" if request.body else "")
            errors, asked = [], json.loads(request.body or '{"rows": [], "skipInvalidRows": true}')
            assert asked["skipInvalidRows"]
            for index, row in enumerate(asked["rows"]):
                if reason := {3: "invalid", 9: len(bigquery.posted()) == 1 and "backendError"}.get(row["json"]["n"]):
                    errors.append({"index": index, "errors": [{"reason": reason, "message": "no"}]})
                else:
                    rows[row["insertId"]] = row["json"]
            return {"insertErrors": errors} if errors else {"kind": "bigquery#tableDataInsertAllResponse"}
        bigquery, pubsub = StandIn(self, insert), StandIn(self, lambda request: {"messageIds": []})
        self.assert_dead(self.run_example("bigquery", url=bigquery.url), 3, "invalid: no")
        self.assertCountEqual(rows.values(), READINGS[:3] + READINGS[4:])
        self.produce("sensors", [("raw", b"\0\xff")])
        self.run_example("pubsub", url=pubsub.url)
        self.assertEqual({each.path for each in pubsub.requests}, {"/v1/projects/plant/topics/readings:publish"})
        self.assertEqual([(message["attributes"]["key"], base64.b64decode(message["data"])) for each in pubsub.requests for message in json.loads(each.body)["messages"]],
                         [(key, value.encode()) for key, value in map(reading, range(40))] + [("raw", b"\0\xff")])
        self.assertEqual({each.headers["Authorization"] for each in bigquery.requests + pubsub.requests}, {"Bearer google"})

    def test_snowpipe(self):
        self.begin(readings=40, SNOWFLAKE_KEY=PEM)
        ingest = StandIn(self, lambda request: {"message": "OK"})
        public = KEY.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
        def account(request):
            claims = jwt.decode(request.headers["Authorization"].removeprefix("Bearer "), KEY.public_key(), ["RS256"])
            assert (claims["sub"], claims["iss"]) == ("ORG-PLANT.BRAID", "ORG-PLANT.BRAID.SHA256:" + base64.b64encode(hashlib.sha256(public).digest()).decode())
            if request.path == "/v2/streaming/hostname":
                return f"{HOST}:{ingest.server_port}"
            assert (request.path, form_of(request)["scope"]) == ("/oauth/token", f"{HOST}:{ingest.server_port}")
            return {"token": "scoped"}
        self.run_example("snowpipe", url=StandIn(self, account).url)
        self.assertEqual({(each.path, each.headers["Authorization"], each.headers["Content-Type"]) for each in ingest.requests},
                         {("/v2/streaming/data/databases/PLANT/schemas/PUBLIC/tables/READINGS/rows", "Bearer scoped", "application/x-ndjson")})
        self.assertEqual([row for each in ingest.requests for row in lines_of(each.body)], READINGS)


class ClickHouse(WebCase):
    def test_nothing_is_lost_when_it_is_killed_and_what_it_cannot_parse_is_a_dead_letter(self):
        self.begin(partitions=3)
        server = web_databases.ClickHouse()
        self.addCleanup(server.remove)
        url, sql = server.url, server.ask
        self.assertIn("password", self.probe(self.example_settings("clickhouse", url=url, password="wrong")).lower())
        bad = [b'{"n": "many"}', b'{"unit": "F"}', b'{"pairs.a": [1], "pairs.b": [1, 2]}']
        self.produce("sensors", [("a", each) for each in bad])
        name = self.example("clickhouse", url=url, **{"batch.time": "200ms", "retry.most": "200ms"})
        self.wait_for(name, lambda status: "readings" in status["error"])
        self.assertEqual(sql("CREATE TABLE readings (n Int64, t Float64, unit Enum8('C' = 0), pairs Nested(a Int8, b Int8))"
                             " ENGINE = MergeTree ORDER BY n"), (200, ""))
        self.kill_the_target(name, "sensors", server, lambda: map(int, sql("SELECT n FROM readings")[1].split()))
        self.assertEqual([value for value, _ in self.dead_letters(name, len(bad))], bad)


class Sources(WebCase):
    def numbers(self, count):
        return [json.loads(each.value())["n"] for each in self.records("orders", lambda got: got and json.loads(got[-1].value())["n"] == count - 1)]

    def test_a_url_is_polled_from_its_cursor_also_after_a_crash_and_an_outage(self):
        self.begin()
        there = [1000]
        def answer(request):
            assert request.headers["Authorization"] == "Bearer a-token"
            after = int(request.path.removeprefix("/orders?after="))
            return {"orders": [{"n": n, "id": f"o{n}"} for n in range(after + 1, min(after + 31, there[0]))]} if there[0] else (503, "away")
        name = self.example("http-source", url=StandIn(self, answer).url, interval="20ms", **{"batch.count": 7, "retry.most": "100ms"})
        self.assertEqual(self.records("orders", 100)[0].key(), b"o0")
        self.broker.restart(by_force=True)
        there[0] = 0
        self.wait_for(name, lambda status: "away" in status["error"])
        there[0] = 1100
        self.assertEqual(self.numbers(1100), list(range(1100)))

    def test_a_last_page_that_grows_is_read_on(self):
        self.begin()
        there = [25]
        def answer(request):
            first, end = int(request.path.removeprefix("/orders?after=")), there[0]
            return {"orders": [{"n": n} for n in range(first, min(first + 10, end))], "next": first + 10 if first + 10 < end else None}
        self.example("http-source", url=StandIn(self, answer).url, interval="20ms", cursor="${payload.next}", cursor_of="answer", first_cursor="0")
        self.numbers(25)
        there[0] = 48
        self.assertEqual(self.numbers(48), list(range(48)))

    def test_a_whole_answer_that_follows_one_without_news_is_not_passed_over(self):
        self.begin()
        def answer(request):  # nothing is new when a cursor is first asked for
            after = int(request.path.removeprefix("/orders?after="))
            return {"n": after + (after < 3 and [each.path for each in server.requests].count(request.path) > 2), "after": after}
        server = StandIn(self, answer)
        self.example("http-source", url=server.url, interval="20ms", split=None, list=None, key=None, first_cursor="0")
        said = lambda got: [json.loads(each.value()) for each in got]
        got = said(self.records("orders", lambda got: {"n": 3, "after": 3} in said(got)))
        self.assertEqual([each["n"] for each in got if each["n"] > each["after"]], [1, 2, 3])

    def test_a_webhook_that_was_answered_is_kept_and_one_without_its_signature_is_refused(self):
        self.begin()
        def call(name, body, secret="a-token"):
            signature = "sha256=" + hmac.new(secret.encode(), body.encode(), "sha256").hexdigest()
            return self.http("POST", f"/in/connect/{name}", body, {"X-Hub-Signature-256": signature, "X-GitHub-Event": "push", "X-Other": "no"})[0]
        one, many = self.example("webhook-source"), self.example("webhook-source", name="many", split="list", key=None)
        for name in (one, many):
            eventually(lambda: call(name, "[]", "wrong") == 401)
        self.assertEqual([call(one, '{"repository": {"name": "braid"}}'), call(many, "{}"), call(many, "[1, 2]")], [200, 400, 200])
        self.broker.restart(by_force=True)
        got = self.records("events", 3)
        self.assertEqual([(each.key(), each.value()) for each in got], [(b"braid", b'{"repository": {"name": "braid"}}'), (None, b"1"), (None, b"2")])
        self.assertEqual(got[0].headers(), [("x-github-event", b"push")])

    def test_a_webhook_is_answered_when_its_shard_starts_anew(self):
        self.begin()
        self.apply({"name": "hook", "type": "webhook-source", "to.topic": self.topic("calls")})
        call = lambda _=None: self.http("POST", "/in/connect/hook", "1")[0]
        with concurrent.futures.ThreadPoolExecutor(8) as callers:
            for _ in range(5):
                eventually(lambda: call() == 200)
                answers = callers.map(call, range(80), timeout=30)
                next(answers)
                self.http("DELETE", "/api/v1/topics/calls")  # under a commit, which fails
                self.assertLessEqual(set(answers), {200, 503})
