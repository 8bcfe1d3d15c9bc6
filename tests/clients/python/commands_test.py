# Braid, Apache-2.0.
#
# What the commands write and read is what other clients read and write; and what they find out about a broker.
import http.server
import json
import re
import resource
import signal
import socket
import tarfile
import threading

import confluent_kafka
import pika

import launch
from authority import Authority
from broker import HOST, eventually
from command_case import CommandCase
from secured import PASSWORD


class Messages(CommandCase):
    def test_kafka_beside_kcat(self):
        self.start()
        self.sh("braid topic create ours -p 5; braid topic create theirs -p 5")
        lines = "".join(f"key{i}:{'value' * i}\n" for i in range(1, 2000))
        self.sh("braid produce ours --separator : -z zstd -H a=1 -H a=2", input=lines)
        self.kcat("-P -t theirs -K : -z lz4 -H a=1 -H a=2 -X partitioner=murmur2", input=lines)
        form = r"-f '%p %o %k %K %s %S %h\n'"
        theirs = sorted(self.sh(f"braid consume theirs -o start:end {form}").splitlines())
        self.assertEqual(len(theirs), 1999)
        self.assertEqual(sorted(self.kcat(f"-C -e -t ours {form}").splitlines()), theirs)

    def test_positions_and_filters(self):
        self.start()
        producer = self.kafka(confluent_kafka.Producer)
        for i in range(6):
            producer.produce("t", json.dumps({"n": {"i": i}}), f"k{i % 2}", timestamp=1_700_000_000_000 + 1000 * i, headers={"h": str(i)})
        producer.flush()
        for words, offsets in {"-o 2:4": "23", "-o -2:end": "45", "-o +1:-3": "12", "-o @1700000003000:end": "345", "-o @-1h:end": "",
                               "-o 99:end": "", "-n 2": "01", "-o end --for 100ms": "", "-o :end --filter \"key = 'k1'\"": "135",
                               "-o :end --filter \"key != 'k1'\" --filter \"headers.h LIKE '%4'\"": "4",
                               "-o :end --filter 'payload.n.i = 5 OR offset < 1'": "05"}.items():
            self.assertEqual(self.sh(f"braid consume t -f %o {words}"), offsets, words)
        for wrong in ("-o soon", "--filter colour=red", "-f %z", "-o @-1"):
            self.sh(f"braid consume t {wrong}", 2)
        self.assertIn("qos = 1 + ofset\n          ^^^^^\nbraid: --filter: line 1, column 11: there is no field 'ofset'; did you mean",
                      self.sh("braid consume t --filter 'qos = 1 + ofset'", 2))
        self.sh("braid consume nothing", 4)
        self.sh(r"printf '\xff\n\0' | braid produce t --file -")
        self.assertEqual(self.json("braid consume t -o -1:end")["value_base64"], "/woA")

    def test_what_is_aborted_is_left_out(self):
        self.start()
        producer = self.kafka(confluent_kafka.Producer, **{"transactional.id": "x"})
        producer.init_transactions()
        for value in ("a", "aborted", "b", "aborted"):
            producer.begin_transaction()
            producer.produce("t", value)
            producer.flush()
            producer.abort_transaction() if value == "aborted" else producer.commit_transaction()
        self.sh("braid produce t c")
        eventually(lambda: "c" in self.sh("braid consume t -o start:end"))
        self.assertEqual(self.sh("braid consume t -o start:end"), "a\nb\nc\n")

    def test_mqtt_beside_paho(self):
        self.start()
        paho = self.mqtt()
        paho.subscribe("out")
        for qos in "012":
            self.sh(f"seq 1500 | braid mqtt pub out -q {qos}")
            self.assertEqual([paho.next()[1] for _ in range(1500)], [str(i + 1) for i in range(1500)])
        paho.publish("in/0", "kept", retain=True)
        reader = self.begin("braid mqtt sub 'in/#' other -q 2 -n 3")
        reader.says("kept")
        paho.publish("in/1", "once", qos=2)
        paho.publish("other", "more")
        self.ends_well(reader)
        self.assertEqual(reader.said(), "in/0 kept\nin/1 once\nother more\n")
        self.assertIn("is refused", self.sh("braid mqtt sub 'a/#/b'", 1))

    def test_what_a_client_has_sent_does_not_steer_the_terminal(self):
        self.start()
        self.sh("braid queue create q")
        self.channel().basic_publish("", "q", "\x1b[2J \u009b2J \u00b0\u00db".encode())
        self.assertIn("?[2J ??2J \u00b0\u00db", self.sh("braid amqp peek q", encoding="utf-8"))

    def test_a_redrive_that_takes_many_calls_ends_and_says_if_it_is_unfinished(self):
        class OutOfTime(http.server.BaseHTTPRequestHandler):
            """Moves two in each call, which die again at once; after twenty calls none."""
            calls = 0

            def answer(self, **members):
                body = json.dumps(members).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(body)

            def do_GET(self):
                self.answer(messages_ready=5)

            def do_POST(self):
                limit = json.loads(self.rfile.read(int(self.headers["Content-Length"]))).get("limit", 2)
                OutOfTime.calls += 1
                moved = min(2, limit) if OutOfTime.calls <= 20 else 0
                self.answer(moved=moved, skipped=0, to={"jobs": moved}, more=True)

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer((HOST, 0), OutOfTime))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.env["BRAID_BROKER"] = f"{HOST}:{server.server_port}"
        self.assertEqual(self.json("braid queue redrive dead")["moved"], 7)
        OutOfTime.calls = 20
        done = self.tries("braid queue redrive dead")
        self.assertEqual(done.returncode, 1)
        self.assertIn("timed out", done.stdout)

    def test_amqp_beside_pika(self):
        self.start()
        channel = self.channel()
        channel.queue_declare("q", durable=True)
        large = "x" * 300_000
        self.sh("braid amqp publish q -H a=b", input=f"small\n{large}")
        for body in ("small", large):
            _, properties, got = channel.basic_get("q", auto_ack=True)
            self.assertEqual((got.decode(), properties.headers, properties.delivery_mode), (body, {"a": "b"}, 2))
            channel.basic_publish("", "q", body, pika.BasicProperties(headers={"n": 7}))
        self.sh("braid amqp get q > /dev/full", 1)  # and so it stays
        eventually(lambda: channel.queue_declare("q", passive=True).method.message_count == 2)
        self.assertEqual(self.sh(r"braid amqp get q -n 5 -f '%V %h\n'"), "5 n=7\n300000 n=7\n")
        self.sh("braid amqp get q", 4)
        self.assertIn("no queue gets", self.sh("braid amqp publish nowhere x", 4))

    def test_all_protocols_over_tls_with_a_log_in(self):
        self.start("security.authentication=required", f"security.admin_password={PASSWORD}", tls=True)
        self.env.update(BRAID_BROKER=f"https://localhost:{self.broker.tls_ports['http']}", BRAID_USER="admin", BRAID_PASSWORD=PASSWORD)
        trust = f"--ca {self.broker.authority.certificate}"
        for protocol, words in {"mqtt": "mqtt pub a 1", "kafka": "produce a 1", "amqp": "amqp get none"}.items():
            self.assertEqual(self.json(f"braid bench {protocol} -n 3000 {trust}")["messages"], 3000)
            address = f"--address tls://localhost:{self.broker.tls_ports[protocol]}"
            self.assertRegex(self.sh(f"BRAID_PASSWORD=wrong braid {words} {address} {trust}", 1), "(?i)refused|authentication")
            self.assertIn("certificate", self.sh(f"braid {words} {address}", 1))


