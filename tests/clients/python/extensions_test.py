# Braid, Apache-2.0.
#
# Parts and verbs of extensions through real clients; what becomes of one that fails; what was built for the first version of
# the interface; following a topic; Lua; loading.
import json
import os
import pathlib
import signal
import socket
import tempfile
import unittest

import confluent_kafka
import stomp
from proton.utils import LinkDetached

from broker import HOST, eventually
from cluster_case import ClusterCase
from extension_case import BUILT, ExtensionCase, loading
from mqtt_case import port_of
from probe_case import LARGE, NO_SUBSCRIBERS, REFUSED, ProbeCase, ask
from secured import basic
from tls_case import PATIENCE_S, run


class Parts(ProbeCase):
    def test_events(self):
        self.start()
        self.user("ada", roles=["administrator"])
        self.topic("news")
        device, channel, connection = self.device(subscribed="a/#"), self.channel("admin", "q", "r"), self.proton("ada")
        channel.basic_cancel(channel.basic_consume("q", print))
        connection.create_receiver("/queues/r").close()
        device.unsubscribe("a/#")
        consumer = confluent_kafka.Consumer(self.librdkafka("admin") | {"group.id": "g"})
        consumer.subscribe(["news"])
        eventually(lambda: consumer.poll(0.05) or consumer.assignment())
        for each in (device, channel.connection, connection, consumer):
            each.close()
        self.admin("DELETE", "/api/v1/topics/news")
        self.noted(*(f"{what} {who}" for what in ("connected", "disconnected") for who in ("mqtt admin", "kafka admin", "amqp admin", "amqp ada")),
                   "subscribed mqtt admin a/#", "subscribed amqp admin q", "subscribed amqp ada r", "created news", "deleted news",
                   "unsubscribed mqtt admin a/#", "unsubscribed amqp admin q", "unsubscribed amqp ada r", "group g Stable", "group g Empty")

    def test_a_source_of_users_and_a_strategy(self):
        self.start()
        self.rules("allow role:device write mqtt:devices/#")
        device = self.device("pump", "key of pump")
        self.assertEqual((device.code, device.publish("devices/pump"), device.publish("other")), (0, NO_SUBSCRIBERS, 0x87))
        self.assertEqual([self.device(*each).code for each in (("pump", "wrong"), ("admin", "key of admin"))], [0x87] * 2)
        members = [self.device(subscribed="$share/sized/jobs") for _ in range(2)]
        self.device().publish_all(("jobs", each) for each in ("aa", "bb", "cc", "d"))
        self.assertEqual([[each.next()[1] for _ in range(count)] for each, count in zip(members, (3, 1))], [["aa", "bb", "cc"], ["d"]])

    def test_as_a_member_it_gets_what_a_session_gives_on(self):
        self.start()
        self.device(client_id="worker", subscribed="$share/g/jobs", lasting=True).close()
        self.device().publish_all(("jobs", each) for each in ("first job", "second job"))
        self.assertEqual(self.ask("/subscribe/$share/g/jobs", ""), (200, ""))
        self.device(client_id="worker")
        self.noted("first job", "second job")

    def test_verbs_and_state(self):
        self.start("extensions.probe.patience=2s")
        self.assertEqual(self.ask("/append/log", "x")[0], 400)
        for path, body in (("/topic/log", ""), ("/topic/log", ""), ("/queue/log2", ""), ("/subscribe/log2/%23", ""), ("/append/log", "first drop"),
                           ("/publish/log/1", "second"), ("/publish/log2/1", "to a queue")):
            self.assertEqual(self.ask(path, body), (200, ""), path)
        self.assertEqual(self.values("log", 2), ["first drop", "second"])
        self.assertEqual(self.ask("/read/log?from=1", ""), (200, "1 second"))
        self.assertEqual(self.consumed(self.channel(), "log2", 1)[0][0], "to a queue")
        self.noted("to a queue")
        self.assertEqual(self.metrics()["extension_probe_patience"], 2000)
        self.user("ada")
        self.assertEqual([self.ask("", headers=each)[0] for each in ({}, basic("ada"))], [401, 403])
        self.assertEqual(self.http("GET", "/ext/nobody")[0], 404)

        add = lambda shard, text: eventually(lambda: (it := self.ask(f"?shard={shard}", text))[0] == 200 and it[1])
        self.assertEqual([add(0, "a"), add(1, "b"), add(0, "c")], ["node 1 has a", "node 1 has b", "node 1 has ac"])
        self.broker.restart(by_force=True)
        self.assertEqual([add(0, "d"), add(1, "e")], ["node 1 has acd", "node 1 has be"])
        self.assertNotIn("__extension", self.kcat(self.librdkafka("admin"), "-L").stdout)

    def test_a_role_limits_what_it_may(self):
        self.start("extensions.probe.role=helper")
        self.topic("log")
        paths = ("/topic/new", "/queue/new", "/append/log", "/publish/log/1", "/subscribe/log/1", "/read/log?from=0")
        self.assertEqual([self.ask(path, "x")[0] for path in paths], [300] * len(paths))
        self.rules("allow role:helper all topic:log")
        self.assertEqual([self.ask(path, "x")[0] for path in paths], [300, 300, 200, 200, 200, 200])


