# Braid, Apache-2.0.
#
# The table of commands, walked: every example of `--help` is run as it stands. And what the commands write and read is
# what other clients read and write.
import contextlib
import http.server
import json
import os
import pathlib
import pty
import re
import resource
import signal
import socket
import subprocess
import tarfile
import threading

import confluent_kafka
import pika

import launch
from authority import Authority
from broker import HOST, eventually
from command_case import BINARY, CommandCase
from secured import PASSWORD

DOCS = pathlib.Path(__file__).parents[3] / "docs"

# What the first example of each command prints, or a later one where the number says so.
PRINTS = {
    ("serve", 2): "the settings are valid", "produce": "sent 1 message", ("produce", 1): "sent 2 messages",
    "consume": "21.5\n20\n19\n", ("consume", 1): r"0/\d+ room1 21.5\n0/\d+ room1 20\n$", ("consume", 2): '"value":"19"',
    "mqtt pub": "sent 1", "mqtt sub": "^sensors/room1/temp 21.5\n$", "mqtt retained": "sensors/room1/temp  21.5",
    "amqp publish": "sent 1", "amqp peek": "resize 7.*\n.*resize 8.*user=ada", "amqp get": "^jobs first\n$",
    "bench": "2000 messages", ("bench", 1): "2000 messages", ("bench", 2): "20 messages",
    "simulate": '"event":"acknowledged"', ("simulate", 1): r'"seeds":3,.*"failed":\[\]',
    "topic list": "^TOPIC.*\n(__.*\n)*sensors +1\n$", "topic create": "with 6 partitions", "topic describe": "LOG START",
    "topic partitions": r"\n0 +0 +\d", "topic alter": "changed", "topic trim": "nothing was changed", "topic delete": "deleted",
    "group list": "billing", "group describe": "\nsensors +0 +1 ", "group seek": "sensors +0 +1 +0 ", "group delete": "deleted",
    "queue list": "jobs +/ +classic +2 ", "queue create": "created", "queue describe": "\nready +2\n",
    "queue redrive": "would move 1 message: jobs=1", ("queue redrive", 1): "^moved 1 message", "queue purge": "purged",
    "queue delete": "deleted", "exchange list": "events +/ +topic", "exchange create": "created", "exchange delete": "deleted",
    "binding list": "events +jobs +queue +jobs.#", "binding create": "bound", "binding delete": "deleted 1 binding",
    "policy set": "set", "policy list": "max-length: 100000", "policy delete": "deleted", "vhost create": "created",
    "vhost list": "^/\ntests\n$", "vhost delete": "deleted", "client list": "mqtt +pump-7", "client describe": "reads +sensors/#",
    "client kick": "kicked", "session list": "pump-7", "session describe": "sensors/# +1", "session delete": "deleted",
    "connect plugins": "\npostgresql +sink", ("connect plugins", 1): "\nbatch.count +integer", "connect validate": "archive +valid",
    "connect probe": "archive +reached", "connect apply": "archive +created", "connect list": "archive +file ",
    "connect describe": "\nsensors +0 ", "connect pause": "is paused", "connect reset": "is reset", "connect resume": "is resumed",
    "connect restart": "is restarted", "connect logs": "it is paused", "connect replay": "without dead letters",
    "connect discard": "are deleted", "connect delete": "is deleted", "connect reference": "Options of all sinks",
    "rule apply": "hot +created", "rule list": "hot +enabled +sensors/#", "rule show": "WHERE payload.t > 30", "rule test": r"hot +\d+ +true",
    ("rule test", 1): "says no: payload.t is 21", ("rule test", 2): '"loud":"HELLO"', "rule explain": "hot +true +1 row; then publish",
    "rule disable": "disabled", "rule enable": "enabled", "rule delete": "deleted",
    "user create": "created", "user set": "changed", "user list": "ada +set +none +operators", "user import": "took 1",
    "user delete": "deleted", "user reset": "administrator", "acl allow": "added", "acl deny": "added", "acl test": "^allowed",
    "acl remove": "removed", "acl list": "role:devices", "acl import": "took",
    "quota list": r"\nuser=ada +producer_byte_rate=1048576.0\n$", "settings show": "log.level +warn +braid.yaml",
    "settings diff": r"^SETTING.*\n(.*(BRAID_|braid.yaml).*\n)+$", "settings explain": "default +64MiB",
    "settings list": "topic_defaults.retention", "settings set": "= 3d", "settings reset": "= 7d", "health": "^ok",
    "check ready": "^ok\n$", "check queue": r"^ok \| messages=\d", "check group": "^ok",
    "health accept": "accepted 0", "doctor": "advertised address +ok", ("doctor", 1): "disk space",
    "trace message": "topic +sensors +true", ("trace message", 1): "queue +jobs +true", "log show": r"\* +info",
    "log set": r"\* +warn\nkafka +debug", "debug bundle": "clients' addresses\n$", "backup": "backed up", "restore": "restored",
    "storage status": "names no object store", "storage check": "^0 objects",
    "cluster status": '"alone"', "cluster join-token": r"^\S{20,}\n$", "node list": "^NODE", "node status": "\n1 ",
    "context add": "added", "context use": "using", "context list": "plant +true", "context delete": "deleted",
    "complete": "^sensors\n$", ("reference", 1): "\ntopic create\n", "version": "^braid ",
}
# These need other nodes, which the tests of the cluster have. Here they get as far as being refused.
REFUSED = {"cluster recover": (1, "is in no cluster"), "node drain": (4, "no node 3"), "node undrain": (4, "no node 3"),
           "node remove": (4, "no node 3"), "cluster rebalance": (1, "in no cluster"),
           "partition move": (1, "not founded|replicas"), "partition transfer": (1, "not founded|no node 2")}


