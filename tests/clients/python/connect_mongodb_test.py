# Braid, Apache-2.0.
#
# The sink for MongoDB, against a stand-in; in the long suite against MongoDB. What arrives is read by PyMongo.
import datetime
import json
import pathlib
import sys
import unittest

import pymongo
from bson import Decimal128

from broker import HOST
from connect_case import reading
from databases import BROUGHT, PASSWORD, Database, DatabaseCase


class Mongo(Database):
    def __init__(self):
        self.prepare()
        both = self.with_key(self.identity)
        real = ["--dbpath", self.folder, "--bind_ip", HOST, "--port", self.port, "--nounixsocket", "--auth", "--tlsMode", "allowTLS",
                "--tlsCertificateKeyFile", both, "--tlsCAFile", self.authority.certificate, "--tlsAllowConnectionsWithoutCertificates"]
        stand_in = [sys.executable, pathlib.Path(__file__).with_name("mongodb_stand_in.py"), self.port, self.folder / "journal", both]
        super().__init__([BROUGHT / "mongodb/bin/mongod", *real] if BROUGHT else stand_in, self.port)
        self.start()
        if BROUGHT:
            with pymongo.MongoClient(HOST, self.port) as client:
                client.admin.command("createUser", "braid", pwd=PASSWORD, roles=["root"])

    def with_key(self, identity):
        return self.authority.write(f"{identity.serial}.both", b"".join(pathlib.Path(each).read_bytes() for each in identity[:2]))

    def connect(self):
        return pymongo.MongoClient(HOST, self.port, **({"username": "braid", "password": PASSWORD} if BROUGHT else {}))

    def settings(self):
        return {"uri": f"mongodb://{HOST}:{self.port}", "database": "shop"} | ({"user": "braid", "password": PASSWORD} if BROUGHT else {})