class Failing(ProbeCase):
    def start(self, *settings):
        super().start("extensions.probe.supervision=stop", *settings)

    def listed(self):
        return json.loads(self.braid("extension", "list", "-o", "json").stdout)["extensions"][0]

    def test_one_that_throws_is_stopped_and_the_broker_goes_on(self):
        self.start("extensions.probe.on_failure=pass")
        device = self.device(subscribed="t")
        self.assertEqual((self.listed()["state"], self.http("GET", "/healthz")[0]), ("running", 200))
        for value in ("throw", "drop"):
            device.publish("t", value)
            self.assertEqual(device.next(), ("t", value))
        self.assertRegex(self.braid("extension", "list").stdout, r"probe +stopped .*it threw an exception: as it was told")
        self.assertEqual(self.metrics()['extensions_stopped{extension="probe"}'], 1)
        self.assertEqual([self.ask("")[0], self.http("GET", "/readyz")[0]], [503, 200])
        self.assertIn("the extension probe is stopped", str(self.http("GET", "/healthz")))
        self.assertIn("not called any more", self.broker.text())

    def test_one_that_is_slow_again_and_again_is_stopped_and_may_fail_closed(self):
        self.start("extensions.probe.on_failure=refuse")
        device = self.device()
        self.assertEqual(device.publish("t", "sleep"), NO_SUBSCRIBERS)
        self.assertEqual(self.listed()["state"], "running")
        device.publish_all([("t", "sleep")] * 5)
        self.assertIn("repeatedly slow", self.listed()["why"])
        self.assertEqual(device.publish("t", "harmless"), REFUSED)

    def test_loops_that_are_held_up_together_do_not_stop_one_that_is_quick(self):
        self.start("node.loops=16")
        devices = [self.device() for _ in range(24)]
        for thread in os.listdir(f"/proc/{self.broker.process.pid}/task"):
            os.sched_setaffinity(int(thread), {min(os.sched_getaffinity(0))})
        self.broker.process.send_signal(signal.SIGSTOP)  # so that all begin at once
        for device in devices:
            for _ in range(10):
                device.publish("t", "burn", qos=0)
        self.broker.process.send_signal(signal.SIGCONT)
        for device in devices:
            device.publish("t", "behind them")
        self.assertEqual(self.listed()["state"], "running")

    def test_large_messages_are_no_excuse(self):
        self.start()
        self.device().publish_all([("t", "sleep " + LARGE)] * 6)
        self.assertIn("repeatedly slow", self.listed()["why"])

    def test_what_is_stored_outlasts_one_that_fails_closed(self):
        self.start("extensions.probe.on_failure=refuse")
        self.topic("out")
        channel = self.channel("admin", "pulled", "linked", "pushed")
        for queue in ("pulled", "linked", "pushed"):
            channel.basic_publish("", queue, "kept")
        self.device(client_id="kept", lasting=True, subscribed="out/#").close()
        self.device().publish("out/1", "kept")
        dropped = lambda: self.metrics()['extensions_dropped_total{extension="probe"}']
        self.device(subscribed="t").publish("t", "trip")
        eventually(lambda: dropped() >= 1)
        self.assertIsNone(channel.basic_get("pulled", auto_ack=True)[2])
        away = self.device(client_id="kept", lasting=True)
        eventually(lambda: dropped() >= 3)
        channel.basic_consume("pushed", lambda *_: self.fail("it is delivered"), auto_ack=True)
        eventually(lambda: channel.connection.process_data_events() or dropped() >= 4)
        self.assertEqual(self.http("GET", "/api/v1/topics/out/messages")[0], 503)
        with self.assertRaisesRegex(LinkDetached, "is stopped"):
            self.proton().create_receiver("/queues/linked").receive()
        before, consumer = dropped(), self.consumer("out")
        eventually(lambda: consumer.poll(0.05) or dropped() >= before + 2)  # it has asked for the same again
        away.close()
        self.broker.restart(by_force=False)
        self.assertEqual([self.consumed(self.channel(), queue, 1)[0][0] for queue in ("pulled", "linked", "pushed")], ["kept"] * 3)
        self.assertEqual(self.device(client_id="kept", lasting=True).next(), ("out/1", "kept"))

    def test_who_waits_for_an_answer_holds_up_nobody_else_and_not_for_ever(self):
        self.start("node.loops=1", "extensions.probe.on_failure=pass")
        waiting, other = self.device(), self.device(subscribed="t")
        waiting.client.publish("t", "never", 1)
        waiting.client.publish("t", "behind it", 1)
        self.noted("never")
        other.publish("t", "meanwhile")
        self.assertEqual([other.next()[1] for _ in range(3)], ["meanwhile", "never", "behind it"])


