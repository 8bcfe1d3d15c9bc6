# Braid, Apache-2.0.
#
# What happens when an extension without actors fails, and `braid extension restart` and `reload`.
import contextlib
import json
import pathlib
import socket
import tempfile
import threading

from actor_case import ActorCase
from broker import HOST, eventually
from extension_case import BUILT, loading, polled
from mqtt_case import port_of
from probe_case import NO_SUBSCRIBERS, REFUSED
from secured import PASSWORD


class Shards(ActorCase):
    def start(self, *settings):
        super().start(loading("brittle"), *settings)
        self.topic("readings")
        self.topic("seen")

    def test_a_record_that_fails_repeatedly_becomes_a_dead_letter(self):
        self.start()
        self.produced(self.producer(), "readings", ["1", "2", "n/a", "3", "x" * 999_900, "4"])
        eventually(lambda: self.ask("brittle?shard=0") == "first edition plain 10")
        self.assertEqual(self.values("seen", 4), ["1", "2", "3", "4"])
        (value, headers), _ = self.dead_letters("brittle-dead-letters", 2)
        self.assertEqual((value, headers["offset"], headers["mark"]), (b"n/a", "2", "first edition plain"))
        for delay_ms in (100, 200):
            self.assertIn(
                f"shard 0, topic 'readings', partition 0, offset 2: it threw an exception: stod; "
                f"the shard restarts in {delay_ms} ms",
                self.broker.text(),
            )
        self.assertEqual(
            [self.listed("brittle")[it] for it in ("state", "restarts", "dead_letters")], ["running", 6, 2]
        )
        self.broker.restart(by_force=True)
        eventually(lambda: self.ask("brittle?shard=0") == "first edition plain 10")
        self.assertEqual(self.listed("brittle")["restarts"], 0)

    def test_a_dead_letter_that_is_too_large_is_cut(self):
        self.start("extensions.brittle.dead_letter_topic=small", "extensions.brittle.dead_letter_attempts=1")
        self.topic("small", **{"max.message.bytes": "2000"})
        self.produced(self.producer(), "readings", ["x" * 5000, "4"])
        self.assertEqual(self.values("seen", 1), ["4"])
        value, headers = self.dead_letters("small", 1)[0]
        self.assertEqual((value[:100], headers["truncated"], headers["delivery.count"]), (b"x" * 100, "true", "1"))

    def test_a_transaction_that_throws_is_rolled_back(self):
        self.start()
        self.produced(self.producer(), "readings", ["5"])
        eventually(lambda: self.ask("brittle?shard=0") == "first edition plain 5")
        self.ask("brittle/throw?shard=0", "")
        eventually(lambda: self.listed("brittle")["restarts"] == 1)
        eventually(lambda: self.ask("brittle?shard=0") == "first edition plain 5")

    def test_stopping_is_an_option(self):
        self.start("extensions.brittle.supervision=stop")
        self.produced(self.producer(), "readings", ["n/a"])
        why = eventually(lambda: self.listed("brittle")["why"])
        self.assertEqual(why, "shard 0, topic 'readings', partition 0, offset 0: it threw an exception: stod")
        self.assertEqual(self.http("GET", "/api/v1/topics/brittle-dead-letters")[0], 404)