class Sink(DatabaseCase):
    TYPE, make_server = "mongodb", Mongo

    def sink_settings(self, name, **more):
        return super().sink_settings(name, collection=name, **more)

    def documents(self, collection):
        with self.server.connect() as client:
            return list(client.shop[collection].find())

    def make_unique(self, collection, field):
        with self.server.connect() as client:
            client.shop[collection].create_index(field, unique=True)

    def test_each_message_is_one_document_however_often_it_is_read(self):
        whole = {"n": 2**40, "f": 0.5, "ok": True, "no": None, "s": "grüße", "in": {"list": [1, {"a": "b"}]}}
        self.produce(self.topic("plain"), [json.dumps(whole)] * 2, timestamp=1700000000123)
        self.drained(self.apply(self.sink_settings("plain", time_field="at")))
        self.read_again("plain")
        at = datetime.datetime(2023, 11, 14, 22, 13, 20, 123000)
        self.assertEqual(self.documents("plain"), [whole | {"_id": f"plain/0/{n}/1700000000123", "at": at} for n in range(2)])
        self.assertEqual(self.status("plain")["dead_letters"], 0)

    def test_fields_take_any_bytes(self):
        self.sink("raw", [("k", b"\xff\0")], id="${key}", fields={"raw": "${payload}", "n": "${offset}"})
        self.assertEqual(self.documents("raw"), [{"_id": "k", "raw": b"\xff\0", "n": 0}])

    def test_its_library_leaves_no_file_in_shared_memory(self):
        self.assertEqual(self.probe(self.sink_settings("tidy")), "")
        self.assertFalse(pathlib.Path(f"/dev/shm/mongoc-{self.broker.process.pid}").exists())

    def test_an_id_replaces_in_order_and_a_tombstone_deletes(self):
        self.sink("stock", [("a", '{"after": {"n": 1, "old": 1}}'), ("b", '{"after": {"n": 2}}'), ("a", '{"after": {"n": 3}}'), ("b", None),
                            ("c", '{"after": {"n": 4}}'), ("c", '{"after": null}')], id="${key}", document="${payload.after}")
        self.assertEqual(self.documents("stock"), [{"_id": "a", "n": 3}])

    def test_a_payload_that_is_no_object_deletes_nothing(self):
        odd = ['{"after": {"n": 2', "21.5", ""]
        self.sink("kept", [("a", each) for each in ['{"after": {"n": 1}}', *odd]], id="${key}", document="${payload.after}")
        self.assertEqual(self.documents("kept"), [{"_id": "a", "n": 1}])
        self.assertEqual([value.decode() for value, _ in self.dead_letters("kept", 3)], odd)

    def test_long_ids_stay_apart(self):
        self.sink("wide", [json.dumps({"id": each}) for each in (2**64 - 1, 2**64 - 2, {"of": 2**64 + 1}, 2**63 - 1)], id="${payload.id}")
        self.assertEqual([each["_id"] for each in self.documents("wide")],
                         [Decimal128(str(2**64 - 1)), Decimal128(str(2**64 - 2)), {"of": Decimal128(str(2**64 + 1))}, 2**63 - 1])
        self.sink("parts", ["{}", json.dumps({"id": 2**64}), '{"id": 1}'], id="d-${payload.id}")
        self.assertEqual([each["_id"] for each in self.documents("parts")], [f"d-{2**64}", "d-1"])

    def test_a_publisher_gets_no_operator_in(self):
        self.sink("hostile", map(json.dumps, [{"id": 1, "doc": {"n": 1}}, {"id": {"$ne": None}}, {"id": 1, "doc": {"$set": {"n": 2}}}]),
                  id="${payload.id}", document="${payload.doc}")
        self.assertEqual(self.documents("hostile"), [{"_id": 1, "n": 1}])
        self.assertEqual([" begins with $" in reason for _, reason in self.dead_letters("hostile", 2)], [True, True])

    def test_bad_documents_become_dead_letters_and_their_neighbours_arrive(self):
        values = ['{"n": 1}', '{"n": 1}', "not JSON", '{"n": 2}', '{"n": 9, "a\\u0000b": 1}', '{"n": 2}', '{"n": 3}']
        for name, more in (("inserted", {}), ("replaced", {"id": "${offset}"})):
            self.make_unique(name, "n")
            self.sink(name, values, **more)
            self.assertCountEqual([each["n"] for each in self.documents(name)], [1, 2, 3])
            letters = dict(self.dead_letters(name, 4))
            self.assertCountEqual(letters, [values[each].encode() for each in (1, 2, 4, 5)])
            self.assertIn("duplicate key", letters[b'{"n": 2}'])

    def test_tls_checks_the_server(self):
        self.assertRegex(self.probe(self.sink_settings("secured", **self.server.tls(ca=self.server.stranger.certificate))), "(?i)certificate")
        self.assertNotIn("hidden", self.probe(self.sink_settings("secured", uri="mongo://a:hidden@b")) or "hidden")

    @unittest.skipUnless(BROUGHT, "the stand-in has no users")
    def test_passwords_and_certificates_log_in(self):
        self.assertIn("Authentication failed", self.probe(self.sink_settings("certified", password="wrong")))
        with self.server.connect() as client:
            client["$external"].command("createUser", "CN=certified", roles=[{"role": "readWrite", "db": "shop"}])
        self.sink("certified", ["{}"], uri=self.server.settings()["uri"] + "/?authMechanism=MONGODB-X509", user="", password="",
                  **self.server.tls(certificate=self.server.with_key(self.server.client)))
        self.assertEqual(len(self.documents("certified")), 1)

    def test_a_frozen_server_is_given_up_within_the_timeout(self):
        self.sink("frozen", ['{"n": 0}'], timeout="1s")
        self.assert_gives_up_on_frozen_server("frozen", '{"n": 1}', "timeout")
        self.assertEqual([each["n"] for each in self.documents("frozen")], [0, 1])

    def test_kill_the_target(self):
        self.sink("loaded", partitions=4, tasks=2)
        self.kill_the_target("loaded", "loaded", self.server, lambda: [each["n"] for each in self.documents("loaded")], once=True)

    def test_each_example_runs(self):
        self.produce(self.topic("sensors"), map(reading, range(20)))
        where = {"user": None, "password": None, "from.start": "earliest"} | self.server.settings()
        self.drained(self.example("mongodb", **where))
        self.drained(self.example("documentdb", **where, **{"tls.ca": self.server.authority.certificate}))
        self.assertCountEqual([each["n"] for each in self.documents("readings")], range(20))
        self.assertCountEqual([each["n"] for each in self.documents("devices")], range(4, 20))