class FirstVersion(ExtensionCase):
    def test_what_was_built_for_it_works_and_follows_a_topic_that_is_made_again(self):
        self.start(loading("past"), "listeners.more=[{name: past, protocol: extension, port: 0}]")
        with socket.create_connection((HOST, port_of(self.broker, "past")), PATIENCE_S) as raw:
            self.assertEqual(raw.recv(10), b"hello")
        self.topic("out")
        device = self.device(subscribed="a")
        device.unsubscribe("a")  # of which it has never heard
        for count, values in ((2, "ab"), (5, "cde")):
            self.topic("in")
            device.publish_all(("in/1", each) for each in values)
            self.assertEqual(self.values("out", count), [f"{each} in the past" for each in "abcde"[:count]])
            self.admin("DELETE", "/api/v1/topics/in")

    def test_it_follows_a_topic_that_has_lost_its_end_and_passes_nothing_over(self):
        self.start(loading("past"))
        self.topic("out")
        self.topic("in", durability="memory")
        sent = ""
        # Its position lies behind the end, and then where other records are by now.
        for values in ("abc", "d", "efghij"):
            self.device().publish_all(("in/1", each) for each in values)
            sent += values
            self.assertEqual(self.values("out", len(sent)), [f"{each} in the past" for each in sent])
            self.broker.restart(by_force=True)


class Following(ExtensionCase):
    def test_it_goes_on_from_a_position_that_was_moved_without_it(self):
        self.start(loading("fickle"))
        self.topic("out")
        self.topic("in")
        sent = ""
        for values in ("ab", "c", "d"):
            if sent:
                self.broker.restart(by_force=False)
            self.device().publish_all(("in/1", each) for each in values)
            sent += values
            self.assertEqual(self.values("out", len(sent)), list(sent))


