# Braid, Apache-2.0.
#
# Walks docs/access.md. One client of each protocol tries every line; the others try those that they have calls for.
import base64
import collections
import json
import os
import pathlib
import re
import subprocess
import uuid

import confluent_kafka.admin
import paho.mqtt.client as paho
import pika

import http_calls
import kafka_groups
import kafka_requests
import kafka_telemetry
import mqtt_scram
from broker import eventually, unique
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic, run
from tls_case import packet, showing

ROOT = pathlib.Path(__file__).parents[3]
CACHE = os.environ["BRAID_CLIENTS_CACHE"]
DONE, DENIED, OUTSIDE = "done", "denied", "outside"
Line = collections.namedtuple("Line", "needs is_open codes")
MADE_BY = {"CreateTopics", "POST /api/v1/topics", "queue.declare of a stream"}


def table(protocol):
    section = (ROOT / "docs/reference/access.md").read_text().split(f"## {protocol}\n")[1].split("\n## ")[0]
    return {request.strip("`"): Line(re.findall(r"`(\w+ \w+)`", needs), needs.startswith("nothing"), re.findall(r"\d+", otherwise))
            for requests, needs, otherwise in re.findall(r"^\| (.*?) \| (.*?) \|(.*)\|$", section, re.M)[1:]
            for request in requests.split(", ")}


def in_source(files, pattern):
    return {each for path in ROOT.glob(files) for each in re.findall(pattern, path.read_text())}


