# Braid, Apache-2.0.
#
# The actors of extensions, in C++ and in Lua (tests/extensions/cast.cpp and cast.lua).
import os
import time
import unittest

from actor_case import ROOT, ActorCase
from broker import eventually
from extension_case import loading, polled
from tls_case import PATIENCE_S, run


class InBothLanguages:
    def start(self, *settings):
        super().start(self.LOADS, *settings)
        # Three partitions for four shards, so that most records are forwarded.
        self.topic("in", 3)
        self.connect()

    def connect(self):
        self.orders, self.out = self.producer(), self.reader("out")

    def order(self, *lines):
        for line in lines:
            key, _, value = line.partition(" ")
            self.orders.produce("in", value, key)
        self.assertEqual(self.orders.flush(PATIENCE_S), 0)

    def heard(self, count):
        return [it.value().decode() for it in polled(self.out, count)]

    def test_each_key_has_its_own_state(self):
        self.start()
        self.order(*(f"{key} add {key}" for key in range(20)), *(f"{key} show" for key in range(20)))
        shown = {line for line in self.heard(40) if "has" in line}
        self.assertEqual(shown, {f"{key} has {key}" for key in range(20)})
        self.order("7 forget", "7 show")
        self.assertEqual(self.heard(1), ["7 has 0"])

    def test_a_question_follows_the_messages_that_were_sent_before_it(self):
        self.start()
        self.order(*(line for key in "abcdefgh" for line in (f"{key} give to{key} 50", f"{key} ask to{key}")))
        self.assertEqual(sorted(self.heard(8)), [f"{key} hears 50" for key in "abcdefgh"])
        eventually(lambda: self.total("extension_cast_actor_mailbox_bytes") == 0)

    def test_a_question_gets_one_answer_when_it_fails_or_is_late(self):
        self.start()
        self.order("a break b 30000")
        self.assertRegex(self.heard(1)[0], "a hears it threw an exception: .*as it was told")
        self.order("a break other 0")
        self.assertEqual(self.heard(1), ["a hears there was no answer before the deadline"])
        self.assertEqual(self.dead_letters("cast-dead-letters", 2)[1][1]["actor"], "Account/other")
        eventually(lambda: self.total("extension_cast_actor_mailbox_bytes") == 0)
        self.order("a show")
        self.assertEqual(self.heard(1), ["a has 0"])

    def test_timers_and_state_survive_a_kill_and_can_be_cancelled(self):
        self.start()
        began = time.monotonic()
        self.order("a ring 1000 cancelled", "a cancel", "a ring 2000 late", "a ring 0 soon", "a add 5")
        self.assertEqual(sorted(self.heard(2)), ["a adds", "a rings soon"])
        self.broker.restart(by_force=True)
        self.connect()
        self.assertEqual(self.heard(3)[2], "a rings late")
        self.assertGreaterEqual(time.monotonic() - began, 1.99)
        self.order("a show")
        self.assertEqual(self.heard(1), ["a has 5"])

    def test_a_failing_record_is_rolled_back_and_becomes_a_dead_letter(self):
        self.start()
        self.order("a add 1", "a add n/a", "a add 2", "a show")
        self.assertEqual(self.heard(3), ["a adds", "a adds", "a has 3"])
        value, headers = self.dead_letters("cast-dead-letters", 1)[0]
        self.assertEqual(value, b"add n/a")
        facts = {name: headers[name] for name in ("actor", "topic", "offset", "delivery.count")}
        self.assertEqual(facts, {"actor": "Account/a", "topic": "in", "offset": "1", "delivery.count": "3"})
        self.assertRegex(
            self.broker.text(), rf"Account/a, topic 'in', partition {headers['partition']}, offset 1: it threw"
        )
        self.assertEqual([self.listed("cast")[name] for name in ("state", "dead_letters")], ["running", 1])

    def test_many_failing_records_do_not_hold_up_the_others_for_long(self):
        self.start()
        self.order(*["a add n/a"] * 300, "a show")
        self.assertEqual(self.heard(1), ["a has 0"])
        self.assertEqual(len(self.dead_letters("cast-dead-letters", 300)), 300)

    def test_results_that_cannot_be_committed_blame_only_their_record(self):
        self.start()
        self.order(*["a give b 1"] * 20, "a append nowhere x", *["a give b 1"] * 20, "a ask b")
        self.assertEqual(self.heard(1), ["a hears 40"])
        value, headers = self.dead_letters("cast-dead-letters", 1)[0]
        self.assertEqual(value, b"append nowhere x")
        self.assertIn("there is no topic 'nowhere'", headers["message"])

    def test_it_publishes_and_keeps_what_is_refused(self):
        self.start()
        device = self.device(subscribed="news/#")
        self.order("a publish news/1 first", "a publish news/# wild", "a publish news/2 second")
        self.assertEqual([device.next(), device.next()], [("news/1", "first"), ("news/2", "second")])
        self.assertEqual(self.device(subscribed="news/2").next(), ("news/2", "second"))
        self.assertEqual(self.dead_letters("cast-dead-letters", 1)[0][0], b"wild")

    def test_a_full_mailbox_makes_senders_wait(self):
        self.start("extensions.cast.actor_mailbox_size=8KiB")
        self.order(*["a give b 100"] * 50, "a give b 2000", "a ask b")
        self.assertLess(self.total("extension_cast_actor_mailbox_bytes"), 4 * 16384)
        self.assertEqual(self.heard(1), ["a hears 5000"])
        self.assertIn("more than actor_mailbox_size", self.dead_letters("cast-dead-letters", 1)[0][1]["message"])

    def test_idle_actors_are_unloaded_and_keep_their_state(self):
        self.start("extensions.cast.actor_idle_timeout=500ms")
        self.order("a add 4")
        eventually(lambda: self.total("extension_cast_actors_active") == 1)
        eventually(lambda: self.total("extension_cast_actors_active") == 0)
        self.order("a show")
        self.assertEqual(self.heard(2), ["a adds", "a has 4"])

    def test_stopping_is_an_option_and_a_restart_tries_again(self):
        self.start("extensions.cast.supervision=stop")
        self.order("a append later x", "a show")
        why = eventually(lambda: self.listed("cast")["why"])
        self.assertRegex(why, r"Account/a, topic 'in', partition \d, offset 0: .*no topic 'later'")
        self.topic("later")
        self.assertEqual(self.braid("extension", "restart", "cast").stdout, "restarted extension cast\n")
        self.assertEqual((self.heard(1), self.values("later", 1)), (["a has 0"], ["x"]))