class Lua(ExtensionCase):
    def script(self, text, *settings):
        self.start(f"extensions.small.lua={text}", *settings)
        return self.device(subscribed="#")

    def test_the_script_of_the_page(self):
        page = (pathlib.Path(__file__).parents[3] / "docs/reference/extending.md").read_text()
        device = self.script(page.partition("lua: |\n")[2].partition("```")[0])
        self.assertEqual([device.publish("sensors/1", each) for each in ("nonsense", '{"t": -300}', '{"t": 95}', '{"t": 20}')], [REFUSED, 0, 0, 0])
        self.assertEqual([device.next(), device.next()], [("alarms", '{"t": 95}'), ("sensors/1", '{"t": 20}')])
        self.assertEqual(device.last.properties.UserProperty, [("checked", "yes")])

    def test_deliveries_json_and_events(self):
        device = self.script("""
            function before_delivery(m)
              local it = braid.from_json(m.value)
              if it and m:has_role("administrator") then it.user = m.user; it.gone = nil; m.value = braid.to_json(it) end
            end
            function on_event(e) if e.kind == "subscribed" then braid.publish("seen", e.protocol .. " " .. e.name) end end""")
        self.assertEqual(device.next(), ("seen", "mqtt #"))
        device.publish("t", '{"z": [], "gone": 1, "a": [1.5, null, {}]}')
        self.assertEqual(device.next()[1], '{"a":[1.5,null,{}],"user":"admin","z":[]}')

    def test_the_ordinary_library(self):
        device = self.script("""
            function before_store(m)
              local words = {}
              for word in m.value:gmatch("%a+") do table.insert(words, 1, (word:gsub("^%l", string.upper))) end
              table.sort(words, function(a, b) return #a < #b end)
              local last, is_ok, problem = table.remove(words), pcall(error, "caught")
              local _, handled = xpcall(error, function(text) return text .. "!" end, "handled")
              math.randomseed(1)
              m.value = table.concat({last, words[1], m.value:match("(%d+)"), m.value:find("b", 1, true), ("-"):rep(3),
                                      tostring(is_ok), problem, handled, math.random(5, 5), select(2, xpcall(math.max, error, 1, 2))}, " ")
            end""")
        device.publish("t", "ccc a 42 bb")
        self.assertEqual(device.next()[1], "Ccc A 42 10 --- false caught handled! 5 2")

    def test_few_instructions_on_a_long_text_are_ended_too(self):
        device = self.script("function before_store(m) local text = m.value for i = 1, 80 do utf8.len(text) end end", "extensions.small.on_failure=refuse")
        self.assertEqual(device.publish("t", "x" * 3_000_000), REFUSED)
        self.assertIn("it takes too long", self.broker.text())

    def test_the_sandbox_holds(self):
        attempts = {"loop": "while true do end", "memory": "local s = 'x' while true do s = s .. s end",
                    "recursion": "local function f() return 1 + f() end f()", "files": "io.open('/etc/passwd')", "os": "os.exit(1)",
                    "load": "load('return 1')()", "catch": "while true do pcall(function() end) end",
                    "pattern": "('a'):rep(99):find('.-.-.-.-.-b')", "empty": "(''):rep(1 << 60)", "move": "table.move({}, 1, 1 << 60, 2)",
                    "retry": "while true do pcall(function() while true do end end) end",
                    "handler": "xpcall(function() while true do end end, function() while true do end end)",
                    "border": "local t = {} for i = 60, 0, -1 do t[1 << i] = 1 end for i = 1, 1e4 do table.insert(t, 1, 1) end",
                    "sort": "local t = {('x'):rep(2000):byte(1, -1)} table.sort(t, math.ult)",
                    "json": "local t = {} for i = 1, 30 do t = {t, t} end braid.to_json(t)",
                    "verdict": "return 'later'", "field": "m.key = 'k'"}
        device = self.script("function before_store(m) " + " ".join(f"if m.value == '{name}' then ;{code} end" for name, code in attempts.items()) + " end",
                             "extensions.small.on_failure=refuse", "extensions.small.lua_memory=1MiB", "extensions.small.lua_instructions=5000")
        for name in attempts:
            # Enough quick calls for a busy machine not to get it stopped.
            self.assertEqual(device.publish_all([("t", name)] + [("t", "fine")] * 100), [REFUSED] + [0] * 100, name)
        self.assertEqual(self.metrics()["extension_small_errors_total"], len(attempts))
        for words in ("more instructions than lua_instructions", "not enough memory"):
            self.assertIn(words, self.broker.text())


