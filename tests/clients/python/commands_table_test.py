# Braid, Apache-2.0.
#
# The table of commands, walked: every example of `--help` is run as it stands.
import contextlib
import json
import os
import pathlib
import pty
import signal
import subprocess

import launch
from broker import HOST, eventually
from command_case import BINARY, CommandCase

DOCS = pathlib.Path(__file__).parents[3] / "docs/reference"

# What the first example of each command prints, or a later one where the number says so.
PRINTS = {
    ("serve", 2): "the settings are valid", "produce": "sent 1 message", ("produce", 1): "sent 2 messages",
    "consume": "21.5\n20\n19\n", ("consume", 1): r"0/\d+ room1 21.5\n0/\d+ room1 20\n$", ("consume", 2): '"value":"19"',
    "mqtt pub": "sent 1", "mqtt sub": "^sensors/room1/temp 21.5\n$", "mqtt retained": "sensors/room1/temp  21.5",
    "amqp publish": "sent 1", "amqp peek": "resize 7.*\n.*resize 8.*user=ada", "amqp get": "^jobs first\n$",
    "bench": "2000 messages", ("bench", 1): "2000 messages", ("bench", 2): "20 messages",
    "simulate": '"event":"acknowledged"', ("simulate", 1): r'"seeds":3,.*"failed":\[\]',
    "topic list": r"^TOPIC +PARTITIONS +RECORDS +SIZE +CONFIG\n(bench.*\n)*sensors +1 +\d+ +[\d.]+ \w*B\n$", "topic create": "with 6 partitions", "topic describe": "(?s)LOG START.*All settings have their defaults",
    "topic partitions": r"\n0 +0 +\d", "topic alter": "changed", "topic trim": "nothing was changed", "topic delete": "deleted",
    "group list": "billing", "group describe": "\nsensors +0 +1 ", "group seek": "sensors +0 +1 +0 ", "group delete": "deleted",
    "queue list": "jobs +/ +classic +2 ", "queue create": "created", "queue describe": "\nready +2\n",
    "queue redrive": "would move 1 message: jobs=1", ("queue redrive", 1): "^moved 1 message", "queue purge": "purged",
    "queue delete": "deleted", "exchange list": "events +/ +topic", "exchange create": "created", "exchange delete": "deleted",
    "binding list": "events +jobs +queue +jobs.#", "binding create": "bound", "binding delete": "deleted 1 binding",
    "policy set": "set", "policy list": "max-length: 100000", "policy delete": "deleted", "vhost create": "created",
    "vhost list": "^/\ntests\n$", "vhost delete": "deleted", "client list": "mqtt +pump-7", "client describe": "reads +sensors/#",
    "client kick": "kicked", "session list": "pump-7", "session describe": "sensors/# +1", "session delete": "deleted",
    "schema register": "with the id 1", "schema check": "^compatible", "schema list": "readings-value +1 +1 +AVRO",
    "schema show": '"name": "Reading"', "schema compatibility": "^FULL", "schema delete": "deleted readings-value",
    "status": r"(?s)^health +ok\nnodes +1 of 1 up\n.*\nmqtt +\d+ ",
    "connect plugins": "\npostgresql +sink", ("connect plugins", 1): "\nbatch.count +integer", "connect validate": "archive +valid",
    "connect probe": "archive +reached", "connect apply": "archive +created", "connect list": "archive +file ",
    "connect describe": "\nsensors +0 ", "connect pause": "is paused", "connect reset": "is reset", "connect resume": "is resumed",
    "connect restart": "is restarted", "connect logs": "it is paused", "connect replay": "without dead letters",
    "check connector": "^ok", "connect continue": "is not holding",
    "connect discard": "are deleted", "connect delete": "is deleted", "connect reference": "Options of all sinks",
    "table create": "created the table braid.sensors", "table list": "hourly +sensors +running",
    "table describe": "(?s)_time +timestamp.*ATTACH.*load_catalog.*spark-sql", "table delete": "its files are kept",
    ("table delete", 1): "and its files",
    "rule apply": "hot +created", "rule list": "hot +enabled +sensors/#", "rule show": "WHERE payload.t > 30", "rule test": r"hot +\d+ +true",
    ("rule test", 1): "says no: payload.t is 21", ("rule test", 2): '"loud":"HELLO"', "rule explain": "hot +true +1 row; then publish",
    "rule disable": "disabled", "rule enable": "enabled", "rule delete": "deleted",
    "link create": "created the link cloud", ("link create", 1): "stored the link cloud", "link list": "cloud +connecting",
    "link describe": "\nalarms +push +alarms", "link pause": "paused", "link resume": "resumed", "link delete": "deleted",
    "link sites": "^SITE", "link bridges": "^BRIDGE", "mirror create": "created the mirror old", "mirror list": "\nold +(connecting|retrying)",
    "mirror describe": "topics +orders", "mirror delete": "deleted",
    "user create": "created", "user set": "changed", "user list": "ada +set +none +operators", "user import": "took 1",
    "user disable": "disabled", "user enable": "enabled", "user disconnect": "pump-7", "user password": "changed",
    "user delete": "deleted", "user reset": "administrator", "acl allow": "added", "acl deny": "added", "acl test": "^allowed",
    "acl remove": "removed", "acl list": "role:devices", "acl import": "took",
    "quota list": r"\nuser=ada +producer_byte_rate=1048576.0\n$", "quota usage": "red +partitions +0 +500", "settings show": "log.level +warn +braid.yaml",
    "settings diff": r"^SETTING.*\n(.*(BRAID_|braid.yaml).*\n)+$", "settings explain": "default +64MiB",
    "settings list": "topic_defaults.retention", "settings set": "= 3d", "settings reset": "= 7d", "health": "^ok",
    "check ready": "^ok\n$", "check queue": r"^ok \| messages=\d", "check group": "^ok",
    "health accept": "accepted 0", "doctor": "advertised address +ok", ("doctor", 1): "disk space",
    "trace message": "topic +sensors +true", ("trace message", 2): "queue +jobs +true", "log show": r"\* +info",
    "log set": r"\* +warn\nkafka +debug", "debug bundle": "client addresses\n$", "backup": "backed up", "restore": "restored",
    "storage status": "names no object store", "storage check": "^0 objects",
    "shard list": r"\n255 +topic +1 +1 +1 ", "cluster status": '"alone"', "cluster join-token": r"^\S{20,}\n$", "node list": "^NODE", "node status": "\n1 ",
    "apply": r"^\+ topic declared\n", ("apply", 1): "^created topic declared", ("export", 1): "- name: declared",
    "context add": "added", "context use": "using", "context list": "plant +true", "context delete": "deleted",
    "complete": "^sensors\n$", ("reference", 1): "\ntopic create\n", "version": "^braid ",
}
# These need other nodes, which the tests of the cluster have. Here they get as far as being refused.
REFUSED = {"cluster recover": (1, "is not in a cluster"), "node drain": (4, "no node 3"), "node undrain": (4, "no node 3"),
           "node remove": (4, "no node 3"), "cluster rebalance": (1, "not in a cluster"),
           "partition move": (1, "not formed|replicas"), "partition transfer": (1, "not formed|no node 2"),
           "operator": (1, "runs in a Kubernetes pod"), "pod-zone": (1, "runs in a Kubernetes pod"),
           "mirror sync": (3, "gave up waiting"), "mirror promote": (1, "no such topic"), "mirror failover": (1, "no such topic"),
           "mirror reverse": (1, "127.0.0.1:1"), "mirror verify": (1, "cannot compare"),
           "link forget": (4, "no such site"), "shard move": (1, "not formed|no node 2")}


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
        self.start(f"listeners.cluster.port={self.held_for_nodes.numbers[0]}", f"extensions.connect.files={self.here}",
                   "extensions.spam.lua=function on_event() end")
        (self.here / "archive.yaml").write_text("{name: archive, type: file, from: {topics: [sensors]}}")
        for protocol, port in zip(("MQTT", "KAFKA", "AMQP", "HTTP"), self.held.numbers):
            self.env[f"BRAID_LISTENERS__{protocol}__PORT"] = str(port)
        (self.here / "braid.yaml").write_text("storage:\n  path: data\nlog:\n  level: warn\n")
        (self.here / "hot.yaml").write_text((DOCS / "rules.md").read_text().split("```yaml\n")[1].split("```")[0])
        (self.here / "reading.avsc").write_text('{"type": "record", "name": "Reading", "fields": []}')
        (self.here / "resources.yaml").write_text("topics: [{name: declared}]")
        self.env.pop("KUBERNETES_SERVICE_HOST", None)
        (self.here / "ada.txt").write_text("a long password\n")
        (self.here / "new-password.txt").write_text("a long password\n")
        (self.here / "scenario.yaml").write_text("duration: 3s\nclients: {name: pump, protocol: mqtt, publish: a/b}\n")
        (self.here / "orders-sink.json").write_text(json.dumps({"name": "orders", "config": {
            "connector.class": "JdbcSinkConnector", "topics": "orders", "connection.url": "jdbc:postgresql://db/shop?user=ada"}}))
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
                    if name == "check connector":
                        self.sh("braid connect apply archive.yaml")
                    if name == "check group":
                        self.commit("billing", "sensors", int(self.json("braid topic describe sensors")["partitions"][0]["end"]))
                    code, pattern = REFUSED.get(name, (0, expected.pop((name, number), "")))
                    self.assertRegex(self.sh(example, code), pattern or ".*")
        self.assertEqual(expected, {})
        for page in ("commands.md", "settings.md", "metrics.md"):
            self.assertEqual((self.here / page).read_text(), (DOCS / page).read_text(), f"docs/reference/{page} is not current")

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

    def test_older_names_work_but_only_the_reference_shows_them(self):
        self.start(f"extensions.connect.files={self.here}")
        (self.here / "archive.yaml").write_text("{name: archive, type: file, from: {topics: [sensors]}}")
        self.sh("braid topic create sensors; braid connect apply archive.yaml")
        reference = self.sh("braid reference")
        for command, name, older in (("topic list --search sensors {}", "--stats", "--figures"),
                                     ("storage check {}", "--repair", "--mend"),
                                     ("connect {} archive", "dead-letters", "letters")):
            with self.subTest(name):
                self.assertEqual(self.sh("braid " + command.format(older)), self.sh("braid " + command.format(name)))
                self.assertIn(name, self.sh(f"braid {command.format(older)} --help"))
        self.assertIn("RECORDS", self.sh("braid topic list --figures"))
        self.assertNotIn("--mend", self.sh("braid storage check --help"))
        self.assertIn("takes no value", self.sh("braid storage check --mend=1", 2))
        for older in ("`--figures`", "`--mend`", "## connect letters"):
            self.assertIn(older, reference)

    def test_help_is_grouped_by_subject(self):
        overview = self.sh("braid --help")
        self.assertRegex(overview, r"\nCluster:\n  cluster .*\n  node .*\n  shard .*\n  partition .*\n\n")
        for word in {command["name"].split()[0] for command in self.commands()}:
            self.assertEqual(overview.count(f"\n  {word} "), 1, word)

    def test_forms_aliases_contexts_and_mistakes(self):
        self.start()
        self.sh("braid topic create a -p2; braid topic create b --partitions=3")
        self.assertRegex(self.sh("braid topic ls --no-headers --search b"), "^b +3 +0 +0 ?B\n$")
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