class InCpp(InBothLanguages, ActorCase):
    LOADS = loading("cast")

    def test_an_instance_sends_and_asks(self):
        self.start()
        eventually(lambda: all(self.ask(f"cast/balance/{key}", "") == "0" for key in "abcdefgh"))
        self.assertEqual([self.ask("cast/deposit/a", "7"), self.ask("cast/balance/a", "")], ["", "7"])
        self.assertEqual(self.ask("cast/break/a", "10"), "there was no answer before the deadline")
        self.assertEqual(self.ask("cast/break/a", "30000"), "it threw an exception: as it was told")
        self.assertEqual(self.ask("cast?shard=0", "forged"), 404)

    def test_an_actor_asks_a_queue(self):
        self.start()
        self.channel("admin", "jobs").basic_publish("", "jobs", "one")
        self.order("a queue jobs", "b queue missing")
        self.assertEqual(sorted(self.heard(2)), ["a hears 1", "b hears nothing"])


class InLua(InBothLanguages, ActorCase):
    LOADS = f"extensions.cast.lua={(ROOT / 'tests/extensions/cast.lua').read_text()}"

    def test_state_keeps_bytes_floats_and_any_keys(self):
        self.start()
        self.order("a keep", "a check")
        self.assertEqual(self.heard(1), ["a 0 255 1.0 7"])

    def test_mistakes_and_endless_loops_become_dead_letters(self):
        self.start()
        self.order("a mistake b", "a loop", "a show")
        self.assertEqual(self.heard(1), ["a has 0"])
        reasons = [headers["message"] for _, headers in self.dead_letters("cast-dead-letters", 2)]
        self.assertIn("the actor has no handler 'withdraw'", reasons[0])
        self.assertRegex(reasons[1], "more instructions than lua_instructions|it takes too long")


class Mistakes(unittest.TestCase):
    def compiled(self, body, messages="Record, Ping"):
        source = f"""
            #include <braid/actor.hpp>
            using namespace braid::ext;
            struct Ping {{ using Reply = int; }};
            struct Other {{}};
            struct Mine : Actor<int, {messages}> {{
              void on(const Record&) {{ {body} }}
              int on(const Ping&) {{ return 1; }}
            }};
            BRAID_EXTENSION(mine, Definition& it) {{ add_actor<Mine>(it); }}"""
        return run("g++", "-std=c++20", "-fsyntax-only", f"-I{ROOT}/include", "-xc++", "-", input=source)

    def test_a_message_that_is_not_handled_does_not_compile(self):
        self.assertEqual(self.compiled('send<Mine>("a", Ping{});').stderr, "")
        errors = self.compiled('send<Mine>("a", Other{}); after(1, Other{}); ask<Mine>("a", Ping{}, 1);').stderr
        for words in ("this message", "the message of its timer", "the Answer to its question"):
            self.assertIn(f"actor does not handle {words}", errors)
        self.assertIn("no matching function", self.compiled("", "Record, Other").stderr)

    def test_mistakes_of_a_definition_prevent_the_start(self):
        for script, words in (
            ('braid.actor("A", {topic = "in"})', "needs a function record"),
            ('braid.actor("A", {topics = "in"})', "the options of an actor are topic and filter"),
            ('braid.actor("A") braid.actor("A")', "declared twice"),
            ('braid.actor("A", {filter = "+/a"}).record = function() end', "whose first level can name a topic"),
            ('braid.actor("A"):forget()', "outside of its handlers"),
        ):
            checked = run(os.environ["BRAID_BINARY"], "serve", "--check", "--set", f"extensions.a.lua={script}")
            self.assertEqual(checked.returncode, 1)
            self.assertIn(words, checked.stderr)