def shown_by_terminal(ours, theirs):
    """All that a terminal has shown, which is closed for that. The kernel passes it on in pieces, also after the writer has ended."""
    os.close(theirs)
    shown = b""
    with open(ours, "rb", buffering=0) as screen, contextlib.suppress(OSError):  # its end is EIO
        while piece := screen.read(1000):
            shown += piece
    return shown


class Table(CommandCase):
    def commands(self):
        return self.json("braid reference")

    def prepare_the_world_of_the_examples(self):
        self.held = launch.Ports()
        self.held_for_nodes = launch.Ports()
        self.start(f"listeners.cluster.port={self.held_for_nodes.numbers[0]}", "extensions=[connect, rules]",
                   f"extensions.connect.files={self.here}")
        (self.here / "archive.yaml").write_text("{name: archive, type: file, from: {topics: [sensors]}}")
        for protocol, port in zip(("MQTT", "KAFKA", "AMQP", "HTTP"), self.held.numbers):
            self.env[f"BRAID_LISTENERS__{protocol}__PORT"] = str(port)
        (self.here / "braid.yaml").write_text("storage:\n  path: data\nlog:\n  level: warn\n")
        (self.here / "hot.yaml").write_text((DOCS / "rules.md").read_text().split("```yaml\n")[1].split("```")[0])
        (self.here / "ada.txt").write_text("a long password\n")
        (self.here / "scenario.yaml").write_text("duration: 3s\nclients: {name: pump, protocol: mqtt, publish: a/b}\n")
        (self.here / "mosquitto.acl").write_text("user ada\ntopic read news/#\n")
        (self.here / "mosquitto.conf").write_text("listener 1883\npassword_file mosquitto.passwd\nacl_file mosquitto.acl\n")
        self.sh("touch mosquitto.passwd; mosquitto_passwd -b mosquitto.passwd bob secret; braid topic create sensors")
        self.commit("billing", "sensors", 1)
        self.mqtt(client_id="pump-7", lasting=True, version=4).subscribe("sensors/#")
        channel = self.channel()
        channel.queue_declare("dead", durable=True)
        channel.queue_declare("jobs", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        channel.exchange_declare("events", "topic", durable=True)
        channel.queue_bind("jobs", "events", "jobs.#")
        channel.basic_publish("", "jobs", b"fails")
        channel.basic_reject(channel.basic_get("jobs")[0].delivery_tag, requeue=False)
        channel.connection.close()

    def run_until_stopped(self, example):
        process = self.begin(example)
        if example.startswith("braid tail"):
            process.says("waiting for messages")
            self.sh("braid amqp publish jobs first" if "--queue" in example else "braid mqtt pub sensors/new first")
            process.says(" first  ")
        elif example.startswith("braid trace"):
            process.says("waiting for messages")
            self.sh("braid mqtt pub sensors/new first --client-id pump-8")
            process.says("receive      mqtt   pump-8")
        else:
            process.says("Ctrl-C" if "demo" in example else "; ready")
            process.send_signal(signal.SIGTERM)
            self.ends_well(process)

    def test_every_example_works(self):
        self.prepare_the_world_of_the_examples()
        expected = {key if isinstance(key, tuple) else (key, 0): pattern for key, pattern in PRINTS.items()}
        for command in self.commands():
            name = command["name"]
            self.assertTrue(command["examples"], name)
            for number, example in enumerate(command["examples"]):
                with self.subTest(example):
                    self.assertIn(f"braid {name}", example)
                    if name in ("serve", "dev", "demo", "tail", "trace start") and "--check" not in example:
                        self.run_until_stopped(example)
                        continue
                    if name == "check group":
                        self.commit("billing", "sensors", int(self.json("braid topic describe sensors")["partitions"][0]["end"]))
                    code, pattern = REFUSED.get(name, (0, expected.pop((name, number), "")))
                    self.assertRegex(self.sh(example, code), pattern or ".*")
        self.assertEqual(expected, {})
        for page in ("commands.md", "settings.md", "metrics.md"):
            self.assertEqual((self.here / page).read_text(), (DOCS / page).read_text(), f"docs/{page} is not current")

    def test_help_and_man_pages_have_every_command_and_option(self):
        self.sh("braid man man1")
        warned = self.tries("cat man1/*.1 | groff -man -ww -Tascii -P-cbou -rLL=200n")
        self.assertEqual((warned.returncode, warned.stderr), (0, ""))
        overview = self.sh("braid --help")
        for command in self.commands():
            said = subprocess.run([BINARY, *command["name"].split(), "--help"], capture_output=True, text=True, check=True).stdout
            self.assertIn(f"\n  {command['name'].split()[0]} ", overview)
            self.assertEqual(len(set(command["options"])), len(command["options"]), command["name"])
            for part in command["examples"] + ["--" + option for option in command["options"]]:
                self.assertIn(part, said)
                self.assertIn(part, warned.stdout)

    def test_shells_complete_commands_options_and_names(self):
        self.start()
        self.sh("braid topic create sensors; braid topic create orders")
        in_bash = ("source <(braid completion bash); COMP_WORDS=({}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _braid;"
                   'printf "%s\\n" "${{COMPREPLY[@]}}"')
        in_fish = "fish -c 'braid completion fish | source; complete -C \"{}\"'"
        # Without a terminal: what the script hands to zsh's own functions.
        in_zsh = ("zsh -fc 'compdef() {{ }}; compadd() {{ print -l -- ${{(P)2}} }}; source <(braid completion zsh);"
                  "words=({}); CURRENT=$#words; _braid'")
        for typed, offered in {"braid to": ["topic"], "braid topic de": ["delete", "describe"], "braid consume se": ["sensors"],
                               "braid topic list --no": ["--no-headers"], "braid topic list -o y": ["yaml"],
                               "braid group seek g --topic o": ["orders"], "braid settings explain log.f": ["log.format"]}.items():
            for shell in (in_bash, in_fish, in_zsh):
                with self.subTest(typed, shell=shell):
                    eventually(lambda: self.sh(shell.format(typed)).split() == offered, lambda: self.sh(shell.format(typed)))
        self.broker.freeze()
        self.addCleanup(self.broker.process.send_signal, signal.SIGCONT)
        self.assertEqual(self.sh("timeout 4 braid complete -- consume se"), "")

    def test_forms_aliases_contexts_and_mistakes(self):
        self.start()
        self.sh("braid topic create a -p2; braid topic create b --partitions=3")
        self.assertRegex(self.sh("braid topic ls --no-headers --search b"), "^b +3\n$")
        self.assertIn("did you mean 'topic'", self.sh("braid topci list", 2))
        self.assertIn("did you mean '--partitions'", self.sh("braid topic create c --partitons 1", 2))
        self.sh(f"braid context add here --broker {self.env.pop('BRAID_BROKER')}; braid context add gone --broker {HOST}:1")
        self.sh("braid context use gone; braid topic list", 3)
        self.assertEqual(self.sh("braid topic rm b --context here -o name"), "b\n")
        self.sh("braid context use here; braid context use nowhere", 4)
        for answer, code in (("n", 1), ("y", 0)):
            ours, theirs = pty.openpty()
            os.write(ours, answer.encode() + b"\n")
            asked = subprocess.run([BINARY, "topic", "delete", "a"], env=self.env, stdin=theirs, stdout=theirs, stderr=theirs)
            self.assertIn(b"Delete the topic a", shown_by_terminal(ours, theirs))
            self.assertEqual((asked.returncode, "a" in self.sh("braid topic list -o name").split()), (code, code == 1))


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
        self.assertIn("time was up", done.stdout)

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
        self.assertIn("may have done", self.sh(f"braid node remove 1 --broker 127.0.0.1:{listener.getsockname()[1]}", 3))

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
        self.assertRegex(found["certificate", "warning"], "runs out in [23] days")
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
        traffic = lambda: json.loads(self.sh("curl -s $BRAID_BROKER/api/v1/overview"))["protocols"].values()
        eventually(lambda: all(each["messages_in"] and each["messages_out"] for each in traffic()))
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
        demo.says("the plant has stopped: the broker has refused a message")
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
        by_name.says("left out: too many at once")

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

        eventually(lambda: "is away" in trace("plant/hot")["subscription", "away", True])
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
