# Braid, Apache-2.0.
#
# `braid backup` of a broker that works, and `braid restore`: both sides are compared, and whatever can be killed is.
import itertools
import json
import os
import socket
import threading
import urllib.request

import confluent_kafka

from broker import eventually
from cluster_case import SECRET, ClusterCase
from command_case import CommandCase
from kafka_requests import ask, found


class Backup(CommandCase):
    def fill(self):
        self.sh("braid topic create orders -p 3 --config retention.ms=86400000 && braid queue create jobs &&"
                "braid binding create amq.direct jobs -k new && braid user create ada --no-password &&"
                "braid acl allow ada read topic:orders && braid settings set kafka.default_partitions 2")
        self.kcat("-P -t orders -K :", input="".join(f"k{i}:{i}\n" for i in range(1000)))
        self.commit("billing", "orders", 17)
        client = self.mqtt(client_id="pump", lasting=True, version=4)
        client.subscribe("orders/#")
        client.publish("state", "on", retain=True)
        client.close()
        self.sh("braid mqtt pub orders/late a b c && seq 50 | braid amqp publish new -e amq.direct && braid amqp get jobs -n 20")
        self.sh("braid amqp publish jobs last")  # behind the acknowledgements

    def all_that_it_has(self):
        """Takes what waits in the queue and in the session."""
        has = {words: self.sh("braid " + words) for words in ("topic describe orders", "binding list", "user list", "acl list",
                                                              "mqtt retained -f %t=%v")}
        # The last columns of the partitions name nodes, which differ after a restore.
        has["topic describe orders"] = [line.split()[:4] for line in has["topic describe orders"].splitlines()]
        has["partitions"] = self.sh("braid settings list | grep -o 'default_partitions *[0-9]*'").split()
        has["offsets"] = [(each["partition"], each["committed"]) for each in self.json("braid group describe billing")["offsets"]]
        has["records"] = sorted(self.kcat(r"-C -e -t orders -f '%p %o %T %k %s\n'").splitlines())
        channel = self.channel()
        has["jobs"] = list(iter(lambda: channel.basic_get("jobs", auto_ack=True)[2], None))
        client = self.mqtt(client_id="pump", lasting=True, version=4)
        has["session"] = [client.next() for _ in range(3)]
        self.assertEqual((len(has["records"]), len(has["jobs"]), has["offsets"]),
                         (1003, 31, [(0, 17), (1, None), (2, None)]))
        return has

    def restored(self):
        broker = self.new_broker("node.loops=3")
        self.sh(f"braid restore copy --set storage.path={broker.directory}/data")
        broker.start()
        self.ask(broker)

    def answer(self, request, version, **values):
        with socket.create_connection((self.broker.host, self.broker.ports["kafka"])) as connection:
            return ask(connection, request, version, **values)

    def leader_epoch(self):
        return max(found(self.answer("Metadata", 7, name="orders"), "leader_epoch"))

    def add_megabytes(self, count):
        self.kcat("-P -t bulk -p 0", input="".join(os.urandom(50_000).hex() + "\n" for _ in range(10 * count)))

    def test_both_sides_are_the_same_and_only_what_is_new_is_fetched(self):
        self.start("storage.file_bytes=8MiB")
        self.fill()
        self.add_megabytes(30)
        first = self.json("braid backup copy")
        self.assertGreater(first["new_bytes"], 30e6)
        self.broker.kill()
        self.broker.start()
        self.add_megabytes(2)
        second = self.json("braid backup copy")
        self.assertGreater(second["bytes"], first["bytes"] + 2e6)
        self.assertLess(second["new_bytes"], 8e6)
        used = {each for file in json.loads((self.here / "copy/manifest.json").read_text())["files"] for each in file["blocks"]}
        self.assertEqual({path.name for path in self.here.glob("copy/blocks/*/*")}, used)
        sum_of_bulk = "braid consume bulk -o start:end | sha256sum"
        original, bulk = self.all_that_it_has(), self.sh(sum_of_bulk)
        self.broker.kill()
        self.restored()
        self.assertEqual((self.all_that_it_has(), self.sh(sum_of_bulk)), (original, bulk))
        self.sh("braid health && braid produce orders more && braid backup copy")

    def test_it_is_one_moment_of_a_broker_that_works(self):
        """Each number goes to eight partitions, one after the other, while files roll and the catalog changes."""
        self.start("storage.file_bytes=1MiB", "topic_defaults.max_message_bytes=100KiB", "storage.checkpoint_interval=1s")
        self.sh("braid topic create ring -p 8")
        acknowledged, stop = [0], threading.Event()

        def write():
            producer = self.kafka(confluent_kafka.Producer, **{"linger.ms": 0})
            for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                producer.produce("ring", "x" * 5000, str(number), number % 8)
                producer.flush()
                acknowledged[0] = number + 1

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(stop.set)
        self.begin("bash -c 'for i in $(seq 9999); do braid topic create t$i; done'")
        source = self.broker
        for _ in range(3):
            self.ask(source)
            begun = acknowledged[0]
            eventually(lambda: acknowledged[0] > begun + 200)
            before = acknowledged[0]
            self.sh("braid backup copy")
            self.restored()
            numbers = sorted(map(int, self.sh(r"braid consume ring -o start:end -f '%k\n'").split()))
            self.assertGreaterEqual(len(numbers), before)
            self.assertEqual(numbers, list(range(len(numbers))))
            self.sh("braid health")

    def test_what_is_cut_off_leaves_the_backup_before_and_no_half_of_a_broker(self):
        self.start()
        self.fill()
        self.sh("braid backup copy")
        original = self.all_that_it_has()
        self.add_megabytes(40)
        blocks = lambda: set(self.here.glob("copy/blocks/*/" + "?" * 64))
        of_first, manifest = blocks(), (self.here / "copy/manifest.json").read_text()
        # Whenever it is killed, it has not come beyond this.
        os.mkfifo(self.here / "copy/manifest.json.new")
        for victim in ("backup", "broker"):
            known = blocks()
            self.add_megabytes(1)
            process = self.begin("braid backup copy")
            eventually(lambda: blocks() - known)
            if victim == "broker":
                self.broker.kill()
            process.kill()
            process.wait()
        self.assertEqual((self.here / "copy/manifest.json").read_text(), manifest)

        broker = self.new_broker()
        restore = f"braid restore copy --set storage.path={broker.directory}/data"
        last = [each for file in json.loads(manifest)["files"] for each in file["blocks"]][-1]
        block = next(path for path in of_first if path.name == last)
        content = block.read_bytes()
        block.unlink()
        os.mkfifo(block)
        process = self.begin(restore)
        with open(block, "wb"):  # returns when the restore has come to it
            process.kill()
            process.wait()
        self.assertRaises(RuntimeError, broker.start)
        self.assertIn("run `braid restore` again", broker.text())
        block.unlink()
        block.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        self.assertIn("is damaged", self.sh(restore, 1))
        block.write_bytes(content)
        self.sh(restore)
        self.assertIn("is not empty", self.sh(restore, 1))
        broker.start()
        self.ask(broker)
        self.assertEqual(self.all_that_it_has(), original)

    def test_a_damaged_catalog_replaces_no_backup(self):
        self.start()
        self.sh("braid backup copy && braid topic create orders")
        manifest = (self.here / "copy/manifest.json").read_text()
        for name, words in (("catalog.db-wal", "it lacks changes"), ("catalog.db", "is damaged")):
            with open(f"{self.broker.directory}/data/{name}", "r+b") as file:
                file.write(bytes(os.fstat(file.fileno()).st_size))
            self.assertIn(words, self.sh("braid backup copy", 1))
        self.assertEqual((self.here / "copy/manifest.json").read_text(), manifest)
        self.assertIn("is damaged", self.sh("braid topic create more; braid health 2>&1 | grep catalog"))
        self.restored()

    def test_a_catalog_that_is_removed_under_a_node_is_written_anew(self):
        self.start()
        self.fill()
        data = f"{self.broker.directory}/data"
        for names, then in (("catalog.db", lambda: self.sh("braid topic create first")),
                            ("catalog.db-wal", lambda: self.sh("braid topic create second")),
                            ("catalog.db*", self.broker.stop),
                            ("catalog.db", lambda: eventually(lambda: os.path.exists(data + "/catalog.db")))):
            self.sh(f"rm {data}/{names}")
            then()
            self.broker.kill()
            self.broker.start()
        self.sh("braid health && braid topic describe first && braid topic describe second")
        self.assertEqual(os.stat(data + "/catalog.db").st_mode & 0o777, 0o600)
        self.all_that_it_has()

    def test_no_change_is_acknowledged_while_another_file_has_the_name_of_the_catalog(self):
        self.start()
        path = f"{self.broker.directory}/data/catalog.db"
        self.sh(f"echo other > {path}.other && mv {path}.other {path} && ! braid topic create orders && grep -x other {path}")
        self.assertIn("another file has its name", self.sh("braid health", 3))
        self.sh(f"rm {path} && braid topic create orders && braid health")

    def test_a_new_message_at_qos_2_is_not_taken_for_one_that_was_released_behind_the_backup(self):
        device = lambda: self.mqtt(client_id="pump", lasting=True, version=4)  # begins with the same identifier each time
        self.start()
        self.sh("braid topic create orders -p 1")
        before, received = device(), threading.Event()
        before.client._send_pubrel = lambda mid: received.set() or 0
        before.client.publish("orders/1", "old", 2)
        eventually(received.is_set)
        self.sh("braid backup copy")
        self.broker.kill()
        self.restored()
        device().publish("orders/1", "new", 2)
        self.assertEqual(self.kcat("-C -e -t orders").split(), ["old", "new"])

    def test_no_number_that_a_client_remembers_is_given_out_again(self):
        def new_producer_id():
            return self.answer("InitProducerId", 1, transactional_id=None, transaction_timeout_ms=1000).producer_id

        def new_schema_id(kind):
            url = f"http://{self.env['BRAID_BROKER']}/subjects/{kind}/versions"
            body = json.dumps({"schema": json.dumps(kind)}).encode()
            request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
            return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))["id"]

        self.start()
        kept = new_schema_id("int")
        self.sh("braid topic create orders -p 1 && braid produce orders kept && braid backup copy")
        self.broker.kill()
        self.broker.start()
        self.sh("braid produce orders lost")
        producer, schema, epoch = new_producer_id(), new_schema_id("long"), self.leader_epoch()
        self.restored()
        self.sh("braid produce orders new")
        self.assertGreater(new_producer_id(), producer)
        self.assertGreater(self.leader_epoch(), epoch)
        end = self.answer("OffsetForLeaderEpoch", 3, topic="orders", partition=0, current_leader_epoch=-1, leader_epoch=epoch)
        self.assertEqual(found(end, "end_offset"), [1])
        self.assertGreater(new_schema_id("string"), schema)
        self.assertEqual(new_schema_id("int"), kept)

    def test_a_producer_that_outlives_a_restore_commits_no_part_of_a_transaction(self):
        def begun(name):
            producer = self.kafka(confluent_kafka.Producer, **{"transactional.id": name, "transaction.timeout.ms": 600_000})
            producer.init_transactions(30)
            producer.begin_transaction()
            producer.list_topics("orders", 30)
            return producer

        def write(producer, value):
            producer.produce("orders", value, partition=0)
            self.assertEqual(producer.flush(30), 0)

        self.start()
        self.sh("braid topic create orders -p 2")
        # By what the backup has of them.
        producers = {name: begun(name) for name in ("nothing", "half", "commit")}
        write(producers["commit"], "kept")
        producers["commit"].commit_transaction(30)
        producers["commit"].begin_transaction()
        write(producers["half"], "first half")
        self.sh("braid backup copy")
        for producer in producers.values():
            write(producer, "lost")
        self.broker.kill()
        self.sh(f"rm -r {self.broker.directory}/data && braid restore copy --set storage.path={self.broker.directory}/data")
        self.broker.start()
        producers["nothing"].produce("orders", "second half", partition=1)
        for name, producer in producers.items():
            with self.assertRaises(confluent_kafka.KafkaException, msg=name) as caught:
                producer.commit_transaction(30)
            self.assertFalse(caught.exception.args[0].retriable())

        successor = begun("commit")
        write(successor, "new")
        self.broker.kill()  # a start that is no restore aborts nothing
        self.broker.start()
        successor.commit_transaction(30)
        read = lambda: self.kcat("-C -e -t orders").splitlines()
        eventually(lambda: read() == ["kept", "new"], read)

    def test_directories_of_others_are_left_alone(self):
        self.start()
        self.sh("braid backup copy; mkdir papers; touch papers/mine")
        self.assertIn("neither empty nor a backup", self.sh("braid backup papers", 1))
        self.assertIn("in use", self.sh(f"braid restore copy --set storage.path={self.broker.directory}/data", 1))
        self.sh("braid restore papers", 4)
        self.start()
        self.assertIn("another broker", self.sh("braid backup copy", 1))

    def test_a_cluster_comes_back_as_a_node_alone(self):
        cluster = ClusterCase()
        cluster.setUp()
        self.addCleanup(cluster.doCleanups)
        nodes = cluster.formed(SECRET)
        self.ask(nodes[0])
        self.fill()
        self.sh("braid backup copy")
        original = self.all_that_it_has()
        (nodes[0].data / "catalog.db").unlink()
        with open(nodes[0].data / "catalog.log", "r+b") as file:
            file.seek(file.read().index(b"orders"))
            file.write(b"?")
        self.assertIn("it lacks changes", self.sh("braid backup copy", 1))
        for node in nodes:
            node.kill()
        self.restored()
        self.assertEqual(self.all_that_it_has(), original)
        self.assertEqual(self.json("braid cluster status")["state"], "alone")
        self.sh("braid health && braid produce orders more")

    def test_and_grows_again_on_the_machines_and_with_the_files_that_it_had(self):
        cluster = ClusterCase()
        cluster.setUp()
        self.addCleanup(cluster.doCleanups)
        first, *others = nodes = cluster.formed(SECRET)
        cluster.kcat(first, "-P", "-t", "orders", input="kept")
        others[0].braid("backup", self.here / "copy")
        for node in nodes:
            node.empty()
        self.assertEqual(first.on_data("restore", self.here / "copy").returncode, 0)
        first.settings.remove(cluster.seed_list)
        first.start()
        token = "cluster.join_token=" + first.braid("cluster", "join-token")["token"]
        for node in others:
            node.settings.append(token)
        cluster.whole(first, *cluster.start(*others))

        first.settings.append(cluster.seed_list)
        for node in others:
            node.settings.remove(token)
        for node in nodes:
            node.kill()
        cluster.whole(*cluster.start(*nodes))
        first.kill()
        self.assertEqual(cluster.records(cluster.serving(*others), "orders"), ["kept"])