class AccessTableTest(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start("security.failed_login_delay=off", "security.reauthenticate_after=" + ("2s" if "java" in self.id() else "off"),
                   "mqtt.session_ownership=off",  # Several users try each request under one client identifier.
                   *showing(self.authority.issue("localhost", address="127.0.0.1")))
        self.encrypted = self.context()
        self.channel = self.pika("admin").channel()

    def tearDown(self):
        self.channel.connection.close()
        super().tearDown()

    def prepare(self, protocol, request):
        """Topic, group, queue and exchange of a new name, as far as the request wants to find them."""
        name = unique("t")
        if protocol == "AMQP":
            if not request.startswith("exchange.declare"):
                self.channel.exchange_declare(name, "fanout")
            if not request.startswith("queue.declare"):
                self.channel.queue_declare(name, durable=True, arguments={"x-queue-type": "stream"} if "stream" in request else {})
            if request == "basic.publish into a stream":
                self.channel.queue_bind(name, name)
        elif protocol == "HTTP" and re.search("/(queues|exchanges|bindings)", request):
            self.channel.exchange_declare(name, "direct", durable=True)
            self.channel.queue_declare(name, durable=True)
            (self.channel.exchange_bind if "/e/*/e/" in request else self.channel.queue_bind)(name, name, name)
        elif request == "GET /api/v1/groups":
            self.topic(name)
            self.admin("POST", f"/api/v1/groups/{name}/seek", {"topic": name, "to": "start"})
        elif request not in MADE_BY and (protocol == "Kafka" or "topic" in request):
            self.topic(name)
            self.topic_id = uuid.UUID(bytes=base64.urlsafe_b64decode(self.admin("GET", f"/api/v1/topics/{name}")["topic"]["id"] + "=="))
            if request in kafka_groups.BEFORE:
                before, version = kafka_groups.BEFORE[request]
                self.assertEqual(self.by_kafka_python(before, name, "admin", False, version), DONE)
            elif request not in kafka_groups.REQUESTS.values() and ("Group" in request or "Offset" in request):
                self.assertEqual(self.by_kafka_python("OffsetCommit", name, "admin", False, 8), DONE)
            if re.search("Txn|[Tt]ransaction", request):
                eventually(lambda: self.by_kafka_python("InitProducerId with a transactional id", name, "admin", False, 2) == DONE)
        return name

    def walk(self, protocol, attempt, requests=None, anonymous=None):
        """`attempt(request, name, user, tls)`; a user of None does not log in."""
        lines = table(protocol)
        for request in requests or lines:
            needs, is_open, codes = lines[request]
            for tls in (False, True):
                with self.subTest(request=request, tls=tls):
                    name = self.prepare(protocol, request)
                    rules = [need if need.endswith("cluster") else f"{need}:{name}" for need in needs]
                    if anonymous is None or request in anonymous:
                        self.assertEqual(attempt(request, name, None, tls), DONE if is_open else OUTSIDE)
                    for missing in [*rules, None]:
                        self.code = int(codes[rules.index(missing)]) if missing and codes and protocol == "Kafka" else None
                        user = self.user(unique("u"), "all queue:own*", "write exchange:amq.default", *(each for each in rules if each != missing))
                        self.assertEqual(attempt(request, name, user, tls), DENIED if missing else DONE, f"without {missing}")

    def connection(self, protocol, tls):
        return self.tls(self.encrypted, port=self.ports[protocol]) if tls else self.tcp(self.broker.ports[protocol])

    # -- Kafka

    def by_kafka_python(self, request, name, user, tls, version):
        values = dict.fromkeys("name topic group_id key resource_name".split(), name)
        values |= dict.fromkeys("topic_names groups groups_names coordinator_keys".split(), [name])
        values |= dict(topic_id=getattr(self, "topic_id", None), partitions=[0], partition_indexes=[0], resource_type=2, configs=[],
                       assignments=[], forgotten_topics_data=[], transactional_id=None, timeout_ms=30000, mechanism="PLAIN")
        if re.search("Txn|[Tt]ransaction", request):
            values |= dict(transactional_id=name, v3_and_below_transactional_id=name, transactional_ids=[name], key_type=1,
                           transaction_timeout_ms=60000)
        request = request.split()[0]
        acl = dict(operation=3, permission_type=3, principal="User:nobody", host="*")
        values |= {"Produce": dict(acks=-1, records=kafka_requests.batch()),
                   "ApiVersions": dict(client_software_name="test", client_software_version="1"),
                   "CreateTopics": dict(num_partitions=1, replication_factor=1),
                   "CreatePartitions": dict(count=2, assignments=None),
                   "DeleteTopics": dict(name=None), "Metadata": dict(topic_id=None),
                   "JoinGroup": dict(session_timeout_ms=10000, protocol_type="test"),
                   "SyncGroup": dict(protocol_type="test", protocol_name=name),
                   "ElectLeaders": dict(topic_partitions=None) if version else {},
                   "CreateAcls": acl, "DeleteAcls": acl | dict(resource_type_filter=2), "DescribeAcls": acl | dict(resource_type_filter=2),
                   "DescribeUserScramCredentials": dict(name="admin"),
                   "AlterUserScramCredentials": dict(deletions=[], mechanism=1, iterations=4096, salt=b"salt", salted_password=b"x" * 32),
                   "EndTxn": dict(producer_id=-5), "AddOffsetsToTxn": dict(producer_id=-5), "TxnOffsetCommit": dict(producer_id=-5),
                   "AddPartitionsToTxn": dict(v3_and_below_producer_id=-5, producer_id=-5),
                   "AlterPartitionReassignments": dict(replicas=[1]), "AlterReplicaLogDirs": dict(path=str(self.broker.directory / "data")),
                   "DescribeQuorum": dict(topic_name="__cluster_metadata"), "UpdateFeatures": dict(feature="group.version", max_version_level=1),
                   "DescribeClientQuotas": dict(components=[]),
                   "AlterClientQuotas": dict(entity_type="user", entity_name=name, key="producer_byte_rate", value=1e6)}.get(request, {})
        with self.connection("kafka", tls) as connection:
            if request == "SaslAuthenticate" or user:
                self.assertEqual(kafka_requests.log_in(connection, f"\0{user or 'admin'}\0{PASSWORD}").error_code, 0)
            if request.startswith("Sasl") and (user or request == "SaslAuthenticate"):
                return DONE
            if request == "ShareAcknowledge":  # of a session that is open
                self.assertEqual(kafka_groups.ask(self.kafka("admin"), "ShareFetch", 2, name, self.topic_id), 0)
            if request in kafka_groups.REQUESTS.values():
                error = kafka_groups.ask(connection, request, version, name, self.topic_id)
                return OUTSIDE if error is None else DONE if error == 0 else DENIED if error == self.code else error
            if request in kafka_telemetry.REQUESTS.values():
                wanted = kafka_telemetry.subscribe(connection if request.startswith("Get") else self.kafka("admin"))
                error = wanted and (wanted.error if request.startswith("Get") else kafka_telemetry.push(connection, wanted, b""))
                return OUTSIDE if error is None else DONE if error == 0 else error
            if request == "UnregisterBroker":  # of one that is not there
                answer = kafka_telemetry.exchange(connection, 64, b"\0\0\0\x09")
                return OUTSIDE if answer is None else {102: DONE, self.code: DENIED}[answer[1]]
            answer = kafka_requests.ask(connection, request, version, **values)
        if answer is None:
            return OUTSIDE
        if request in ("ListGroups", "ListTransactions"):
            return DONE if name in kafka_requests.found(answer, "group_id") + kafka_requests.found(answer, "transactional_id") else DENIED
        errors = {*kafka_requests.found(answer, "error_code"), *kafka_requests.found(answer, "partition_error_code")}
        errors -= {0, 25, 49, 79, 84}  # no such member, no such producer, a member id first, no election
        if not errors:
            return DENIED if request == "DescribeLogDirs" and not answer.results else DONE
        return DENIED if errors == {self.code} else errors

    def test_every_request_of_kafka_in_its_oldest_and_newest_version(self):
        names = {each.API_KEY: name.removesuffix("Request") for name, each in kafka_requests.MESSAGES.items() if name.endswith("Request") and hasattr(each, "API_KEY")}
        names |= kafka_telemetry.REQUESTS
        kafka_requests.ask(self.kafka("admin"), "AlterConfigs", 2, resource_type=16, resource_name="all", name="metrics", value="*")
        names |= kafka_groups.REQUESTS | {64: "UnregisterBroker"}
        served = {names[each.api_key]: each for each in kafka_requests.ask(self.connection("kafka", False), "ApiVersions", 0).api_keys}
        self.assertEqual(set(served), {request.split()[0] for request in table("Kafka")})

        def version(request, newest):
            first = {"Produce": 3, "FindCoordinator of a transactional id": 1}.get(request, 0)
            request = request.split()[0]
            if request in (*kafka_telemetry.REQUESTS.values(), "UnregisterBroker"):
                return 0
            known = (0, 2) if request in kafka_groups.REQUESTS.values() else kafka_requests.MESSAGES[request + "Request"].valid_versions
            return min(served[request].max_version, known[1]) if newest else max(served[request].min_version, known[0], first)

        self.walk("Kafka", lambda request, name, user, tls: self.by_kafka_python(request, name, user, tls, version(request, tls)))

    def test_librdkafka(self):
        kinds = confluent_kafka.admin
        calls = {"CreateTopics": lambda admin, name: admin.create_topics([kinds.NewTopic(name, 1)]),
                 "DeleteTopics": lambda admin, name: admin.delete_topics([name]),
                 "CreatePartitions": lambda admin, name: admin.create_partitions([kinds.NewPartitions(name, 2)]),
                 "DescribeConfigs": lambda admin, name: admin.describe_configs([kinds.ConfigResource("topic", name)]),
                 "DeleteGroups": lambda admin, name: admin.delete_consumer_groups([name]),
                 # Not its sibling that describes: librdkafka aborts when that is refused, by Apache Kafka too.
                 "AlterUserScramCredentials": lambda admin, name: admin.alter_user_scram_credentials([kinds.UserScramCredentialUpsertion(
                     name, kinds.ScramCredentialInfo(kinds.ScramMechanism.SCRAM_SHA_256, 4096), b"secret")])}

        def attempt(request, name, user, tls):
            settings = self.librdkafka(user, tls=tls)
            if not user or request == "Fetch":  # Debian's older librdkafka
                ran = self.kcat(settings, "-C", "-e", "-m", PATIENCE_S if user else 1, "-t", name)
                return DONE if ran.returncode == 0 else DENIED if "authorization failed" in ran.stderr else OUTSIDE
            if request == "Produce":
                return {0: DONE, 29: DENIED}[self.produce(settings, name)]
            admin = kinds.AdminClient(settings)
            error = next(iter(calls[request](admin, name).values())).exception(PATIENCE_S)
            return DONE if not error else DENIED if error.args[0].code() == self.code else error

        self.walk("Kafka", attempt, ["Produce", "Fetch", *calls], anonymous=["Fetch"])

    # -- MQTT

    def test_every_packet_of_mqtt(self):
        handled = in_source("actors/mqtt/session.cpp", r"case PacketType::(\w+):")
        self.assertEqual({each.upper() for each in handled}, {request.split()[0] for request in table("MQTT")})
        bare = {"PUBACK": b"\x40\2\0\1", "PUBREC": b"\x50\2\0\1", "PUBREL": b"\x62\2\0\1", "PUBCOMP": b"\x70\2\0\1", "PINGREQ": b"",
                "AUTH": b"", "UNSUBSCRIBE": packet(0xA2, b"\0\1\0\0\1a")}
        watcher = self.paho("admin")
        watcher.subscribe("#")

        def attempt(request, name, user, tls, version):
            if request in bare:
                with self.connection("mqtt", tls) as connection:
                    if user:
                        self.assertEqual(mqtt_scram.log_in(connection, user, PASSWORD)[0], 0)
                    connection.sendall(bare[request] + b"\xc0\0\xe0\0")
                    return DONE if b"\xd0\0" in connection.makefile("rb").read() else OUTSIDE
            client = self.paho(user, client_id=name, version=version, tls=tls and self.encrypted, will="will" in request and name)
            if client.code != 0:
                self.assertEqual(client.code, 0x87 if version == paho.MQTTv5 else 5)
                return DENIED if user else OUTSIDE
            if request.startswith("SUBSCRIBE"):
                return {1: DONE, 0x87 if version == paho.MQTTv5 else 0x80: DENIED}[client.subscribe(name)]
            if request.startswith("PUBLISH"):
                client.publish(name, qos=2)
            elif "will" in request:
                self.paho("admin", client_id=name)  # takes its place
            else:
                return DONE
            watcher.publish("end")
            return DONE if watcher.until("end") == [name] else DENIED

        for version in (paho.MQTTv311, paho.MQTTv5):
            self.walk("MQTT", lambda *what: attempt(*what, version))

    def test_mosquitto(self):
        def attempt(request, name, user, tls):
            command = ["mosquitto_sub", "-E"] if request.startswith("SUB") else ["mosquitto_pub", "-m", "x"]
            ran = run(*command, "-V", 5, "-q", 1, "-t", name, "-h", "127.0.0.1", *(["-u", user, "-P", PASSWORD] if user else []),
                      *(["-p", self.ports["mqtt"], "--cafile", self.ca] if tls else ["-p", self.broker.ports["mqtt"]]))
            if "Connection error: Not authorized" in ran.stderr:
                return OUTSIDE
            return DENIED if re.search("failed: Not authorized|were denied", ran.stderr) else ran.stderr or DONE

        self.walk("MQTT", attempt, [request for request in table("MQTT") if request.startswith(("PUBLISH", "SUBSCRIBE"))])

    # -- AMQP

    def test_every_method_of_amqp(self):
        handled = in_source("actors/amqp/session.hpp", r"handle\(Channel& channel, const (\w+)&")
        self.assertEqual({each.lower() for each in handled}, {re.sub(r"[.-]", "", each.split()[0]) for each in table("AMQP")})

        def delivered(channel):
            own = channel.queue_declare(unique("own")).method.queue
            channel.basic_publish("", own, b"x")
            return channel.basic_get(own)[0].delivery_tag

        bare = lambda method: lambda c, _: c._impl._send_method(method)
        calls = {"exchange.declare with an alternate": lambda c, n: c.exchange_declare(n, arguments={"alternate-exchange": n}),
                 "queue.declare with dead letters": lambda c, n: c.queue_declare(n, arguments={"x-dead-letter-exchange": n}),
                 "queue.declare of a stream": lambda c, n: c.queue_declare(n, durable=True, arguments={"x-queue-type": "stream"}),
                 "basic.consume": lambda c, n: (c.basic_qos(prefetch_count=1), c.basic_consume(n, print)),
                 "basic.publish": lambda c, n: c.basic_publish(n, "", b"x"),
                 "basic.qos": lambda c, _: c.basic_qos(), "basic.recover": lambda c, _: c.basic_recover(True),
                 "basic.cancel": bare(pika.spec.Basic.Cancel("none", True)), "basic.cancel-ok": bare(pika.spec.Basic.CancelOk("none")),
                 "basic.recover-async": bare(pika.spec.Basic.RecoverAsync(True)), "access.request": bare(pika.spec.Access.Request()),
                 "channel.flow": lambda c, _: c.flow(True), "channel.flow-ok": bare(pika.spec.Channel.FlowOk(True)),
                 "channel.close": lambda c, _: c.connection.channel().close(), "confirm.select": lambda c, _: c.confirm_delivery()}

        def attempt(request, name, user, tls):
            try:
                connection = self.pika(user or "guest", PASSWORD if user else "guest", tls=self.encrypted if tls else None)
            except pika.exceptions.ProbableAuthenticationError:
                return OUTSIDE
            with connection:
                channel, method = connection.channel(), request.split()[0]
                call = lambda *arguments: getattr(channel, method.replace(".", "_"))(*arguments)
                try:
                    if request in calls or method in calls:
                        calls.get(request, calls.get(method))(channel, name)
                    elif method.startswith("tx."):
                        channel.tx_select()
                        call()
                    elif method.endswith(("ack", "reject")):
                        call(delivered(channel))
                    else:
                        call(*[name] * (3 if method.endswith("bind") else 1))
                    channel.basic_qos()
                except pika.exceptions.ChannelClosedByBroker as error:
                    return DENIED if error.reply_code == 403 else error
                except pika.exceptions.ChannelWrongStateError:
                    return DENIED if channel._closing_reason.reply_code == 403 else channel._closing_reason
                return DONE

        self.walk("AMQP", attempt)

    # -- HTTP

    def test_every_route_of_the_admin_port(self):
        routes = in_source("actors/admin/**/*_routes.cpp", r'(?:at_shard_zero\(|(?<!\())\{"([A-Z]+)",\s+"(/[^"]*)"')
        self.assertEqual({" ".join(each) for each in routes}, set(table("HTTP")))

        def attempt(request, name, user, tls):
            query, body = http_calls.example(request, name)
            method, path = re.sub(r"(/(queues|exchanges|bindings)/)\*", r"\1%2F", request).replace("*", name).split()
            path = path.replace(f"protocol-listener/{name}", "protocol-listener/amqp")
            if path.endswith(("/tail", "/steps")):
                return {401: OUTSIDE, 403: DENIED, 200: DONE}[self.http("HEAD", path + query, None, basic(user) if user else {}, tls and self.encrypted)[0]]
            if request in ("GET /subjects", "GET /schemas") or request.startswith(("GET /schemas/ids", "GET /schemas/guids")):
                made = self.admin("POST", f"/subjects/{name}-value/versions", {"schema": json.dumps({"type": "int", "of": name})})
                path = path.replace(name, made["guid"] if "guids" in path else str(made["id"]))
            if request.startswith("GET /iceberg/v1/namespaces/*/tables"):
                self.admin("POST", "/ext/connect/v1/apply", {"name": name, "type": "iceberg", "from.topics": name})
                path = path.replace(name, "braid", 1)
            status, answer = self.http(method, path + query, body, basic(user) if user else {}, tls and self.encrypted)
            if request == "GET /iceberg/v1/namespaces/*/tables" and status == 200:
                return DONE if name in str(answer) else DENIED
            if (listed := re.fullmatch(r"GET /api/(?:v1/(queues|exchanges|bindings|groups)|(?:queues|exchanges|bindings)(?:/\*)?)", request)) and status == 200:
                things = answer[listed[1]] if listed[1] else answer
                return DONE if any(each.get("source", each.get("name")) == name for each in things) else DENIED
            if request.startswith(("GET /subjects", "GET /schemas")) and "types" not in path and name not in path and status in (200, 404):
                return DONE if status == 200 and name in str(answer) else DENIED
            if request == "GET /api/v1/topics" and status == 200:
                return {(): DENIED, (name,): DONE}[tuple(each["name"] for each in answer["topics"])]
            return {401: OUTSIDE, 403: DENIED}.get(status, DONE if status < 500 else answer)

        self.walk("HTTP", attempt)

    # -- clients in other languages: a program that names its requests, and then answers a line with a line

    def walk_with(self, *command):
        environment = dict(os.environ, NODE_PATH=f"{CACHE}/node/node_modules")
        with subprocess.Popen([*command, self.ca, PASSWORD], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment) as program:
            for protocol, requests in json.loads(program.stdout.readline()).items():
                def attempt(request, name, user, tls):
                    port = (self.ports if tls else self.broker.ports)[protocol.lower()]
                    print(protocol, request, name, user or "", "tls" * tls, port, sep="\t", file=program.stdin, flush=True)
                    return program.stdout.readline().strip()

                # Kafka's clients take their time to give up.
                self.walk(protocol, attempt, requests, anonymous=["Metadata"] if protocol == "Kafka" else None)

    def test_kafkajs_mqttjs_and_amqplib(self):
        self.walk_with("node", ROOT / "tests/clients/node/access_table.js")

    def test_the_java_clients_of_kafka_and_rabbitmq(self):
        self.walk_with("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.apache.logging.log4j.level=OFF", "-cp",
                       f"{CACHE}/java/jars/*", ROOT / "tests/clients/java/AccessTable.java")