class Loading(unittest.TestCase):
    def mistakes(self, *words):
        checked = run(os.environ["BRAID_BINARY"], "serve", "--check", *words)
        self.assertEqual(checked.returncode, 1, checked.stdout)
        return checked.stderr

    def test_what_cannot_be_loaded_is_refused_with_a_sentence(self):
        for file, words in ((BUILT / "future.so", "built for version 5 of the interface, and this broker has 4"),
                            (BUILT / "none.so", "cannot be loaded"), (__file__, "cannot be loaded"),
                            (next(pathlib.Path("/usr/lib").glob("*/libz.so.1")), "is not an extension")):
            self.assertIn(words, self.mistakes("--extension", file))
        for setting, words in (("extensions=[window]", "none of that name is loaded"), ("extensions.a.lua=function (", "extensions.a.lua: line:1:"),
                               ("extensions.a.lua=x = 1", "expected a function before_store"), ("extensions.a.lua=while true do end", "more instructions"),
                               ("listeners.more=[{name: a, protocol: extension, port: 0}]", "none has that name")):
            self.assertIn(words, self.mistakes("--set", setting))

    def test_its_settings_are_checked_like_all_others(self):
        file = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
        print(f"extensions:\n  mine:\n    file: {BUILT}/probe.so\n    patience: 1h\n    hoks: false", file=file, flush=True)
        said = self.mistakes("--config", file.name)
        self.assertRegex(said, r":4:15: .*extensions.mine.patience: expected a duration .* from 1ms to 5s")
        self.assertRegex(said, r":5:\d+: .*unknown setting 'extensions.mine.hoks', did you mean 'hooks'")

    def test_its_settings_are_shown_and_explained(self):
        said = lambda *words: run(os.environ["BRAID_BINARY"], "settings", *words, "--extension", BUILT / "probe.so").stdout
        self.assertRegex(said("show"), r"extensions.probe.patience +1s +default")
        self.assertIn("Only to be read.", said("explain", "extensions.probe.patience"))

    def test_a_new_one_builds_and_passes_its_tests(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertEqual(run(pathlib.Path(__file__).parents[3] / "dev", "new", "extension", "mine", cwd=folder).returncode, 0)
        tried = run("make", "-C", f"{folder}/mine", "test", f"BRAID={os.environ['BRAID_BINARY']}", "CXXFLAGS=-Wall -Werror")
        self.assertRegex(tried.stderr, r"Ran 2 tests.*\s+OK")


class InCluster(ClusterCase):
    def test_it_runs_on_each_node_and_its_state_moves_with_the_shards(self):
        nodes = self.formed(loading("probe", "stomp"), "listeners.more=[{name: stomp, protocol: extension, port: 0}]")
        for node in nodes:
            node.says(f"runs on node {node.id}")
        leader = self.serving(*nodes)
        others = [node for node in nodes if node is not leader]
        add = lambda text: eventually(lambda: (it := ask(others[0], "?shard=1", text, {}))[0] == 200 and it[1])
        self.assertRegex(add("a"), "^node [123] has a$")
        leader.kill()
        heir = self.serving(*others)
        eventually(lambda: ask(others[0], "?shard=1", "", {})[0] == 200)
        self.assertIn(add("b"), [f"node {node.id} has ab" for node in others])
        heir.braid("topic", "create", "t")
        entrance = next(node for node in others if node is not heir)
        for value in ("drop", "later change"):
            self.assertEqual(run("mosquitto_pub", "-p", entrance.ports["mqtt"], "-q", 1, "-t", "t/1", "-m", value).returncode, 0)
        client = stomp.Connection12([(HOST, port_of(entrance, "stomp"))])
        client.connect(wait=True)
        client.send("t/1", "change")
        client.disconnect()
        eventually(lambda: self.records(heir, "t") == "later changed by mqtt changed by stomp".split(), lambda: self.records(heir, "t"))
