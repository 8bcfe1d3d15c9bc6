# Braid, Apache-2.0.
#
# A connector holds its position before a long run of refused messages, and operators can see that it does.
import json
import sqlite3
import time

from broker import eventually
from connect_runtime_case import RuntimeCase, Target

HOT = {"name": "hot", "sql": 'SELECT payload.t * 2 AS t FROM "sensors/#"', "actions": [{"publish": {"name": "out"}}]}
TABLE = {"name": "table", "type": "sqlite", "from": {"names": ["sensors/+"]}, "file": "plant.db", "columns": "t long",
         "batch.time": "20ms"}


def bad(count):
    return [f"poison {n}" for n in range(count)]


class Holding(RuntimeCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.topic("in")

    def holding(self, name="out"):
        """After a few more attempts, so that what it would lose is lost by then."""
        failures = self.wait_for(name, lambda it: it["holding"])["failures"]
        return self.wait_for(name, lambda it: it["holding"] and it["failures"] >= failures + 2)

    def test_it_holds_whatever_the_batch_size_and_goes_on_when_the_target_is_fixed(self):
        values = ["first", *bad(150), "last"]
        self.produce("in", values)
        for count in (1, 7, 1000):
            with self.subTest(count):
                target, name = Target(self), f"by-{count}"
                self.apply(target.sink(name, **{"batch.count": count}))
                status = self.holding(name)
                self.assertEqual((status["state"], status["failing"], target.values()), ("retrying", True, ["first"]))
                self.assertIn("400", status["error"])
                self.assertLess(status["dead_letters"], 100)
                self.assertEqual(status["lag"], 151 - status["dead_letters"])
                target.poison = "nothing"
                self.drained(name)
                self.assertEqual(target.values(), ["first", *values[1 + status["dead_letters"]:]])
                self.wait_for(name, lambda it: it["state"] == "running" and not it["failing"] and not it["holding"])

    def test_shorter_runs_become_dead_letters_at_once(self):
        self.produce("in", [*bad(99), "a", *bad(99), "b"])
        status = self.drained(self.apply(self.target.sink()))
        self.assertEqual((status["dead_letters"], status["failures"], self.target.values()), (198, 0, ["a", "b"]))

    def test_an_operator_lets_it_continue_and_a_later_run_holds_it_again(self):
        self.produce("in", [*bad(30), "a"])
        self.apply(self.target.sink(hold_after=5))
        self.holding()
        self.braid("connect", "continue", "out")
        self.assertEqual((self.drained("out")["dead_letters"], self.target.values()), (30, ["a"]))
        self.produce("in", [*bad(30), "b"])
        self.assertLess(self.holding()["dead_letters"], 35)
        self.assertEqual(self.target.values(), ["a"])

    def test_it_still_holds_after_a_crash(self):
        self.produce("in", [*bad(30), "a"])
        self.apply(self.target.sink(hold_after=5, **{"batch.count": 1}))
        lag = self.holding()["lag"]
        self.broker.restart(by_force=True)
        self.assertEqual(self.holding()["lag"], lag)

    def test_the_limit_can_be_turned_off(self):
        self.produce("in", bad(150))
        self.assertEqual(self.drained(self.apply(self.target.sink(hold_after=0)))["dead_letters"], 150)

    def test_refusals_of_an_expression_or_a_column_count_too(self):
        self.produce("in", ['{"t": "warm"}'] * 20 + ['{"t": 1}'])
        self.apply(self.target.sink(hold_after=5, transform="${payload.t * 2}"))
        self.apply(TABLE | {"from": {"topics": ["in"]}, "hold_after": 5, "retry.most": "100ms"})
        for name in ("out", "table"):
            status = self.holding(name)
            self.assertEqual((status["messages"], status["dead_letters"] + status["lag"]), (0, 21))

    def test_a_source_holds_too(self):
        self.write(['{"t": "warm"}'] * 20 + ['{"t": 1}'])
        source = self.tail(hold_after=5, **{"retry.most": "100ms", "to.topic": "lines"})
        self.apply(source | {"transform": "${payload.t * 2}"})
        dead = self.holding("lines")["dead_letters"]
        self.assertLess(dead, 5)
        self.apply(source)
        self.assertEqual(len(self.records("lines", 21 - dead)), 21 - dead)


class Visibility(RuntimeCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.topic("in")

    def says(self, *command):
        done = self.tries(*command)
        return done.stdout + done.stderr

    def test_a_failing_connector_shows_everywhere_and_the_node_stays_ready(self):
        self.target.status = 503
        self.produce("in", ["a"])
        self.apply(self.target.sink())
        eventually(lambda: "the connector out is failing" in self.says("health"), lambda: self.says("health"))
        self.assertRegex(self.says("doctor"), "out is retrying.*503")
        self.assertEqual((self.tries("check", "connector", "out").returncode, self.metric("failing")), (3, 1))
        self.assertEqual((self.http("GET", "/readyz")[0], self.tries("check", "ready").returncode), (200, 0))
        self.target.status = 200
        eventually(lambda: "connector" not in self.says("health"), lambda: self.says("health"))
        self.assertEqual(self.tries("check", "connector", "out").returncode, 0)

    def test_the_check_has_limits(self):
        self.produce("in", ["poison"])
        self.drained(self.apply(self.target.sink()))
        codes = [self.tries("check", "connector", "out", "--max-dead-letters", each).returncode for each in (0, 1)]
        self.assertEqual(codes, [3, 0])
        self.assertIn("out has 1 dead letters", self.says("doctor"))

    def test_lag_that_approaches_retention_is_reported(self):
        self.topic("short", **{"retention.ms": "3600000"})
        for minutes in (55, 54, 5):
            self.produce("short", ["a"], timestamp=int(1000 * (time.time() - 60 * minutes)))
        self.target.status = 503
        self.apply(self.target.sink(**{"from.topics": "short"}))
        self.wait_for("out", lambda it: it["expiring"] == 2)
        self.assertEqual(self.metric("expiring"), 2)
        self.assertIn("retention will soon delete", self.says("check", "connector", "out"))

    def test_a_failing_rule_shows_until_it_works_again(self):
        self.assertEqual(self.http("POST", "/ext/rules/v1/apply", {"text": json.dumps(HOT)})[0], 200)
        self.publish("sensors/7", ["not JSON", *['{"t": "warm"}'] * 3])
        eventually(lambda: "the rule hot is failing" in self.says("health"), lambda: self.says("health"))
        self.assertIn("hot is failing", self.says("doctor"))
        self.assertEqual(self.braid("rule", "show", "hot")["not_json"], 1)
        self.assertRegex(self.http("GET", "/metrics")[1], r"\nbraid_extension_rules_failing 1\n")
        self.publish("sensors/7", ['{"t": 1}'])
        eventually(lambda: "rule" not in self.says("health"), lambda: self.says("health"))


class ByDefault(RuntimeCase):
    def start(self, *settings):
        super(RuntimeCase, self).start(*settings)

    def test_one_start_and_one_command_lead_from_mqtt_to_sqlite(self):
        self.start()
        self.topic("sensors")
        self.assertNotIn("problem", self.braid("connect", "apply", "-", input=json.dumps(TABLE))["connectors"][0])
        for count in (1, 2):
            self.publish("sensors/7", [json.dumps({"t": count})])
            self.drained("table")
            self.broker.restart(by_force=False)
            self.await_connect()
        database = sqlite3.connect(next(self.folder.rglob("files/plant.db")))
        self.addCleanup(database.close)
        self.assertEqual(database.execute("SELECT t FROM messages").fetchall(), [(1,), (2,)])

    def test_validate_and_apply_say_what_stops_a_connector(self):
        self.start(f"extensions.connect.files={self.files}")
        for settings, words in ((TABLE | {"directory": "absent"}, "absent"),
                                (self.target.sink(token="${env:NOT_SET}"), "NOT_SET")):
            for command in ("validate", "apply"):
                with self.subTest(words, command=command):
                    done = self.tries("connect", command, "-", input=json.dumps(settings))
                    self.assertRegex(done.stderr, f"cannot start: .*{words}")
