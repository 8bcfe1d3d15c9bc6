# Braid, Apache-2.0.
#
# Workers on a shared subscription are replaced while they have a backlog. All of it reaches somebody.
import time
import unittest.mock

from broker import eventually
from mqtt_case import MqttCase

SHARE = "$share/g/work"


class Replaced(MqttCase):
    def stuck(self, name, backlog, window=1):
        """A member with a stored session that acknowledges nothing, and the only one that has room."""
        worker = self.subscriber(SHARE, name, lasting=True, ReceiveMaximum=window)
        worker.client._send_puback = lambda mid: 0
        self.assertLessEqual(set(self.paho().publish_all(("work", str(number)) for number in backlog)), {0})
        return worker

    def leave(self, worker):
        """Until the broker has heard of it, the worker has its turns."""
        away = self.metric("mqtt_sessions_away")
        worker.close()
        eventually(lambda: self.metric("mqtt_sessions_away") > away)

    def end_session(self, name):
        self.paho(name).close()

    def assert_gets(self, worker, numbers):
        missing = set(numbers)
        while missing:
            missing.discard(int(worker.next()[1]))
        self.assertEqual(self.metric('messages_dropped_total{protocol="mqtt",reason="queue_full"}'), 0)

    def test_one_that_has_unsubscribed_gives_its_backlog_on(self):
        for restarts in (False, True):
            self.start()
            old = self.stuck("old", range(50))
            self.subscriber(SHARE, "new", lasting=True).close()
            old.unsubscribe(SHARE)
            old.close()
            if restarts:
                self.broker.restart(by_force=True)
            self.end_session("old")
            self.assert_gets(self.paho("new", lasting=True), range(50))

    def test_a_backlog_waits_for_room_and_a_restart_does_not_begin_it_anew(self):
        self.start({"mqtt.max_queued_messages": 100})
        self.leave(self.stuck("old", range(100)))
        self.leave(self.stuck("new", range(100, 150)))
        self.end_session("old")
        eventually(lambda: self.metric("mqtt_shared_messages_total") > 200)
        time.sleep(1)  # those that found room are stored
        self.broker.restart(by_force=False)
        new = self.paho("new", lasting=True)
        self.assertEqual(sorted(int(new.next()[1]) for _ in range(150)), list(range(150)))

    def test_it_waits_for_a_slow_member_without_a_stored_session(self):
        self.start({"mqtt.max_queued_messages": 1000})
        for number in range(2):
            self.leave(self.stuck(f"old{number}", range(1000 * number, 1000 * number + 1000)))
        new = self.subscriber(SHARE, ReceiveMaximum=1)
        new.client._send_puback = lambda mid: 0
        for number in range(2):
            self.end_session(f"old{number}")
        time.sleep(1)
        del new.client._send_puback
        new.client._send_puback(eventually(lambda: new.messages.qsize() and new.last.mid))
        self.assert_gets(new, range(2000))

    def test_what_was_in_flight_stays_when_the_others_are_full(self):
        self.start({"mqtt.max_queued_messages": 100})
        self.stuck("full", range(100))
        leaving = self.stuck("leaving", range(100, 120), window=50)
        self.assert_gets(leaving, range(100, 120))
        leaving.close()
        self.assert_gets(self.paho("leaving", lasting=True), range(100, 120))

    def test_what_was_in_flight_stays_when_one_without_a_stored_session_has_room_for_a_part(self):
        self.start({"mqtt.max_queued_messages": 100})
        leaving = self.stuck("leaving", range(100), window=500)
        self.assert_gets(leaving, range(100))
        other = self.subscriber(SHARE, ReceiveMaximum=1)
        other.client._send_puback = lambda mid: 0
        leaving.unsubscribe(SHARE)
        self.paho().publish_all(("work", str(number)) for number in range(100, 140))
        self.leave(leaving)
        self.end_session("leaving")
        del other.client._send_puback
        other.client._send_puback(eventually(lambda: other.messages.qsize() and other.last.mid))
        self.assert_gets(other, range(140))

    def test_the_next_holder_of_an_exclusive_one_gets_nothing_of_the_last(self):
        self.start({"mqtt.exclusive_subscriptions": True})
        self.subscriber("$exclusive/work", "holder", lasting=True).close()
        sender = self.paho()
        sender.publish_all(("work", "old") for _ in range(900))
        anew = self.subscriber("$exclusive/work", "holder")
        time.sleep(0.3)
        sender.publish("work", "new")
        self.assertEqual(anew.until("new"), [])

    def test_one_that_is_back_with_a_smaller_window_than_it_has_open_gets_no_more_than_that(self):
        self.start()
        worker, sender, released = self.paho("worker", lasting=True, ReceiveMaximum=20), self.paho(), []
        worker.subscribe(SHARE, 2)
        worker.client._send_pubcomp = lambda mid: released.append(mid) or 0
        for qos in 20 * [2] + 30 * [1]:
            sender.publish("work", qos=qos)
        eventually(lambda: len(released) == 20)
        worker.close()
        with unittest.mock.patch.object(type(worker.client), "_send_puback", return_value=0):
            back = self.paho("worker", lasting=True, ReceiveMaximum=5)
            eventually(lambda: back.messages.qsize() >= 5)
            time.sleep(0.3)
            self.assertEqual(back.messages.qsize(), 5)
