# Braid, Apache-2.0.
#
# A store that fails, hangs and answers late, and nodes that die meanwhile. BRAID_STORE says which store it is.
import contextlib
import http.server
import json
import os
import random
import resource
import signal
import threading
import time

import confluent_kafka

from broker import HOST, eventually
from cluster_clients import PERSISTENT, amqp_channel
from mqtt_puppets import PahoPython
from kafka_requests import set_default
from tier_case import HASTY, TIERED, TierCase, bytes_below, values
from tls_case import PATIENCE_S

LONG = bool(os.environ.get("BRAID_LONG"))


class Trouble(TierCase):
    def test_a_topic_that_takes_nothing_doubles_nothing_in_the_others(self):
        node, topics = self.alone("mqtt.delayed_publishes=true"), ["far", "near"]
        self.create("far", {"storage": "object"})
        self.create("near", {})
        self.set_mood("failing")
        channel, device = amqp_channel(node).connection.channel(), self.enterContext(contextlib.closing(PahoPython(node.ports["mqtt"])))
        channel.tx_select()
        for number in range(20):
            for topic in topics:
                channel.basic_publish("amq.topic", f"{topic}.x", f"bridged{number}", PERSISTENT)
                device.client.publish(f"$delayed/1/{topic}/x", f"delayed{number}", 1)
        channel.tx_commit()
        time.sleep(4.5)  # the delay, and the store's time-out
        self.set_mood("well")
        sent = sorted(f"{way}{number}" for way in ("bridged", "delayed") for number in range(20))
        for topic in topics:
            eventually(lambda: set(self.records(node, topic)) == set(sent), pause_s=0.2)
        self.assertEqual(sorted(self.records(node, "near")), sent)

    def test_an_outage_stops_uploads_and_is_named_while_writes_go_on(self):
        node = self.alone()
        self.create("t")
        self.create("quick", {"storage": "object"})
        self.produce("t", values(0, 1000))
        self.produce("quick", [b"first"])
        self.wait_until_cold("t")
        self.set_mood("failing")
        reader = self.consumer("t")
        waiting, answers = self.kafka(confluent_kafka.Producer, enable_idempotence=True), []
        waiting.produce("quick", b"second", on_delivery=lambda error, _: answers.append(error))
        self.produce("t", values(1000, 3000))
        eventually(lambda: "'cold' cannot be written to" in self.problems(node) and "waiting for upload" in self.problems(node), lambda: self.problems(node))
        self.assertGreater(self.figure(node, 'tier_failing_seconds{store="cold"}'), 0)
        self.assertReads("t", values(1000, 3000), offset=1000)
        self.assertEqual((self.offset("t", -4), self.offset("t", -5), reader.poll(0), waiting.flush(0), answers), (1000, 999, None, 1, []))
        self.set_mood("well")
        self.assertEqual((waiting.flush(PATIENCE_S), answers), (0, [None]))
        self.assertEqual(self.to_end(reader), values(0, 3000))
        self.assertReads("quick", [b"first", b"second"])
        self.wait_until_cold("t")
        eventually(lambda: "written" not in self.problems(node))

    def test_a_restore_of_which_the_disk_refuses_a_write_gives_no_offset_out_again(self):
        lost, places = self.alone(), [("t", partition) for partition in range(4)]
        self.create("t", partitions=4)
        self.spread_records({place: values(0, 10) for place in places})
        for place in places:
            self.wait_until_cold(*place)
        lost.empty()
        node = self.alone("storage.file_bytes=64MiB")
        self.create("ballast", {}, partitions=4)
        self.spread_records({("ballast", partition): values(0, 1500) for partition in range(4)})
        # The next write of each journal fails, and the file behind that has room.
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
        eventually(lambda: node.tries("restore", "--store", "cold", "--yes").returncode == 0)
        self.assertEqual([self.offset("t", -1, partition) for partition in range(4)], [10] * 4)
        self.spread_records({place: values(10, 11) for place in places})
        self.assertHas({place: values(0, 11) for place in places})

    def test_a_default_that_came_later_keeps_no_topic_from_being_restored(self):
        lost = self.alone()
        self.create("t")
        self.assertEqual(set_default(lost, "log.cleanup.policy", "compact,delete"), 0)
        self.create("later", TIERED | {"cleanup.policy": "delete"})  # which is uploaded behind a new description
        for topic in "t", "later":
            self.produce(topic, values(0, 10))
            self.wait_until_cold(topic)
        lost.empty()
        self.alone().braid("restore", "--store", "cold", "--yes")
        self.assertHas({(topic, 0): values(0, 10) for topic in ("t", "later")})

    def test_a_list_that_is_cut_short_is_not_taken_for_whole(self):
        class OfVersion1(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")

        server = http.server.ThreadingHTTPServer((HOST, 0), OfVersion1)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.stores = f"tier.stores=[{{name: cold, kind: s3, url: 'http://{HOST}:{server.server_port}/old', user: a, secret: b}}]"
        self.assertIn("its list is truncated", self.alone("tier.timeout=30s").tries("restore", "--store", "cold", "--dry-run").stderr)

    def test_an_upload_that_fails_waits_longer_each_time(self):
        node = self.alone()
        self.create("t")
        self.produce("t", [b"first"])
        self.wait_until_cold("t")
        tries = lambda: self.figure(node, 'tier_puts_total{topic="t"}')
        before = eventually(tries)
        self.set_mood("failing")
        began = time.monotonic()
        self.produce("t", [b"second"])
        eventually(lambda: tries() >= before + 6)
        self.assertGreater(time.monotonic() - began, 0.05 + 0.1 + 0.2 + 0.4 + 0.8)

    def test_every_acknowledged_record_is_read_once_whatever_nodes_and_store_do(self):
        self.nodes = self.formed(self.stores, *HASTY)
        self.create("t", partitions=5)
        self.create("quick", {"storage": "object"}, 4)
        # When the lead changes, one thread of librdkafka may send a batch before another has put back the one in front of it. Told of that
        # gap it begins a new epoch, and what it sends again is new to any broker. With one record under way there is no gap.
        one_by_one, hasty = [("t", 0), ("t", 1), ("t", 2), ("quick", 0), ("quick", 1)], [("t", 3), ("t", 4), ("quick", 2), ("quick", 3)]
        places = one_by_one + hasty
        seed = int(os.environ.get("BRAID_TEST_SEED", random.randrange(1 << 32)))
        print(f"BRAID_TEST_SEED={seed}")
        chance, failures, epochs, ends = random.Random(seed), [], [], threading.Event()
        sent, offsets = dict.fromkeys(places, 0), {place: [] for place in places}
        settings = dict(enable_idempotence=True, retry_backoff_max_ms=200, socket_timeout_ms=3000, socket_connection_setup_timeout_ms=3000,
                        topic_metadata_refresh_interval_ms=500)
        careful = self.kafka(confluent_kafka.Producer, linger_ms=0, **settings)
        producer = self.kafka(confluent_kafka.Producer, statistics_interval_ms=500, **settings,
                              stats_cb=lambda text: epochs.append(json.loads(text)["eos"]["producer_epoch"]))

        def delivered(error, message):
            failures.extend([error] if error else [])
            offsets[message.topic(), message.partition()].append((message.offset(), message.value()))

        def write():
            while not ends.wait(0.01):
                for place in places:
                    if place in hasty or len(offsets[place]) == sent[place]:
                        for value in values(sent[place], sent[place] + (3 if place in hasty else 1)):
                            (producer if place in hasty else careful).produce(place[0], value, partition=place[1], on_delivery=delivered)
                            sent[place] += 1
                producer.poll(0)
                careful.poll(0)

        def goes_on():
            wanted = {place: len(offsets[place]) + (100 if place in hasty else 1) for place in places if place[0] == "t"}
            eventually(lambda: all(len(offsets[place]) >= wanted[place] for place in wanted), "writes go on", 90)

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(ends.set)
        moods = ["failing", "hanging", "late"] + ["failing", "hanging", "late", "cutting", "spoiling", "cutting"] * LONG
        chance.shuffle(moods)
        for number, mood in enumerate(moods):
            goes_on()
            self.set_mood(mood)
            goes_on()
            victim = self.serving(*self.nodes)
            if number % 3 == 0:
                victim.kill()
                self.serving(*self.nodes)
                self.set_mood("well")
                self.start(victim)
            elif number % 3 == 1:  # it wakes in the middle of its uploads, long after it was deposed
                victim.freeze()
                self.serving(*(node for node in self.nodes if node is not victim))
                self.set_mood("well")
                goes_on()
                victim.process.send_signal(signal.SIGCONT)
            else:
                follower = next(node for node in self.nodes if node is not victim)
                follower.kill()
                goes_on()
                self.start(follower)
            self.set_mood("well")
            self.whole(*self.nodes)
        ends.set()
        writer.join()
        self.assertEqual((producer.flush(120), careful.flush(120), failures), (0, 0, []))
        self.assertTrue(not self.proxy or self.proxy.troubled)
        producer.poll(0)
        told = len(epochs)
        eventually(lambda: producer.poll(0.1) >= 0 and len(epochs) > told)
        for place in places:
            self.wait_until_cold(*place)

        # A node that comes anew copies none of what is in the store, and serves all of it.
        leader = self.serving(*self.nodes)
        new = next(node for node in self.nodes if node is not leader)
        self.produce("t", values(0, 8000), partition=0)
        self.wait_until_cold("t")
        new.empty()
        self.start(new)
        self.whole(*self.nodes)
        self.assertLess(bytes_below(new.data / "journal"), 4 << 20)
        leader.braid("partition", "transfer", new.id, "--yes")
        self.serving(new)
        # Only what the sleeper sent when its successor had long deleted it.
        eventually(lambda: new.tells("storage", "status")["loose_objects"] == 0, timeout_s=90)
        self.assertLessEqual({each["problem"] for each in new.braid("storage", "check", "--repair", "--yes")["findings"]}, {"stray"})
        self.set_mood("spoiling" if self.proxy else "well")
        readers = [self.consumer(topic, partition=partition) for topic, partition in places]
        if self.proxy and "Hadoop" not in type(self.store).__name__:  # its data nodes are not behind the proxy
            eventually(lambda: "does not match its checksum" in new.text())
        self.set_mood("well")
        jumps = lambda numbers: [pair for pair in zip([-1] + numbers, numbers + [None]) if pair[1] != pair[0] + 1]
        for place, read in zip(places, [self.to_end(reader) for reader in readers]):
            moved = [(offset, int(value)) for offset, value in offsets[place] if offset is not None and read[offset:offset + 1] != [value]]
            self.assertEqual(moved, [], f"{place}: not where they were acknowledged")
            if place in hasty and max(epochs) > 0:
                read = list(dict.fromkeys(read))
            wanted = values(0, sent[place]) + values(0, 8000) * (place == ("t", 0))
            self.assertTrue(read == wanted, f"{sent[place]} were sent to {place}: {jumps(list(map(int, read)))}")
        eventually(lambda: self.is_tidy(new), lambda: new.tries("storage", "check").stdout)
