# Braid, Apache-2.0.
#
# What docs/mqtt.md has beyond the specification, as each of five client libraries sees it. Limits, rights and what
# outlives a crash are shown by one of them: mqtt_extensions_test.py, mqtt_admission_test.py and mqtt_bridge_test.py.
import functools
import json
import shutil
import tempfile
import time
import unittest
import warnings

import confluent_kafka

import launch
import mqtt_puppets
from broker import HOST, eventually, unique
from command_case import BINARY
from mqtt_case import *


@functools.cache
def cluster():
    """One for all libraries."""
    entrance = launch.Entrance(BINARY, ["node.loops=1", "mqtt.shared_strategy=local_first"])
    for node in entrance, *entrance.keepers:
        unittest.addModuleCleanup(MqttCase().end, node)
    entrance.start()
    return entrance


class EveryClient:
    TAKEN = QUOTA_EXCEEDED
    HEEDS_RETAIN_AVAILABLE = False  # a library that does leaves the flag out when its CONNACK has said no

    @classmethod
    def setUpClass(cls):
        warnings.simplefilter("ignore", ResourceWarning)
        cls.library = cls.open_library()
        cls.addClassCleanup(getattr(cls.library, "end", lambda: None))
        listeners = [{"name": "narrow", "port": 0, "max_qos": 1, "retain_available": False},
                     {"name": "old", "port": 0, "redirect": "new.example:1883"},
                     {"name": "proxied", "port": 0, "proxy_protocol": True}]
        cls.socket = cls.enterClassContext(tempfile.TemporaryDirectory()) + "/mqtt.sock"
        listeners.append({"name": "near", "path": cls.socket})
        cls.far = launch.Broker(BINARY, ["node.loops=1", "mqtt.retained_expiry=1s", "mqtt.max_retained_messages=1"])
        cls.broker = launch.Broker(BINARY, [
            "node.loops=2", "security.authentication=off", "mqtt.max_retained_payload_bytes=8",
            setting("listeners.more", listeners),
            setting("mqtt.bridges", [{"name": "far", "address": f"{HOST}:{cls.far.ports['mqtt']}"}]),
            setting("mqtt.bridge_topics", [{"bridge": "far", "filter": "#", "local_prefix": "up/", "remote_prefix": "site/"},
                                           {"bridge": "far", "filter": "orders/#", "direction": "in"}])])
        for broker in cls.far, cls.broker:
            cls.addClassCleanup(shutil.rmtree, broker.directory)
            broker.start()
            cls.addClassCleanup(lambda it=broker: cls().assertEqual(it.stop(), 0, it.text()))

    def setUp(self):
        super().setUp()
        self.ask(self.broker)
        self.name = unique("t")

    def client(self, client_id=None, port=None, code=0, login=()):
        """Without a `code` any CONNACK will do."""
        client = type(self).library(port or self.broker.ports["mqtt"], client_id or unique("c"), *login)
        self.addCleanup(client.close)
        self.assertIn(code, (client.code, None))
        return client

    def subscriber(self, names, **options):
        client = self.client(**options)
        self.assertEqual(client.subscribe(names), 1)
        return client

    def set(self, name, value):
        set_shared(self.broker, name, value)
        self.addCleanup(set_shared, self.broker, name, None)

    def proxy(self, sends):
        return self.running(haproxy(self.here, port_of(self.broker, "proxied"), sends))

    def test_a_delayed_message_comes_behind_its_delay(self):
        client, began = self.subscriber(self.name), time.monotonic()
        self.assertEqual([client.publish(f"$delayed/{seconds}/{self.name}", str(seconds)) for seconds in (3600, 1)], [0, 0])
        self.assertEqual(client.next(), (self.name, "1"))
        self.assertGreater(time.monotonic() - began, 0.99)
        self.assertEqual(client.publish(f"$delayed/soon/{self.name}"), NAME_INVALID)

    def test_a_record_that_kafka_delayed_comes_behind_its_delay(self):
        self.set("kafka.delayed_topics", self.name)
        self.sh(f"braid topic create {self.name}")
        client, producer, began = self.subscriber(self.name), self.kafka(confluent_kafka.Producer), time.monotonic()
        for ms in "3600000", "300":
            producer.produce(self.name, ms, headers={"braid.delay": ms})
        self.assertEqual(client.next(), (self.name, "300"))
        self.assertGreater(time.monotonic() - began, 0.29)

    def test_members_of_a_queue_take_turns_unless_the_strategy_is_another(self):
        members = [self.subscriber(f"$queue/{self.name}") for _ in range(2)]
        for payload in "abcd":
            members[0].publish(self.name, payload)
        self.assertEqual([[member.next()[1], member.next()[1]] for member in members], [["a", "c"], ["b", "d"]])
        self.set("mqtt.shared_groups", [{"group": "$queue", "strategy": "sticky"}])
        for payload in "efg":
            members[1].publish(self.name, payload)
        self.assertEqual(members[0].until("g"), ["e", "f"])

    def test_members_are_chosen_by_a_hash_or_by_chance(self):
        members, publisher = [self.subscriber(f"$share/g/{self.name}/+") for _ in range(2)], self.paho()

        def shares(strategy, names):
            self.set("mqtt.shared_strategy", strategy)
            publisher.publish_all((f"{self.name}/{number % names}", str(number)) for number in range(40))
            eventually(lambda: sum(it.messages.qsize() for it in members) == 40)
            return sorted([int(it.next()[1]) for _ in range(it.messages.qsize())] for it in members)

        self.assertEqual(shares("hash_client", 40), [[], list(range(40))])
        by_name, by_chance = shares("hash_topic", 5), shares("random", 1)
        self.assertEqual(sum(len({number % 5 for number in its}) for its in by_name), 5, by_name)
        self.assertNotIn(by_chance[0], ([], list(range(0, 40, 2))))

    def test_a_member_at_the_publishers_node_is_chosen_for_as_long_as_there_is_one(self):
        near, far = (self.subscriber(f"$share/g/{self.name}", port=node.ports["mqtt"]) for node in (cluster(), cluster().leader()))
        publisher = self.client(port=cluster().ports["mqtt"])
        for payload in "abcd":
            publisher.publish(self.name, payload)
        self.assertEqual(near.until("d"), ["a", "b", "c"])
        near.close()
        publisher.publish(self.name, "last")
        self.assertLessEqual(set(far.until("last")), set("abcd"))  # what the other had not acknowledged yet

    def test_an_exclusive_subscription_is_one_clients_until_it_goes(self):
        first = self.subscriber(f"$exclusive/{self.name}")
        self.assertEqual(self.client().subscribe(f"$exclusive/{self.name}"), self.TAKEN)
        first.publish(self.name, "first")
        self.assertEqual(first.next(), (self.name, "first"))
        first.close()
        second = eventually(lambda: (it := self.client()).subscribe(f"$exclusive/{self.name}") == 1 and it, "it is free")
        second.publish(self.name, "second")
        self.assertEqual(second.next(), (self.name, "second"))

    def test_a_client_is_subscribed_when_it_has_its_connack(self):
        publisher = self.client()
        self.set("mqtt.auto_subscriptions", [{"filter": "to/${clientid}/#", "qos": 1}, {"filter": "of/${username}", "qos": 1}])
        client = self.client(self.name, login=("ada", "any"))
        for name in f"to/{self.name}/valve", "of/ada":
            self.assertEqual(publisher.publish(name, "open"), 0)
            self.assertEqual(client.next(), (name, "open"))

    def test_names_and_filters_are_rewritten(self):
        self.set("mqtt.rewrites", [{"filter": "old/#", "pattern": "old/([^/]+)/(.+)", "to": "new/$2/$1"}])
        client = self.subscriber(f"old/+/{self.name}")
        client.publish(f"old/7/{self.name}")
        self.assertEqual(client.next(), (f"new/{self.name}/7", "x"))

    def test_a_message_beyond_the_limit_is_not_retained(self):
        client = self.client()
        self.assertEqual(client.publish(f"{self.name}/a", "123456789", retain=True), QUOTA_EXCEEDED)
        client.publish(f"{self.name}/b", "12345678", retain=True)
        client.subscribe(f"{self.name}/+")
        self.assertEqual(client.next(), (f"{self.name}/b", "12345678"))

    def test_a_retained_message_expires_and_makes_room_for_another(self):
        client = self.client(port=self.far.ports["mqtt"])
        retain = lambda: client.publish(unique(f"{self.name}/"), retain=True)
        kept = next(count for count in range(100) if retain() == QUOTA_EXCEEDED)  # one, unless a second has passed
        self.assertGreater(kept, 0)
        eventually(lambda: metric(self.far, 'mqtt_not_retained_total{reason="expired"}') == kept, "its expiry")
        client.subscribe(f"{self.name}/+")
        self.assertEqual(client.publish(f"{self.name}/c", "last", retain=True), 0)
        self.assertEqual(client.until("last"), [])

    def test_events_say_who_comes_and_goes(self):
        watcher = self.subscriber("$events/client/+")
        self.set("mqtt.events.client", "true")
        self.client(self.name).close()
        events = (json.loads(payload) for _, payload in iter(watcher.next, None))
        its = (event["event"] for event in events if event["client_id"] == self.name)
        self.assertEqual([next(its), next(its)], ["client/connected", "client/disconnected"])

    def test_events_say_what_is_subscribed_to_and_what_is_dropped(self):
        watcher = self.subscriber("$events/+/+")
        self.set("mqtt.events.session", "true")
        self.set("mqtt.events.message", "true")
        self.paho(self.name, MaximumPacketSize=100).subscribe(self.name)
        event = json.loads(watcher.next()[1])
        self.assertEqual((event["event"], event["filters"]), ("session/subscribed", [self.name]))
        watcher.publish(self.name, "x" * 200)
        event = json.loads(watcher.next()[1])
        self.assertEqual((event["event"], event["client_id"], event["reason"]), ("message/dropped", self.name, "too_large"))

    def test_a_subscriber_behind_a_stalled_line_is_named_as_slow(self):
        self.set("mqtt.slow_after", "200ms")
        self.set("mqtt.events.client", "true")
        proxy = self.proxy("send-proxy-v2")
        slow, watcher = self.subscriber(self.name, client_id=self.name, port=proxy.port), self.subscriber("$events/client/slow")
        with standing_still(proxy.process):
            watcher.publish(self.name)
            self.assertEqual(json.loads(watcher.next()[1])["client_id"], self.name)
        self.assertEqual(slow.next(), (self.name, "x"))

    def test_a_filter_is_counted_on_request(self):
        self.set("mqtt.topic_metrics", [{"filter": f"{self.name}/#"}])
        client = self.subscriber(f"{self.name}/a")
        for topic in "other", f"{self.name}/b", f"{self.name}/a":
            client.publish(topic, "123")
        client.next()
        self.assertEqual([metric(self.broker, f'mqtt_filter_{what}_total{{filter="{self.name}/#"}}')
                          for what in ("received", "received_bytes", "sent", "sent_bytes")], [2, 6, 1, 3])

    def test_a_ban_ends_a_connection_and_keeps_the_client_out(self):
        client = self.client(self.name)
        self.set("mqtt.bans", [{"client": self.name}, {"user": "eve"}, {"client_pattern": "bot-[0-9]+"}])
        self.assertEqual(client.ended(), ADMINISTRATIVE_ACTION)
        self.client(self.name, code=BANNED)
        self.client(login=("eve", "any"), code=BANNED)
        self.client("bot-7", code=BANNED)
        self.client()

    def test_a_ban_of_an_address_ends_in_its_time(self):
        self.sh(f"braid ban add --from {HOST} --for 1h")
        self.addCleanup(set_shared, self.broker, "mqtt.bans", None)
        self.client(code=BANNED)
        self.set("mqtt.bans", [{"address": HOST, "until": "2001-01-01T00:00:00Z"}])
        self.client()

    def test_a_listeners_connections_share_a_rate(self):
        self.set("mqtt.rates", [{"per": "listener", "name": "narrow", "messages": 10}])
        pair, began = [self.client(port=port_of(self.broker, "narrow")) for _ in range(2)], time.monotonic()
        for client in pair * 8:
            client.publish("r")
        self.assertGreater(time.monotonic() - began, 0.25)

    def test_a_flapping_client_is_kept_out(self):
        self.set("mqtt.flapping.connects", "2")
        for code in 0, 0, BANNED:
            self.client(self.name, code=code).close()
        self.client()

    def test_rates_hold_publishes_back_and_refuse_connections(self):
        self.set("mqtt.rates", [{"per": "client", "name": self.name, "bytes": 100}, {"per": "client", "connections": 1}])
        client, began = self.client(self.name), time.monotonic()
        for _ in range(3):
            client.publish("r", "x" * 74)
        self.assertGreater(time.monotonic() - began, 0.45)
        self.client(self.name + "2")
        eventually(lambda: self.client(self.name + "2", code=None).code == RATE_EXCEEDED, "two within a second")

    def test_a_users_connections_share_a_rate_of_messages(self):
        self.set("mqtt.rates", [{"per": "user", "name": self.name, "messages": 10}])
        pair, began = [self.client(login=(self.name, "any")) for _ in range(2)], time.monotonic()
        for client in pair * 8:
            client.publish("r")
        self.assertGreater(time.monotonic() - began, 0.25)

    def test_a_listener_without_retained_messages_says_so_and_takes_none(self):
        client = self.client(port=port_of(self.broker, "narrow"))
        if self.HEEDS_RETAIN_AVAILABLE:
            self.assertEqual(client.publish(self.name, retain=True), NO_SUBSCRIBERS)
        else:
            client.retain_at_qos_0(self.name)
            self.assertEqual(client.ended(), RETAIN_NOT_SUPPORTED)
        later = self.subscriber(self.name)
        later.publish(self.name, "last")
        self.assertEqual(later.until("last"), [])

    def test_a_client_comes_by_a_unix_socket(self):
        client = self.subscriber(self.name, port=self.socket)
        client.publish(self.name)
        self.assertEqual(client.next(), (self.name, "x"))

    def test_a_listener_has_its_own_terms(self):
        self.assertEqual(self.client(port=port_of(self.broker, "narrow")).subscribe(self.name, 2), 1)
        self.assertEqual(self.client().subscribe(self.name, 2), 2)
        self.client(port=port_of(self.broker, "old"), code=USE_ANOTHER_SERVER)

    def test_a_client_comes_through_a_proxy(self):
        for sends in "send-proxy", "send-proxy-v2":
            client = self.subscriber(f"{self.name}/{sends}", port=self.proxy(sends).port)
            client.publish(f"{self.name}/{sends}")
            self.assertEqual(client.next(), (f"{self.name}/{sends}", "x"))

    def test_a_message_crosses_a_bridge_each_way(self):
        far = self.subscriber("site/#", port=self.far.ports["mqtt"])
        eventually(lambda: metric(self.broker, "mqtt_bridges_connected") == 1, "the bridge")
        near = self.subscriber("orders/#")
        near.publish(f"up/{self.name}")
        self.assertEqual(far.next(), (f"site/{self.name}", "x"))
        far.publish(f"orders/{self.name}")
        self.assertEqual(near.next(), (f"orders/{self.name}", "x"))

    def test_a_message_waits_for_the_other_broker_to_be_back(self):
        self.far.kill()
        self.assertEqual(self.client().publish(f"up/{self.name}", "kept"), 0)
        with standing_still(self.broker.process):
            self.far.start()
            far = self.subscriber(f"site/{self.name}", port=self.far.ports["mqtt"])
        self.assertEqual(far.next(), (f"site/{self.name}", "kept"))

    def test_a_client_keeps_its_port_password_and_rights_when_mosquitto_is_replaced(self):
        held = launch.Ports()
        port, http = held.numbers[:2]
        (self.here / "acl").write_text("user ada\ntopic readwrite plant/#\n")
        (self.here / "conf").write_text(f"listener {port} {HOST}\npassword_file passwords\nacl_file acl\n")
        self.env |= {"BRAID_BROKER": f"{HOST}:{http}", "BRAID_USER": "admin", "BRAID_PASSWORD": "first"}
        self.sh("mosquitto_passwd -c -b passwords ada secret && braid migrate mosquitto conf --write braid.yaml")
        self.begin(f"braid serve --config braid.yaml --set listeners.http.port={http} --set listeners.kafka.enabled=false "
                   "--set listeners.amqp.enabled=false --set security.admin_password=first")
        eventually(lambda: self.tries("braid migrate mosquitto conf --import").returncode == 0, "users and rules are taken")
        self.client(port=port, code=NOT_AUTHORIZED)
        ada = self.subscriber("plant/t", port=port, login=("ada", "secret"))
        self.assertEqual([ada.publish("other"), ada.publish("plant/t")], [NOT_AUTHORIZED, 0])
        self.assertEqual(ada.next(), ("plant/t", "x"))


class PahoPython(EveryClient, MqttCase):
    open_library = staticmethod(lambda: mqtt_puppets.PahoPython)


class Libmosquitto(EveryClient, MqttCase):
    open_library = staticmethod(lambda: mqtt_puppets.Libmosquitto)
    HEEDS_RETAIN_AVAILABLE = True


class MqttJs(EveryClient, MqttCase):
    open_library = staticmethod(mqtt_puppets.mqtt_js)


class PahoJava(EveryClient, MqttCase):
    open_library = staticmethod(mqtt_puppets.paho_java)
    TAKEN = 50001  # "invalid return code": its list of what a SUBACK may say lacks 0x97, and it hangs up
    HEEDS_RETAIN_AVAILABLE = True


class PahoC(EveryClient, MqttCase):
    open_library = staticmethod(mqtt_puppets.paho_c)
