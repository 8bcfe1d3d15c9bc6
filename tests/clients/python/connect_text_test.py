# Braid, Apache-2.0.
#
# What a publisher writes stays text in forms, XML and CSV, and all readers of JSON agree on what JSON is.
import csv
import json
import urllib.parse
import xml.etree.ElementTree

from connect_web_case import StandIn, WebCase

MARKUP = 'a&to=b <x y="1">\']]>\n+%ü'


class Bodies(WebCase):
    def setUp(self):
        self.begin()
        self.produce("sensors", [json.dumps({"text": MARKUP})])

    def request_of(self, name, url_suffix="", **settings):
        server = StandIn(self)
        self.drained(self.apply({"name": name, "type": "webhook", "from.topics": "sensors", "batch.time": "5ms",
                                 "url": server.url + url_suffix, **settings}))
        return server.posted()[0]

    def test_a_form_gets_no_other_field(self):
        form = {"content_type": "application/x-www-form-urlencoded", "body": "to=desk&text=${payload.text}"}
        fields = urllib.parse.parse_qs(self.request_of("form", **form).body.decode())
        self.assertEqual(fields, {"to": ["desk"], "text": [MARKUP]})
        self.assertEqual(self.request_of("raw", escape=False, **form).body.decode(), f"to=desk&text={MARKUP}")

    def test_xml_gets_no_other_element(self):
        body = '<m a="${payload.text}"><b>${payload.text}</b><c><![CDATA[${payload.text}]]></c></m>'
        root = xml.etree.ElementTree.fromstring(self.request_of("xml", content_type="text/xml", body=body).body)
        self.assertEqual([root.get("a"), *(each.text for each in root)], 3 * [MARKUP])

    def test_the_path_goes_before_the_query_of_the_url(self):
        self.assertEqual(self.request_of("query", "/hook?code=1", path="/${topic}").path, "/hook/sensors?code=1")


class Files(WebCase):
    def setUp(self):
        self.files = self.scratch()
        self.begin(f"extensions.connect.files={self.files}")

    def export(self, name, **settings):
        self.drained(self.apply({"name": name, "from.topics": "sensors", "path": name, "batch.time": "5ms"} | settings))
        return "".join(path.read_text() for path in sorted((self.files / name).glob("[!.]*")))

    def test_csv_escapes_formulas_and_never_numbers(self):
        formulas, harmless = ["=1+1", "+A1", "-A1", "@SUM(A1)", "\t=1"], ["-5", "+1.5", "a=b"]
        self.produce("sensors", [json.dumps({"s": each, "t": -2.5}) for each in formulas + harmless])
        for escapes, prefix in ((True, "'"), (False, "")):
            text = self.export(f"csv-{prefix and 'on'}", type="csv", columns="s, t double",
                               **({} if escapes else {"escape_formulas": False}))
            self.assertEqual(list(csv.reader(text.splitlines()))[1:],
                             [[each, "-2.5"] for each in [prefix + each for each in formulas] + harmless])

    def test_a_byte_order_mark_and_a_final_zero_byte_are_no_part_of_the_json(self):
        rule = {"name": "copy", "sql": 'SELECT payload.t AS t FROM "sensors" WHERE payload.t > 0',
                "actions": [{"publish": {"topic": self.topic("copies")}}]}
        self.assertEqual(self.http("POST", "/ext/rules/v1/apply", {"text": json.dumps(rule)})[0], 200)
        self.produce("sensors", [b'{"t":9}\0x', b'\xef\xbb\xbf{"t":1}', b'{"t":2}\0'])
        self.assertEqual([each.value() for each in self.records("copies", 2)], [b'{"t":1}', b'{"t":2}'])
        self.assertEqual(self.export("lines", type="jsonl"), '{"t":1}\n{"t":2}\n')
        self.assertEqual(self.export("cells", type="csv", columns="t long"), "t\n1\n2\n")
        self.assertEqual([self.status(each)["dead_letters"] for each in ("lines", "cells")], [1, 1])

    def test_tombstones_are_skipped_and_counted(self):
        self.produce("sensors", [("k", '{"t":1}'), ("k", None)])
        self.assertEqual(self.export("lines", type="jsonl"), '{"t":1}\n')
        status = self.status("lines")
        self.assertEqual((status["messages"], status["filtered"], status["dead_letters"]), (1, 1, 0))
