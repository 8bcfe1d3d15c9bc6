# Braid, Apache-2.0.
#
# Connectors against the servers that are too large for every run, and a million messages to Parquet.
import json
import os
import shutil
import time
import urllib.parse

import connect_s3_test
import object_stores
from broker import HOST, eventually
from connect_case import free_port
from connect_web_case import CACHE, SECRETS, WebCase, ask, query

JAVA = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms512m", "-Xmx512m"]


class Minio(connect_s3_test.BucketCase):
    def setUp(self):
        self.port, folder = free_port(), self.scratch()
        self.server = self.serve([CACHE / "minio/packages/bin/minio", "server", "--address", f"{HOST}:{self.port}", "--console-address", f"{HOST}:{free_port()}", folder / "objects"],
                                 self.port, lambda: ask(f"http://{HOST}:{self.port}/minio/health/cluster")[0] == 200,
                                 env=dict(MINIO_ROOT_USER="braid", MINIO_ROOT_PASSWORD=SECRETS["SECRET_KEY"], MINIO_BROWSER="off", MINIO_UPDATE="off", HOME=str(folder), PATH=os.environ["PATH"]))
        self.connect("braid", SECRETS["SECRET_KEY"])

    def test_a_wrong_secret_is_found_by_the_probe(self):
        self.begin()
        self.assertIn("SignatureDoesNotMatch", self.probe(self.example_settings("minio", url=self.url, secret="wrong")))

    def test_a_million_messages_go_to_parquet(self):
        count = 1_000_000
        self.begin(readings=count, partitions=4)
        began = time.monotonic()
        self.to_bucket("parquet", tasks=2, **{"batch.time": "1s"})
        seconds, folder = time.monotonic() - began, self.fetched("sensors")
        self.assertEqual(query(f"SELECT count(*), count(DISTINCT n), sum(n), sum(t), count(DISTINCT id) FROM '{folder}/**/*.parquet'"),
                         [(count, count, sum(range(count)), sum(n % 100 for n in range(count)), 16)])
        sizes = [each.stat().st_size for each in folder.rglob("*.parquet")]
        print(f"\n{count} messages in {seconds:.1f} s, {count / seconds:.0f} a second; {len(sizes)} objects of {sum(sizes) / 1e6:.1f} MB")


class OtherStores(WebCase):
    def assert_written_and_replaced(self, store, name, prefix, ending):
        for _ in range(2):
            self.drained(name)
            folder = self.scratch()
            for number, key in enumerate(store.keys(prefix)):
                (folder / f"{number}.{ending}").write_bytes(store.read(urllib.parse.quote(key)))
            self.assertEqual(query(f"SELECT count(*), sum(n) FROM '{folder}/*.{ending}'"), [(100, 4950)])
            store.write(urllib.parse.quote(key), b"what an earlier try has left")
            name = self.example(name, name="again", **self.settings) if name != "again" else name

    def test_azurite(self):
        store = object_stores.started(self, "azurite")
        self.begin(readings=100, SIGNATURE=store.signature)
        self.settings = {"url": f"http://{HOST}:{store.port}/braid/old", "batch.time": "100ms"}
        self.assert_written_and_replaced(store, self.example("azure-blob", **self.settings), "sensors", "jsonl")

    def test_hadoop(self):
        store = object_stores.started(self, "hadoop")
        self.begin(readings=100)
        self.settings = {"url": f"http://{HOST}:{store.port}", "batch.time": "100ms"}
        self.assert_written_and_replaced(store, self.example("hdfs", **self.settings), "lake", "parquet")


class OpenSearch(WebCase):
    def test_each_document_is_there_once_when_it_was_killed(self):
        self.begin(partitions=2)
        folder, port = self.scratch(), free_port()
        home, url = folder / "home", f"http://{HOST}:{port}"
        shutil.copytree(next((CACHE / "large_targets/opensearch").rglob("lib/opensearch-2*.jar")).parents[1], home, ignore=shutil.ignore_patterns("plugins", "jdk"))
        (home / "plugins").mkdir()
        (home / "config/jvm.options").write_text("\n".join(JAVA))
        user = "nobody" if os.getuid() == 0 else None  # it refuses root
        for each in [folder, *folder.rglob("*")] if user else []:
            shutil.chown(each, user)
        settings = ["discovery.type=single-node", f"network.host={HOST}", f"http.port={port}", f"transport.port={free_port()}", "cluster.routing.allocation.disk.threshold_enabled=false"]
        server = self.serve(["bash", home / "bin/opensearch", *(f"-E{each}" for each in settings)], port, lambda: ask(url + "/_cluster/health?wait_for_status=yellow&timeout=1s")[0] == 200,
                            user=user, cwd=folder, env=dict(PATH=os.environ["PATH"], OPENSEARCH_JAVA_HOME=os.path.dirname(os.path.dirname(os.path.realpath(shutil.which("java"))))))
        as_json = {"Content-Type": "application/json"}
        ask(url + "/readings", json.dumps({"settings": {"max_result_window": 10**6}, "mappings": {"properties": {"n": {"type": "long"}}}}), "PUT", as_json)
        def arrived(index="readings"):
            ask(url + "/_refresh")
            return [each["_source"]["n"] for each in json.loads(ask(f"{url}/{index}/_search?size={10**6 if index == 'readings' else 100}")[1])["hits"]["hits"]]
        self.produce("sensors", ['{"n": "many"}', "no JSON"])
        name = self.run_example("opensearch", url=url)
        count = self.kill_the_target(name, "sensors", server, arrived, once=True)
        self.assertTrue(all("mapper_parsing_exception" in why for _, why in self.dead_letters(name, 2)))
        self.run_example("elasticsearch", url=url, index="first", id="${key}", action="create", document='{"n": ${payload.n}}', filter="is_not_null(key)")
        self.assertCountEqual(arrived("first"), range(16))
        print(f"\n{count} documents")


class QuestDb(WebCase):
    def test_the_example(self):
        self.begin(readings=100)
        self.produce("sensors", [("k", '{"t": "warm"}')])
        port = free_port()
        url = f"http://{HOST}:{port}"
        self.serve(["java", *JAVA, "-p", *(CACHE / "large_targets/jars").iterdir(), "-m", "io.questdb/io.questdb.ServerMain", "-d", self.scratch()], port,
                   env=dict(PATH=os.environ["PATH"], QDB_HTTP_BIND_TO=f"{HOST}:{port}", QDB_HTTP_MIN_ENABLED="false", QDB_PG_ENABLED="false", QDB_LINE_TCP_ENABLED="false", QDB_TELEMETRY_ENABLED="false"))
        self.assertEqual(self.dead_letters(self.run_example("questdb", url=url), 1)[0][0], b'{"t": "warm"}')
        sums = lambda: json.loads(ask(url + "/exec?query=" + urllib.parse.quote("SELECT count(), sum(n), count_distinct(id) FROM readings"))[1]).get("dataset")
        eventually(lambda: sums() == [[100, 4950, 16]], sums)
