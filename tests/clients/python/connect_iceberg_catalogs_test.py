# Braid, Apache-2.0.
"""A table in somebody else's catalog keeps what its owner has set, and can be reached as AWS requires."""

import json
import re
import sys
import time

from pyiceberg.catalog import load_catalog
from pyiceberg.schema import Schema
from pyiceberg.types import LongType, NestedField

from broker import HOST
from connect_case import Server, free_port
from connect_iceberg_case import CACHE, JAVA, SOURCES, IcebergCase
from connect_web_case import StandIn

sys.path.append(str(CACHE / "moto/packages"))
from botocore.auth import SigV4Auth  # noqa: E402
from botocore.awsrequest import AWSRequest  # noqa: E402
from botocore.credentials import Credentials  # noqa: E402

EAGER = {"snapshots.keep": "0", "cleanup.delay": "0", "maintenance.interval": "100ms"}
TABLE = "plant.readings"


class OwnersTable(IcebergCase):
    def setUp(self):
        self.port = free_port()
        self.server = Server([*JAVA, SOURCES / "CatalogServer.java", self.port], self.port)
        self.addCleanup(self.server.kill)
        self.server.start()
        self.begin()
        self.store = {"catalog.url": f"http://{HOST}:{self.port}", "catalog.credential": "braid:a-secret"}
        self.store |= {"catalog.namespace": "plant", "catalog.table": "readings", "partition": "none"}
        self.catalog = load_catalog("lake", **self.catalog_properties())

    def catalog_properties(self):
        return {"uri": self.store["catalog.url"], "token": "of-the-test"}

    def test_identifier_fields_stay_and_without_gc_nothing_is_deleted(self):
        self.catalog.create_namespace("plant")
        fields = NestedField(1, "n", LongType(), required=True), NestedField(2, "count", LongType())
        folder = self.table_folder.with_name("readings")
        schema = Schema(*fields, identifier_field_ids=[1])
        self.catalog.create_table(TABLE, schema, f"file://{folder}", properties={"gc.enabled": "false"})
        self.create_table(**EAGER)
        for n in range(3):
            self.append([{"n": n, f"new{n}": True, "count": n / 2}])
        files = set(folder.glob("*/braid-*"))
        time.sleep(1)
        table = self.load(TABLE)
        self.assertEqual((table.schema().identifier_field_ids, len(table.snapshots())), ([1], 3))
        self.assertEqual([row["_overflow"] for row in self.by_pyiceberg(TABLE)], [None, '{"count":0.5}', None])
        self.assertEqual(set(folder.glob("*/braid-*")), files)
        self.assertNotIn("write.metadata.delete-after-commit.enabled", table.properties)

    def test_after_a_rollback_a_reset_adds_exactly_the_rows_that_it_has_removed(self):
        self.create_table()
        self.append([{"n": 0}, {"n": 1}])
        good = self.load(TABLE).current_snapshot().snapshot_id
        self.append([{"n": 2}, {"n": 3}])
        self.assertEqual(self.load(TABLE).properties["write.metadata.delete-after-commit.enabled"], "true")
        self.load(TABLE).manage_snapshots().rollback_to_snapshot(good).commit()
        self.assertIn("rollback", str(self.append([{"n": 4}])["notes"]))
        self.assertEqual(self.numbers(TABLE), [0, 1, 4])
        for _ in range(2):
            self.braid("connect", "reset", "sensors", "--to", "earliest")
            self.drained("sensors")
            self.assertEqual(self.numbers(TABLE), [0, 1, 2, 3, 4])


class LikeS3Tables(IcebergCase):
    """The mock checks signatures by botocore, chooses the table's location, and vends short-lived credentials."""

    PREFIX = "arn%3Aaws%3As3tables%3Aeu-west-1%3A1%3Abucket%2Flake"

    def answer(self, request):
        signed = re.search("SignedHeaders=(.*), Signature=(.*)", request.headers["Authorization"])
        headers = {name: request.headers[name] for name in signed[1].split(";")}
        same = AWSRequest(request.method, self.catalog.url + request.path, headers, request.body)
        same.context["timestamp"] = headers["x-amz-date"]
        signer = SigV4Auth(Credentials("AKID", "signing-secret"), "s3tables", "eu-west-1")
        if signer.signature(signer.string_to_sign(same, signer.canonical_request(same)), same) != signed[2]:
            return 403, {"message": "the signature does not match"}
        if "/config" in request.path:
            return {"overrides": {"prefix": self.PREFIX}}
        if request.method == "POST":
            self.change(json.loads(request.body))
        if not self.table:
            return 404, {}
        self.assertEqual(request.headers["X-Iceberg-Access-Delegation"], "vended-credentials")
        self.vended += request.method == "GET"
        keys = {"s3.access-key-id": "VENDED", "s3.secret-access-key": "x", "s3.session-token": f"token-{self.vended}"}
        keys["s3.session-token-expires-at-ms"] = str(int(time.time() * 1000) + 1000)
        return {
            "metadata": self.table,
            "config": {"s3.endpoint": self.bucket.url},
            "storage-credentials": [{"prefix": "s3://other", "config": {}}, {"prefix": "s3://old", "config": keys}],
        }

    def change(self, request):
        if "schema" in request:
            self.assertNotIn("location", request)
            last = max(map(int, re.findall(r'id": (\d+)', json.dumps(request["schema"]))))
            self.table = {"format-version": 2, "table-uuid": "u", "location": "s3://old/chosen", "snapshots": []}
            self.table |= {"last-sequence-number": 0, "last-column-id": last, "current-snapshot-id": -1}
            self.table |= {"current-schema-id": 0, "schemas": [request["schema"]], "default-spec-id": 0}
            self.table |= {"partition-specs": [request["partition-spec"]]}
        for update in request.get("updates", []):
            if snapshot := update.get("snapshot"):
                self.table["snapshots"].append(snapshot)
                self.table["current-snapshot-id"] = snapshot["snapshot-id"]
                self.table["last-sequence-number"] = snapshot["sequence-number"]

    def test_it_signs_its_requests_and_renews_vended_credentials(self):
        self.begin()
        self.table, self.vended = {}, 0
        self.catalog, self.bucket = StandIn(self, self.answer), StandIn(self)
        self.store = {"store": "catalog", "region": "eu-west-1", "user": "AKID", "secret": "signing-secret"}
        self.store |= {"catalog.url": self.catalog.url, "catalog.signing_name": "s3tables"}
        self.store |= {"catalog.warehouse": "arn:aws:s3tables:eu-west-1:1:bucket/lake", "columns": "n long"}
        self.assertIn("does not match", self.probe(self.table_settings(secret="another")))
        self.create_table()
        for n in range(2):
            self.append([{"n": n}])
            time.sleep(0.6)
        self.assertEqual(self.table["snapshots"][-1]["summary"]["total-records"], "2")
        files = [it for it in self.bucket.posted() if it.path.startswith("/old/chosen/data/")]
        self.assertTrue(all("Credential=VENDED/" in it.headers["Authorization"] for it in self.bucket.posted()))
        self.assertEqual(len({it.headers["x-amz-security-token"] for it in files}), 2)
