# Braid, Apache-2.0.
#
# What a broker tells others' tools: spans to a collector, which decodes them with OpenTelemetry's own classes, and its log
# to systemd.
import http.server
import json
import os
import socket
import subprocess
import threading
import time

import confluent_kafka
import pika
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from broker import HOST, eventually
from command_case import BINARY, CommandCase
from tls_case import PATIENCE_S

TRACE, PARENT = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
SAMPLED = f"00-{TRACE}-{PARENT}-01"


def as_dict(attributes):
    return {each.key: getattr(each.value, each.value.WhichOneof("value")) for each in attributes}


class Collector(http.server.ThreadingHTTPServer):
    def __init__(self):
        self.spans, self.status, self.may_answer = [], 200, threading.Event()
        self.may_answer.set()
        collector = self

        class Export(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                request = ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["Content-Length"])))
                collector.asked = (self.path, self.headers["Content-Type"], self.headers["Authorization"])
                collector.resource = as_dict(request.resource_spans[0].resource.attributes)
                collector.spans += request.resource_spans[0].scope_spans[0].spans
                collector.may_answer.wait()
                self.send_response(collector.status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        super().__init__((HOST, 0), Export)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        pass  # the broker has stopped waiting


class Traces(CommandCase):
    def setUp(self):
        super().setUp()
        self.collector = Collector()
        self.addCleanup(self.collector.shutdown)
        self.start(f"traces.endpoint=http://{HOST}:{self.collector.server_port}/v1/traces", "traces.authorization=Bearer 7",
                   "traces.service_name=plant")
        self.sh("braid topic create sensors && braid queue create q && braid binding create amq.topic q -k '#'")

    def publish(self, traceparent):
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty = [("traceparent", traceparent), ("tracestate", "a=1")]
        self.mqtt(client_id="pump").publish("sensors/1", "21.5", properties=properties)

    def await_spans(self, *names):
        have = lambda: sorted(span.name for span in self.collector.spans)
        eventually(lambda: have() == sorted(names), have)
        for span in self.collector.spans:
            self.assertEqual((span.trace_id.hex(), span.parent_span_id.hex()), (TRACE, PARENT))
            self.assertLessEqual(span.start_time_unix_nano, span.end_time_unix_nano)
            self.assertAlmostEqual(span.start_time_unix_nano / 1e9, time.time(), delta=120)
        self.assertEqual(len({span.span_id for span in self.collector.spans}), len(names))
        return {span.name: span for span in self.collector.spans}

    def spans_counted(self, outcome):
        return int(self.sh(f"curl -s $BRAID_BROKER/metrics | grep '^braid_spans_total.*{outcome}'").split()[-1])

    def test_published_over_mqtt_and_consumed_over_kafka_and_amqp_is_one_trace(self):
        for other in (SAMPLED[:-1] + "0", SAMPLED.upper(), SAMPLED + "-x", f"00-{'0' * 32}-{PARENT}-01", "ff" + SAMPLED[2:], "01"):
            self.publish(other)
        self.publish(SAMPLED)
        self.assertEqual(self.kcat("-C -t sensors -e -f '%h\n'").splitlines()[-1], f"traceparent={SAMPLED},tracestate=a=1")
        deliveries = self.channel().consume("q", auto_ack=True, inactivity_timeout=PATIENCE_S)
        self.assertEqual([next(deliveries) for _ in range(7)][-1][1].headers, {"traceparent": SAMPLED, "tracestate": "a=1"})
        spans = self.await_spans("mqtt receive", "append", "kafka deliver", "amqp deliver")
        self.assertEqual(self.collector.asked, ("/v1/traces", "application/x-protobuf", "Bearer 7"))
        self.assertEqual(self.collector.resource["service.name"], "plant")
        self.assertEqual(as_dict(spans["mqtt receive"].attributes)["messaging.client.id"], "pump")
        self.assertEqual(as_dict(spans["kafka deliver"].attributes),
                         {"messaging.system": "kafka", "messaging.operation.name": "deliver", "messaging.destination.name": "sensors",
                          "messaging.destination.partition.id": "0", "messaging.kafka.offset": 6})
        self.assertLess(spans["mqtt receive"].start_time_unix_nano, spans["append"].end_time_unix_nano)
        self.assertLess(spans["append"].end_time_unix_nano, spans["kafka deliver"].end_time_unix_nano)
        eventually(lambda: self.spans_counted("exported") == 4)

    def test_from_a_compressed_batch_and_from_amqp(self):
        subscriber = self.mqtt()
        subscriber.subscribe("sensors/#")
        producer = self.kafka(confluent_kafka.Producer, **{"compression.type": "zstd", "linger.ms": 100})
        for headers in ({}, {"traceparent": SAMPLED}, {}):
            producer.produce("sensors", "x" * 1000, headers=headers)
        producer.flush()
        # With a routing key that is no text.
        self.channel().basic_publish("amq.fanout", b"\xff", b"", pika.BasicProperties(headers={"traceparent": SAMPLED}))
        self.await_spans("kafka receive", "append", "mqtt deliver", "mqtt acknowledge", "amqp receive")

    def test_an_acknowledgement_ends_a_span_that_began_with_the_delivery(self):
        self.mqtt(client_id="now").subscribe("sensors/#")
        self.mqtt(client_id="kept", lasting=True, version=4).subscribe("sensors/#")
        channel = self.channel()
        for traceparent in ("none", SAMPLED, "none"):
            self.publish(traceparent)
        deliveries = channel.consume("q", inactivity_timeout=PATIENCE_S)
        tags = [next(deliveries)[0].delivery_tag for _ in range(3)]
        channel.basic_ack(tags[0])
        time.sleep(0.21)
        channel.basic_nack(tags[2], multiple=True, requeue=False)
        spans = self.await_spans("mqtt receive", "append", "amqp deliver", "amqp acknowledge", *["mqtt deliver", "mqtt acknowledge"] * 2)
        held = spans["amqp acknowledge"]
        self.assertEqual(held.start_time_unix_nano, spans["amqp deliver"].end_time_unix_nano)
        self.assertGreater(held.end_time_unix_nano - held.start_time_unix_nano, 0.2e9)
        self.assertEqual([as_dict(spans[f"{protocol} acknowledge"].attributes)["braid.outcome"] for protocol in ("mqtt", "amqp")],
                         ["accepted", "rejected"])

    def test_a_collector_that_hangs_or_refuses_holds_nobody_up(self):
        self.collector.may_answer.clear()
        self.collector.status = 400
        self.sh(f"seq 20000 | braid mqtt pub live -H traceparent={SAMPLED}")
        self.collector.may_answer.set()
        eventually(lambda: self.spans_counted("dropped") == 20000, lambda: self.spans_counted("dropped"))
        self.assertIn("spans are dropped", self.broker.text())

    def test_an_export_is_repeated_while_the_collector_is_unavailable(self):
        self.collector.status = 503
        self.sh(f"braid mqtt pub live 1 -H traceparent={SAMPLED}")
        eventually(lambda: len(self.collector.spans) >= 2)
        self.collector.status = 200
        eventually(lambda: self.spans_counted("exported") == 1)
        self.assertEqual((len({span.span_id for span in self.collector.spans}), self.spans_counted("dropped")), (1, 0))


class Logs(CommandCase):
    def lines_for_nonsense(self):
        """Which components say something of a client that speaks another protocol."""
        before = len(self.broker.text())
        for protocol in ("mqtt", "kafka"):
            with socket.create_connection((HOST, self.broker.ports[protocol])) as connection:
                connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
                while connection.recv(1000):
                    pass
        self.sh("braid health")
        return {json.loads(line)["component"] for line in self.broker.text()[before:].splitlines()}

    def test_levels_change_while_it_runs(self):
        self.start("log.format=json", "log.components=kafka=off")
        self.assertEqual(self.lines_for_nonsense(), {"mqtt"})
        self.assertEqual(self.json("braid log set error kafka=debug"), {"node": 1, "level": "error", "components": {"kafka": "debug"}})
        self.assertEqual(self.lines_for_nonsense(), {"kafka"})
        self.sh("braid log set kafka=")
        self.assertEqual(self.lines_for_nonsense(), set())
        self.assertIn("there are access", self.sh("braid log set info kafak=debug", 1))
        self.sh("braid log set loud", 1)
        self.assertEqual(self.json("braid log show"), {"node": 1, "level": "error", "components": {}})
        self.assertIn("log.components", self.sh("braid serve --check --set log.components=kafka", 1))

    def test_systemd_is_told_priorities_and_when_it_is_ready(self):
        supervisor = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        supervisor.bind(f"\0{self.here}")
        supervisor.settimeout(PATIENCE_S)
        journal, theirs = socket.socketpair()
        stream = os.fstat(theirs.fileno())
        ports = [word for protocol in ("mqtt", "kafka", "amqp", "http") for word in ("--set", f"listeners.{protocol}.port=0")]
        process = subprocess.Popen([BINARY, "serve", *ports, "--set", "log.level=warn", "--set", "log.components=broker=info"], stderr=theirs,
                                   env=dict(self.env, NOTIFY_SOCKET=f"@{self.here}", JOURNAL_STREAM=f"{stream.st_dev}:{stream.st_ino}"))
        self.addCleanup(process.kill)
        theirs.close()
        self.assertEqual(supervisor.recv(100), b"READY=1\nSTATUS=serving")
        process.terminate()
        self.assertEqual(supervisor.recv(100), b"STOPPING=1")
        self.assertEqual(process.wait(PATIENCE_S), 0)
        self.assertRegex(journal.makefile().read(), r"\A(<6>broker: .*\n)+\Z")
