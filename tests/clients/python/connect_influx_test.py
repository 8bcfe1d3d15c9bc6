# Braid, Apache-2.0.
#
# The line protocol, as InfluxDB and VictoriaMetrics read it.
import base64
import json
import urllib.parse

import web_databases
from broker import HOST, eventually
from connect_case import free_port
from connect_web_case import StandIn, WebCase, ask

LOGIN = {"u": "braid", "p": "a pass:word"}


class InfluxDb(WebCase):
    def setUp(self):
        self.server = web_databases.InfluxDb()
        self.addCleanup(self.server.remove)
        self.url, self.rows = self.server.url, self.server.rows

    def test_each_point_is_there_once_when_it_was_killed(self):
        self.begin(partitions=3)
        self.assertIn("401", self.probe(self.example_settings("influxdb", url=self.url, password="wrong")))
        self.assertIn("not found", self.probe(self.example_settings("influxdb", url=self.url, database="other")))
        self.assert_gives_up_on_a_frozen_server("influxdb", filter="false")
        name = self.run_example("influxdb", url=self.url, compression="gzip")
        self.kill_the_target(name, "sensors", self.server, lambda: [each["n"] for each in self.rows("SELECT n FROM readings")], once=True)

    def test_names_types_and_times_arrive_as_they_were(self):
        self.begin()
        odd = {"time": "2031-05-01T14:00:00.25+02:00", "a b,c=d": 'say "x\\" ,y', "ok": True, "n": 2**62, "t": 21, "deep": {"a": [1]}, "none": None}
        bad = [("k", '{"time": 1700000005, "t": "warm"}'), ("k\nreadings t=1", '{"time": 1700000005, "t": 1}'), ("k\\", '{"time": 1700000005, "t": 1}'), ("k", '{"time": 1700000005, "n": 0.5}'),
               ("k", '{"time": 1700000005}'), ("k", '{"t": 1}'), ("k", '{"time": 1e18, "t": 1}'),
               ("k", '{"time": 5, "t": 1}'), ("k", '{"time": 1700000005, "text": "a\\nb"}')]
        self.produce("sensors", [("a b,c=d\\é", json.dumps(odd)), ("k", '{"time": 1700000001.5, "t": 21.5}'), *bad])
        name = self.run_example("influxdb", url=self.url, time="${payload.time}", time_unit="s", measurement="a, b=${topic}")
        self.assertEqual([{name: value for name, value in row.items() if value is not None} for row in self.rows('SELECT * FROM "a, b=sensors"')], [
            {"time": 1700000001_500_000_000, "id": "k", "t": 21.5},
            {"time": 1935403200_250_000_000, "id": "a b,c=d\\é", "a b,c=d": odd["a b,c=d"], "ok": True, "n": 2**62, "t": 21, "deep": '{"a":[1]}'}])
        dead = dict(self.dead_letters(name, len(bad)))
        self.assertEqual(set(dead), {value.encode() for _, value in bad})
        self.assertIn("conflict", dead[bad[0][1].encode()])

    def test_other_servers_get_the_same_lines_at_their_own_paths(self):
        self.begin(readings=40)
        basic = "Basic " + base64.b64encode(b"braid:a pass:word").decode()
        for preset, path, login in (("influxdb2", "/api/v2/write?org=acme&bucket=plant&precision=ns", "Token a-token"),
                                    ("influxdb3", "/api/v3/write_lp?db=plant&precision=nanosecond", "Bearer a-token"),
                                    ("greptimedb", "/v1/influxdb/write?db=plant&precision=ns", basic), ("questdb", "/write?precision=n", None)):
            def pass_on(request):
                assert (request.path, request.headers["Authorization"]) == (path, login)
                return ask(f"{self.url}/write?db=plant&" + urllib.parse.urlencode(LOGIN), request.body)
            self.run_example(preset, url=StandIn(self, pass_on).url, measurement=preset)
            self.assertCountEqual([(each["id"], each["n"]) for each in self.rows(f"SELECT * FROM {preset}")], [(f"device-{n % 16}", n) for n in range(40)])


class QuestDb(WebCase):
    def test_points_of_one_millisecond_differ_in_their_microseconds(self):
        self.begin()
        self.produce("sensors", [("k", '{"t": 1}')] * 1500, timestamp=1_700_000_000_000)
        server = StandIn(self, lambda request: (204, ""))
        self.run_example("questdb", url=server.url)
        self.assertEqual(len({int(line.split()[-1]) // 1000 for each in server.requests for line in each.body.splitlines()}), 1500)


class VictoriaMetrics(WebCase):
    def test_the_example(self):
        port = free_port()
        url = f"http://{HOST}:{port}"
        self.serve(["victoria-metrics", f"-httpListenAddr={HOST}:{port}", f"-storageDataPath={self.scratch()}", "-memory.allowedBytes=100MB"], port)
        self.begin(readings=40)
        self.run_example("victoriametrics", url=url)
        def samples():
            ask(url + "/internal/force_flush")
            series = map(json.loads, ask(url + "/api/v1/export?match[]=readings_t")[1].splitlines())
            return sorted((value, each["metric"]["id"]) for each in series for value in each["values"])
        eventually(lambda: samples() == [(n, f"device-{n % 16}") for n in range(40)], samples)