class Diagnosis(CommandCase):
    def findings(self, line, code):
        done = self.tries(line + " -o json")
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return {(each["check"], each["verdict"]): each["finding"] for each in json.loads(done.stdout)}

    def test_a_change_that_gets_no_answer_is_not_said_to_have_met_no_broker(self):
        """As that of a node which is asked to remove itself."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def hang_up():
            with listener.accept()[0] as connection:
                connection.recv(4096)

        threading.Thread(target=hang_up, daemon=True).start()
        self.assertIn("may or may not have been carried out", self.sh(f"braid node remove 1 --broker 127.0.0.1:{listener.getsockname()[1]}", 3))

    def test_a_change_is_asked_for_again_when_the_node_starts_anew_before_it_answers(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def serve():
            for status in (None, "503 Service Unavailable", "200 OK"):
                with listener.accept()[0] as connection:
                    request = b""
                    while not request.endswith(b"}"):
                        request += connection.recv(4096)
                    if status:
                        connection.sendall(f"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{{}}".encode())

        threading.Thread(target=serve, daemon=True).start()
        done = self.tries(f"braid partition transfer 2 -y --no-wait --broker 127.0.0.1:{listener.getsockname()[1]}")
        self.assertEqual((done.returncode, done.stdout), (0, "node 2 is appointed\n"), done.stderr)

    def test_the_doctor_finds_what_is_wrong_with_a_machine(self):
        old = Authority(self.here, "tests").issue("localhost", days=-1)
        found = self.findings(f"ulimit -n 200; braid doctor --set limits.memory_budget_bytes=1TiB --set limits.disk_free_bytes=1024TiB"
                              f" --set tls.certificate={old.certificate} --set tls.key={old.key}", 3)
        for check in ("open files", "memory", "disk space", "certificate"):
            self.assertIn((check, "problem"), found)
        self.assertIn(("disk", "problem"), self.findings("braid doctor --set storage.path=/proc/braid", 3))
        self.assertIn("is in memory", self.findings("braid doctor --set storage.path=/dev/shm/braid --set limits.disk_free_bytes=off", 0)["disk", "warning"])
        self.sh(f"braid doctor --broker {HOST}:1", 3)

    def test_and_with_a_broker_that_runs(self):
        soon = Authority(self.here, "tests").issue("localhost", days=3)
        other = self.new_broker()
        other.start()
        self.start(f"kafka.advertised={HOST}:{other.ports['kafka']}", f"tls.certificate={soon.certificate}", f"tls.key={soon.key}", tls=True)
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_NOFILE, (2000, 2000))
        found = self.findings("braid doctor", 3)
        self.assertIn("another cluster", found["advertised address", "problem"])
        self.assertRegex(found["certificate", "warning"], "expires in [23] days")
        self.assertIn("of 2000", found["open files", "warning"])
        self.assertIn(("clock here", "ok"), found)
        other.stop()
        self.assertIn("no broker answers", self.findings("braid doctor", 3)["advertised address", "problem"])

    def test_a_bundle_has_no_secret_and_no_message(self):
        self.start("security.authentication=required", "security.admin_password=hush-1", "cluster.secret=hush-2 is long enough",
                   f"traces.endpoint=http://{HOST}:1/v1/traces?key=hush-3", "traces.authorization=Bearer hush-4",
                   f"security.http.url=http://{HOST}:1/hush-5", "log.level=trace", tls=True)
        self.env.update(BRAID_USER="admin", BRAID_PASSWORD="hush-1")
        self.sh("echo hush-6 | braid user create ada --password-file - && braid produce orders hush-7 && braid mqtt pub a hush-8 -r")
        token = self.sh("braid user token ada").strip()
        self.assertEqual(self.json("braid debug bundle")["refused"], [])
        with tarfile.open(self.here / "braid-bundle.tar.gz") as bundle:
            parts = {each.name.split("/")[1]: bundle.extractfile(each).read().decode() for each in bundle}
        for name, text in parts.items():
            self.assertNotRegex(text, f"hush|PRIVATE KEY|{re.escape(token)}", name)
        for name, text in {"log.txt": "; ready", "topics.json": "orders", "settings.json": "log.level", "metrics.txt": "braid_",
                           "doctor.json": "open files", "overview.json": "version"}.items():
            self.assertIn(text, parts[name])
        self.sh("BRAID_USER=ada BRAID_PASSWORD=hush-6 braid debug bundle", 1)

    def test_a_check_fails_beyond_its_limit(self):
        self.start()
        self.sh("braid queue create q && braid check queue q --max-age 0s && braid amqp publish q 1 2 && braid produce t 1 2 3")
        self.commit("g", "t", 1)
        eventually(lambda: self.tries("braid check queue q --max-age 500ms").returncode == 3)
        for words, code in {"queue q --max-messages 2 --max-age 1h": 0, "queue q --max-messages 1": 3, "queue q --min-consumers 1": 3,
                            "group g --max-lag 2 --max-age 1h --min-members 0": 0, "group g --max-lag 1": 3, "group g --max-age 500ms": 3,
                            "group g --min-members 1": 3, "queue none": 4, "group none": 4, f"ready --broker {HOST}:1": 3}.items():
            self.sh(f"braid check {words}", code)
        self.assertRegex(self.tries("braid check group g --max-lag 1").stdout, r"^failed: lag is 2 \(--max-lag 1\) \| lag=2 ")

    def test_a_demo_has_traffic_of_all_protocols_and_leaves_another_broker_alone(self):
        self.start()
        ports = launch.Ports()
        free = "".join(f" --set listeners.{name}.port=0" for name in ("mqtt", "kafka", "amqp"))
        self.sh(f"braid demo {free} --set listeners.http.port={self.broker.ports['http']}", 1)
        self.assertEqual(self.sh("braid queue list -o name"), "")
        self.env.update(BRAID_BROKER=f"{HOST}:{ports.numbers[0]}", TMPDIR=str(self.here))
        demo = self.begin(f"braid demo {free} --set listeners.http.port={ports.numbers[0]}")
        demo.says(f"http://{HOST}:{ports.numbers[0]}/")
        traffic = lambda: json.loads(self.sh("curl -s $BRAID_BROKER/api/v1/overview"))["protocols"]
        eventually(lambda: all(each["messages_in"] and each["messages_out"] for each in map(traffic().get, ("mqtt", "kafka", "amqp"))))
        self.assertIn("rocketmq", traffic())  # The demo opens this port, but has no client for it.
        demo.send_signal(signal.SIGINT)
        self.ends_well(demo)
        self.assertEqual((list(self.here.glob("braid-dev-*")), "has stopped:" in demo.said()), ([], False))

    def test_a_demo_says_when_its_messages_are_refused(self):
        ports = launch.Ports()
        free = "".join(f" --set listeners.{name}.port=0" for name in ("mqtt", "kafka", "amqp"))
        self.env.update(BRAID_BROKER=f"{HOST}:{ports.numbers[0]}", TMPDIR=str(self.here))
        demo = self.begin(f"braid demo {free} --set listeners.http.port={ports.numbers[0]}")
        demo.says("Ctrl-C")
        self.sh("braid policy set full --pattern '^invoices' --define max-length=0 --define overflow=reject-publish")
        demo.says("the demo traffic has stopped: the broker has refused a message")
        demo.send_signal(signal.SIGINT)
        self.ends_well(demo)

    def test_a_passing_broker_whose_terminal_is_closed_stops_in_order_and_leaves_nothing(self):
        held = launch.Ports()
        for protocol, port in zip(("MQTT", "KAFKA", "AMQP", "HTTP"), held.numbers):
            self.env[f"BRAID_LISTENERS__{protocol}__PORT"] = str(port)
        for command, ready in (("dev", "; ready"), ("demo", "Ctrl-C")):
            process = self.begin(f"env --default-signal=HUP TMPDIR={self.here} braid {command} --set node.loops=1")
            process.says(ready)
            self.assertTrue(list(self.here.glob("braid-dev-*")))
            process.send_signal(signal.SIGHUP)
            eventually(lambda: "stopping" in process.said() or process.poll() is not None)
            process.send_signal(signal.SIGHUP)  # one is the shell's, one the kernel's
            self.ends_well(process)
            self.assertFalse(list(self.here.glob("braid-dev-*")))

    def test_the_steps_of_a_message_are_shown_as_they_are_taken(self):
        self.start()
        self.sh("braid topic create sensors && braid queue create q && braid binding create amq.topic q -k '#'")
        self.mqtt(client_id="display").subscribe("#")
        by_name, by_client = (self.begin(f"braid trace start {words} -o json") for words in ("'sensors/#'", "--client-id display"))
        steps = lambda process: sorted((it["step"], it["protocol"] or "", it["destination"], it.get("outcome", it.get("offset", "")))
                                       for it in map(json.loads, process.said().splitlines()[1:]))
        for process in (by_name, by_client):
            process.says("waiting for messages")
        self.mqtt().publish("sensors/1")
        self.kcat("-C -t sensors -e")
        channel = self.channel()
        channel.basic_reject(eventually(lambda: channel.basic_get("q")[0]).delivery_tag)
        self.mqtt().publish("other")
        of_display = lambda name: [("acknowledge", "mqtt", name, "accepted"), ("deliver", "mqtt", name, "")]
        eventually(lambda: steps(by_client) == sorted(of_display("sensors/1") + of_display("other")), lambda: steps(by_client))
        eventually(lambda: steps(by_name) == sorted([
            ("receive", "mqtt", "sensors/1", ""), ("append", "", "sensors", 0), ("deliver", "kafka", "sensors", 0), *of_display("sensors/1"),
            ("deliver", "amqp", "amq.topic", ""), ("acknowledge", "amqp", "amq.topic", "requeued")]), lambda: steps(by_name))
        by_name.send_signal(signal.SIGSTOP)
        self.sh("seq 100000 | braid mqtt pub sensors/flood -q 0")
        by_name.send_signal(signal.SIGCONT)
        by_name.says("skipped: too many at once")

    def test_a_trace_says_who_would_get_a_message_and_why_not(self):
        self.start("routes=[{filter: plant/#, topic: sensors}]")
        self.sh("braid topic create sensors && braid produce sensors 1 2 3 && braid queue create hot && braid queue create cold &&"
                "braid binding create amq.topic hot -k '*.hot' && braid binding create amq.direct cold -k cold")
        self.commit("billing", "sensors", 1)
        here, away = self.mqtt(client_id="here"), self.mqtt(client_id="away", lasting=True, version=4)
        here.subscribe("+/hot")
        here.subscribe("$share/workers/plant/#")
        away.subscribe("plant/#")
        away.close()

        def trace(words):
            return {(each["kind"], each["name"], each["gets"]): each["why"] for each in self.json(f"braid trace message {words}")["steps"]}

        eventually(lambda: "is offline" in trace("plant/hot")["subscription", "away", True])
        receivers = {("topic", "sensors", True), ("group", "billing", True), ("subscription", "here", True), ("subscription", "away", True),
                     ("shared_subscription", "$share/workers/plant/#", True), ("queue", "hot", True)}
        self.assertEqual(set(trace("plant/hot")), receivers)
        self.assertEqual(set(trace("plant.hot -e amq.topic")), receivers | {("name", "plant/hot", True)})
        self.assertIn("2 behind", trace("plant/hot")["group", "billing", True])
        nobody = trace("other/cold")
        self.assertEqual(set(nobody), {("topic", "other", False), ("subscription", "", False), ("exchange", "amq.topic", False)})
        self.assertIn("('*.hot')", nobody["exchange", "amq.topic", False])
        self.assertIn("('cold')", trace("warm -e amq.direct")["exchange", "amq.direct", False])
        self.assertEqual(list(trace("cold -e ''")), [("queue", "cold", True)])
        self.assertEqual(list(trace("a -e none")), [("exchange", "none", False)])
        self.sh("braid trace message 'a/#'", 1)
        self.assertEqual(self.json("braid queue describe hot")["messages"], 0)
