# Braid, Apache-2.0.
#
# The examples with actors and policies, and the experiments of `braid simulate`.
import csv
import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest
from xml.etree import ElementTree

from actor_case import ROOT, ActorCase
from broker import eventually
from extension_case import BUILT, loading, polled
from tls_case import run

BINARY, EXAMPLES = os.environ["BRAID_BINARY"], ROOT / "examples"


class Shadow(ActorCase):
    def check(self, source, setting):
        self.assertLess(len((EXAMPLES / source).read_text().splitlines()), 40)
        self.start(setting)
        self.reader("shadow")
        device = self.device(subscribed="commands/pump/#")
        device.publish_all([("shadow/pump/reported/speed", "1"), ("shadow/pump/desired/speed", "3")])
        self.assertEqual(device.next(), ("commands/pump/speed", "3"))
        self.broker.restart(by_force=True)
        device = self.device(subscribed="commands/pump/#")
        self.assertEqual(device.next(), ("commands/pump/speed", "3"))
        device.publish_all([("shadow/pump/reported/speed", "3"), ("shadow/pump/desired/mode", "eco")])
        # The two can be in different partitions, so the speed may be asked for once more after the mode.
        eventually(lambda: [device.next(), device.next()] == [("commands/pump/mode", "eco")] * 2)

    def test_in_cpp(self):
        self.check("shadow.cpp", loading("shadow"))

    def test_in_lua(self):
        self.check("shadow.lua", f"extensions.shadow.lua=${{file:{EXAMPLES}/shadow.lua}}")


class Aggregate(ActorCase):
    def test_readings_are_aggregated_by_sensor_and_window(self):
        self.start(loading("aggregate"), "extensions.aggregate.length=10s")
        aggregates, producer = self.reader("aggregates"), self.producer()
        self.reader("sensors")
        for sensor, time_ms, value in (
            ("a", 1, "2"),
            ("b", 5, "7"),
            ("a", 9999, "4"),
            ("a", 10_000, "9"),
            ("b", 6, "n/a"),
        ):
            producer.produce("sensors", value, f"sensors/{sensor}", timestamp=time_ms)
        producer.flush()
        found = sorted((it.key(), *json.loads(it.value()).values()) for it in polled(aggregates, 3))
        self.assertEqual(found, [(b"a", 0, 2, 2, 4, 3), (b"a", 10_000, 1, 9, 9, 9), (b"b", 0, 1, 7, 7, 7)])
        self.assertEqual(self.dead_letters("aggregate-dead-letters", 1)[0][0], b"n/a")


class Guide(ActorCase):
    PAGE = (ROOT / "docs/reference/actors.md").read_text()

    def check(self, setting):
        self.start(setting)
        self.reader("doors")
        device = self.device(subscribed="alarms/#")
        device.publish_all([("doors/back", "open"), ("doors/back", "closed"), ("doors/front", "open")])
        self.assertEqual(device.next(), ("alarms/front", "left open"))

    def test_its_first_actor_in_cpp(self):
        library = self.broker.directory / "doors.so"
        source = re.search(r"```cpp\n(.*?)```", self.PAGE, re.S)[1]
        flags = ("-std=c++20", "-Wall", "-Wextra", "-shared", "-fPIC", f"-I{ROOT}/include")
        self.assertEqual(run("g++", *flags, "-xc++", "-", "-o", library, input=source).stderr, "")
        self.check(f"extensions=[{library}]")

    def test_its_first_actor_in_lua(self):
        self.check("extensions.doors.lua=" + re.search(r"```lua\n(.*?)```", self.PAGE, re.S)[1])