class Hooks(ActorCase):
    def fail_until_the_pause_is_long(self, device):
        for restarts in range(1, 5):
            device.publish("t", "throw")
            eventually(lambda count=restarts: self.listed("probe")["restarts"] == count)
        device.publish("t", "throw")

    def test_a_hook_that_throws_runs_again(self):
        self.start(loading("probe"), "extensions.probe.on_failure=pass")
        device = self.device()
        self.fail_until_the_pause_is_long(device)
        self.assertEqual(device.publish("t", "refuse"), NO_SUBSCRIBERS)
        self.assertIn("as it was told", self.listed("probe")["why"])
        eventually(lambda: device.publish("t", "refuse") == REFUSED)
        eventually(lambda: self.http("GET", "/healthz")[0] == 200)
        self.assertEqual(self.metrics()['extensions_restarts_total{extension="probe"}'], 5)

    def test_one_that_fails_closed_refuses_and_withholds_until_it_runs_again(self):
        self.start(loading("probe"), "extensions.probe.on_failure=refuse")
        device, channel = self.device(), self.channel("admin", "jobs")
        channel.basic_publish("", "jobs", "show")
        self.device(client_id="away", lasting=True, subscribed="news").close()
        device.publish("news", "show")
        self.fail_until_the_pause_is_long(device)
        self.assertEqual(device.publish("t", "harmless"), REFUSED)
        back = self.device(client_id="away", lasting=True)
        self.assertEqual(self.consumed(channel, "jobs", 1)[0][0], "shown to amqp")
        self.assertEqual(back.next(), ("news", "shown to mqtt"))
        eventually(lambda: device.publish("t", "harmless") == NO_SUBSCRIBERS)

    def test_no_message_misses_the_hook_during_a_restart(self):
        self.start(loading("probe"))
        device, codes, is_over = self.device(), [], threading.Event()

        def publish():
            while not is_over.is_set():
                codes.extend(device.publish_all([("t", "refuse"), ("t", "harmless")] * 20))

        publisher = threading.Thread(target=publish)
        publisher.start()
        for _ in range(30):
            self.admin("POST", "/api/v1/extensions/probe/restart")
        is_over.set()
        publisher.join()
        self.assertEqual((set(codes[::2]), set(codes[1::2])), ({REFUSED}, {NO_SUBSCRIBERS}))

    def test_a_restart_closes_the_connections_of_its_protocol(self):
        self.start(loading("stomp"), "listeners.more=[{name: stomp, protocol: extension, port: 0}]")
        for _ in range(2):
            with socket.create_connection((HOST, port_of(self.broker, "stomp")), 30) as client:
                client.sendall(b"CONNECT\naccept-version:1.2\nlogin:admin\npasscode:%s\n\n\0" % PASSWORD.encode())
                self.assertIn(b"CONNECTED", client.recv(1000))
                self.admin("POST", "/api/v1/extensions/stomp/restart")
                with contextlib.suppress(ConnectionResetError):
                    self.assertEqual(client.recv(1000), b"")

    def test_only_loaded_extensions_restart(self):
        self.start()
        self.assertEqual(self.braid("extension", "restart", "nothing").returncode, 4)
        self.assertIn("restarts only with its node", self.braid("extension", "reload", "connect").stderr)


class Reloading(ActorCase):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def replace(self, name, content):
        (self.folder / "next").write_bytes(content)
        (self.folder / "next").rename(self.folder / name)

    def test_a_library_and_its_settings_are_replaced_and_the_state_stays(self):
        library = (BUILT / "brittle.so").read_bytes()
        self.replace("brittle.so", library)
        self.replace("mark", b"plain")
        self.start(f"extensions=[{self.folder}/brittle.so]", f"extensions.brittle.mark=${{file:{self.folder}/mark}}")
        self.topic("readings")
        self.topic("seen")
        producer = self.producer()
        self.produced(producer, "readings", ["5"])
        eventually(lambda: self.ask("brittle?shard=0") == "first edition plain 5")

        self.replace("brittle.so", b"not a library")
        self.assertIn("cannot be loaded", self.braid("extension", "reload", "brittle").stderr)
        self.assertEqual(self.ask("brittle?shard=0"), "first edition plain 5")

        self.replace("brittle.so", library.replace(b"first edition", b"later edition"))
        self.replace("mark", b"fancy")
        reloaded = json.loads(self.braid("extension", "reload", "brittle", "-o", "json").stdout)
        self.assertEqual((reloaded["state"], reloaded["settings"][0]["setting"]), ("running", "mark"))
        self.produced(producer, "readings", ["2"])
        eventually(lambda: self.ask("brittle?shard=0") == "later edition fancy 7")
        marks = [dict(it.headers())["mark"] for it in polled(self.consumer("readings"), 2)]
        self.assertEqual(marks, [b"first edition plain", b"later edition fancy"])

    def test_a_script_is_replaced_and_its_actors_keep_their_state_and_timers(self):
        script = """
            local A = braid.actor("A", {filter = "in/+"})
            function A:record(r) self.state.n = (self.state.n or 0) + 1; self:after(r.value + 0, "tell") end
            function A:tell() self:publish("out", "old " .. self.state.n) end"""
        self.replace("a.lua", script.encode())
        self.start(f"extensions.a.lua=${{file:{self.folder}/a.lua}}")
        self.reader("in")
        device = self.device(subscribed="out")
        device.publish_all([("in/1", "3000"), ("in/1", "0")])
        self.assertRegex(device.next()[1], "old 2")
        self.replace("a.lua", b"function (")
        self.assertIn("extensions.a.lua: line:1:", self.braid("extension", "reload", "a").stderr)
        self.replace("a.lua", script.replace("old", "new").encode())
        self.assertEqual(self.braid("extension", "reload", "a").stdout, "reloaded extension a\n")
        eventually(lambda: device.next() == ("out", "new 2"))
