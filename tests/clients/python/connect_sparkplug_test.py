# Braid, Apache-2.0.
"""Rules and tables read the Sparkplug B messages that pysparkplug writes."""

import datetime
import json
import queue

import paho.mqtt.client as paho
import yaml
from pysparkplug import DataType, DBirth, DData, Metric, NBirth, NDeath

from broker import HOST, eventually
from connect_iceberg_case import IcebergCase, plain, values_of
from databases import Postgres

TIME_MS = 1_777_636_800_000
TIME = datetime.datetime.fromtimestamp(TIME_MS / 1000, datetime.UTC)
METRICS = {
    "Level": (DataType.INT32, -5),
    "Small": (DataType.INT8, -128),
    "Wide": (DataType.INT64, -(2**40)),
    "Count": (DataType.UINT32, 2**32 - 5),
    "Température": (DataType.FLOAT, 21.7),
    "Running": (DataType.BOOLEAN, True),
    "Mode": (DataType.STRING, "auto"),
    "Started": (DataType.DATETIME, TIME),
    "Steps": (DataType.INT16_ARRAY, (1, -2)),
}
EXPECTED = [(name, value) for name, (_, value) in METRICS.items()][:-2] + [("Started", TIME_MS), ("Steps", [1, -2])]


def metrics(has_names, first_alias=1):
    return tuple(
        Metric(TIME_MS, name if has_names else None, kind, value=value, alias=first_alias + number)
        for number, (name, (kind, value)) in enumerate(METRICS.items())
    )


class Sparkplug(IcebergCase):
    def setUp(self):
        self.begin()
        self.topic("spBv1.0", 4, **{"retention.ms": -1})
        self.received = queue.Queue()
        self.edge = paho.Client(protocol=paho.MQTTv5)
        self.edge.on_message = lambda _, __, message: self.received.put(message)
        self.edge.connect(HOST, self.broker.ports["mqtt"])
        self.edge.loop_start()
        self.addCleanup(self.edge.loop_stop)
        self.addCleanup(self.edge.disconnect)
        self.send("NBIRTH/gate", NBirth(TIME_MS, 0, ()))
        self.send("DBIRTH/gate/pump", DBirth(TIME_MS, 1, metrics(True)))

    def send(self, name, message):
        payload = message.encode(include_dtypes="BIRTH" in name)
        self.edge.publish(f"spBv1.0/plant/{name}", payload, 1).wait_for_publish(30)
        return payload

    def test_a_rule_that_is_newer_than_the_birth_has_names_and_subscribers_get_the_message_unchanged(self):
        sql = 'FOREACH payload.metrics DO item.name AS name, item.value AS value FROM "spBv1.0/+/DDATA/#"'
        rule = {"name": "metrics", "sql": sql, "actions": [{"publish": {"topic": "sensors"}}]}
        self.braid("rule", "apply", "-", input=yaml.safe_dump(rule))
        self.edge.subscribe("spBv1.0/+/DDATA/#")
        payload = self.send("DDATA/gate/pump", DData(TIME_MS, 2, metrics(False)))
        rows = [json.loads(each.value()) for each in self.records("sensors", len(METRICS))]
        self.assertEqual([(row["name"], row["value"]) for row in rows], EXPECTED)
        message = self.received.get(timeout=30)
        self.assertEqual((message.payload, getattr(message.properties, "UserProperty", [])), (payload, []))

    def test_a_table_has_a_row_for_each_metric_with_the_names_of_its_time(self):
        self.send("DDATA/gate/pump", DData(TIME_MS, 2, metrics(False)))
        self.send("DBIRTH/gate/pump", DBirth(TIME_MS, 3, metrics(True, 2)))
        self.send("DDATA/gate/pump", DData(TIME_MS, 4, metrics(False, 2)))
        self.send("NDEATH/gate", NDeath(TIME_MS, Metric(None, "bdSeq", DataType.UINT64, value=2**64 - 1)))
        self.edge.publish("spBv1.0/plant/NDATA/odd", "not Protobuf", 1).wait_for_publish(30)
        self.create_table(**{"from.topics": "spBv1.0"})
        rows = self.by_all()
        cells = [{"value": it} for _, it in EXPECTED[:5]] + [{"value_boolean": True}, {"value_text": "auto"}]
        cells += [{"value_time": plain(TIME)}, {"value_json": "[1,-2]"}]
        for sequence in (2, 4):
            data = [values_of(row) for row in rows if row["seq"] == sequence]
            self.assertCountEqual(
                [(it["name"], {key: it[key] for key in it if key.startswith("value")}) for it in data],
                list(zip(METRICS, cells, strict=True)),
            )
            self.assertEqual({(it["device_id"], it["timestamp"]) for it in data}, {("pump", plain(TIME))})
        self.assertEqual([row["_overflow"] for row in rows if row["_overflow"]], [f'{{"value":{2**64 - 1}}}'])
        self.assertEqual(len(rows), 4 * len(METRICS) + 3)

    def test_so_has_a_table_that_a_sql_sink_creates(self):
        server = Postgres()
        self.addCleanup(server.remove)
        self.send("DDATA/gate/pump", DData(TIME_MS, 2, metrics(False)))
        settings = {"name": "sql", "type": "postgresql", "from.topics": "spBv1.0", "table": "t", "auto_create": True}
        self.drained(self.apply(settings | server.settings()))
        query = "SELECT name, value FROM t WHERE message_type = 'DDATA' AND value IS NOT NULL"
        self.assertCountEqual(server.sql(query), [(name, str(value)) for name, value in EXPECTED[:5]])

    def test_the_rows_of_a_message_are_refused_together_and_a_rule_passes_the_names_on(self):
        server = Postgres()
        self.addCleanup(server.remove)
        server.sql("CREATE TABLE t (seq INT, name TEXT CHECK (seq <> 2 OR name <> 'Mode'))")
        settings = {"name": "sql", "type": "postgresql", "table": "t", "positions": "positions", "auto_create": True}
        self.apply(settings | server.settings())
        action = {"connector": {"name": "sql", "payload": "${payload}"}}
        rule = {"name": "pass", "sql": 'SELECT payload FROM "spBv1.0/+/DDATA/#"', "actions": [action]}
        self.braid("rule", "apply", "-", input=yaml.safe_dump(rule))
        for sequence in (2, 3):
            self.send("DDATA/gate/pump", DData(TIME_MS, sequence, metrics(False)))
        eventually(lambda: server.sql("SELECT 1 FROM t WHERE seq = 3"))
        self.assertCountEqual(server.sql("SELECT seq, name FROM t"), [("3", name) for name in METRICS])