class Experiments(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def simulate(self, scenario, *words, code=0):
        """Returns the verdicts, or the errors if the scenario is refused."""
        (self.folder / "scenario.yaml").write_text(scenario)
        done = run(BINARY, "simulate", *words, "scenario.yaml", cwd=self.folder)
        self.assertEqual(done.returncode, code, done.stdout[-3000:] + done.stderr)
        return [it for it in map(json.loads, done.stdout.splitlines()) if it["event"] == "verdict"] or done.stderr

    def test_the_aggregate_is_exact_under_faults_and_needs_no_ignore(self):
        scenario, loads = (EXAMPLES / "aggregate.yaml").read_text(), ("--extension", BUILT / "aggregate.so")
        verdicts = self.simulate(scenario, "--seeds", "1..10", *loads)
        self.assertEqual([it["measures"] for it in verdicts], [{"readings": 120, "highest": 40.3}] * 10)
        self.assertEqual(self.simulate(scenario, *loads), verdicts[:1])
        (failed,) = self.simulate(scenario.replace("readings: 120", "readings: {at_least: 121}"), *loads, code=1)
        self.assertEqual(failed["violations"], ["unexpected: readings is 120, below 121"])

    def test_actors_keep_exact_counts_under_any_faults(self):
        scenario = (ROOT / "tests/simulation/actors.yaml").read_text()
        self.assertEqual(
            [it["measures"]["last_count"] for it in self.simulate(scenario, "--seeds", "1..20")], [40] * 20
        )

    def test_copies_and_changed_messages_are_told_apart(self):
        scenario = """
            shards: 4
            duration: 6s
            topics: {a: 1}
            settings: {extensions.x.lua: 'function before_store(m) %s end'}
            clients:
              - {name: pump, protocol: mqtt, publish: a/1, qos: 2, count: 10}
              - {name: panel, protocol: mqtt, subscribe: '#', qos: 2}
              - {name: archive, protocol: kafka, subscribe: a}
            measure: {copies: {client: panel, to: a/copy}, all: {client: 'arch*'}}"""
        (verdict,) = self.simulate(scenario % 'braid.publish("a/copy", m.value)')
        self.assertEqual(verdict["measures"], {"copies": 10, "all": 20})
        (verdict,) = self.simulate(scenario % 'm.value = "changed"', code=1)
        self.assertRegex(verdict["violations"][0], "^invented")

    def test_codel_keeps_the_delay_short_where_the_built_in_policy_does_not(self):
        scenario, loads = (EXAMPLES / "codel.yaml").read_text(), ("--extension", BUILT / "codel.so")
        verdicts = self.simulate(scenario, "--seeds", "1..2", "--csv", "a.csv", "--plot", "a.svg", *loads)
        rows = list(csv.DictReader((self.folder / "a.csv").read_text().splitlines()))
        self.assertEqual([int(it["jobs_done"]) for it in rows], [it["measures"]["jobs_done"] for it in verdicts])
        by_point = {(it["every"], it["extensions.codel.enabled"]): it for it in rows}
        self.assertEqual((len(rows), len(by_point)), (16, 8))
        self.assertEqual(by_point["30ms", "true"]["received"], by_point["30ms", "true"]["acknowledged"])
        for every in ("20ms", "15ms", "12ms"):
            built_in, codel = by_point[every, "false"], by_point[every, "true"]
            self.assertLess(5 * int(codel["delay_p99_ms"]), int(built_in["delay_p99_ms"]))
            self.assertGreater(int(codel["jobs_done"]), 0.95 * int(built_in["jobs_done"]))
        plot = ElementTree.parse(self.folder / "a.svg")
        self.assertEqual(len(plot.findall(".//{*}circle")), 3 * 8)
        self.assertEqual(self.simulate(scenario, "--point", "7", *loads), [verdicts[6]])

    def test_mistakes_name_their_line(self):
        for text, words in (
            ("sweep: {rate: [1, 2]}", "$rate as a value"),
            ("sweep: {d: [1s, soon]}\nduration: $d", "a duration"),
            ("expect: {a: 1}", "'measure'"),
            ("measure: {a: {}}\nexpect: {b: 1}", "one of a"),
            ("measure: {a: {client: nobody}}", "the name of a client"),
            ("measure: {a: {matching: '('}}", "a regular expression"),
            ("measure: {a: {matching: x, take: sum}}", "a group in 'matching'"),
            ("measure: {seed: {}}", "another name than"),
        ):
            errors = self.simulate("clients: {name: a, protocol: mqtt, publish: a}\n" + text, code=2)
            self.assertRegex(errors, rf"line \d: expected .*{re.escape(words)}")


class NewExtension(unittest.TestCase):
    def test_it_builds_and_passes_its_tests_beside_an_installed_broker(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "include", folder / "usr/include")
        (folder / "usr/bin").mkdir()
        installed = shutil.copy(BINARY, folder / "usr/bin/braid")
        self.assertEqual(run(installed, "extension", "new", "mine", cwd=folder).returncode, 0)
        self.assertIn(f"{folder}/usr/include\n", (folder / "mine/Makefile").read_text())
        self.assertRegex(run("make", "-C", folder / "mine", "test").stderr, r"Ran 2 tests.*\s+OK")
        self.assertIn("it exists", run(installed, "extension", "new", "mine", cwd=folder).stderr)
        self.assertEqual(run(installed, "extension", "new", "../up", cwd=folder).returncode, 2)
