# Braid, Apache-2.0.
"""The state of the features that came with 0.1.0. Each class writes one feature's state with the released binary, and
checks it after a later binary has opened it.

The peer is a second broker with a link to the fixture's nodes. They have a link to it too, and mirror one of its
topics.
"""
import base64
import contextlib
import http.client
import json
import socket
import time

import fastavro

from broker import HOST, eventually
from released_data import PASSWORD
from rocketmq_wire import (
    GROUP_CONFIG,
    KEY,
    PULL,
    PUT_GROUP,
    QUERY_OFFSET,
    SEND,
    SEND_BACK,
    UPDATE_OFFSET,
    ask,
    signed,
)
from tls_case import PATIENCE_S

# The timers are due this long after they were set, which is after the writer has ended the nodes.
TIMER_S = 60


class Feature:
    def __init__(self, case, site):
        self.case, self.site, self.node = case, site, site.nodes[0]

    def values(self, topic, site=None):
        return [record.value().decode() for record in (site or self.site).read(topic)[0]]

    def awaits(self, topic, expected, site=None):
        eventually(lambda: self.values(topic, site) == expected, lambda: (topic, self.values(topic, site)), pause_s=0.1)

    def append(self, topic, *values, site=None, key=None):
        (site or self.site).produce(topic, [{"key": key, "value": value} for value in values])

    def write_without_peer(self):
        """Runs last, when the peer has stopped."""


class Streams(Feature):
    PRODUCER = (("Producer-Id", "writer"), ("Producer-Epoch", "0"), ("Producer-Seq", "0"))

    def request(self, method, key, body=None, headers=()):
        login = "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
        connection = http.client.HTTPConnection(self.node.host, self.node.ports["http"], PATIENCE_S)
        with contextlib.closing(connection):
            connection.request(method, "/streams/chat/" + key, body,
                               {"Authorization": login, "Content-Type": "text/plain", **dict(headers)})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def write(self):
        self.node.braid("topic", "create", "chat", "--partitions", "3")
        for method, key, body, headers in [
            ("PUT", "open", "one,", ()), ("POST", "open", "two,", self.PRODUCER),
            ("PUT", "closed", "all", [("Stream-Closed", "true")]),
            ("PUT", "deleted", "gone", ()), ("DELETE", "deleted", None, ()),
            ("PUT", "source", "shared,", ()), ("PUT", "fork", None, [("Stream-Forked-From", "/streams/chat/source")]),
            ("POST", "fork", "own", ()), ("DELETE", "source", None, ()),
        ]:
            self.case.assertIn(self.request(method, key, body, headers)[0], (200, 201, 204))

    def check(self):
        self.case.assertEqual(self.request("POST", "open", "two,", self.PRODUCER)[0], 204)
        self.request("POST", "open", "new")
        self.case.assertEqual([self.request("GET", key + "?offset=-1") for key in ("open", "closed", "fork")],
                              [(200, "one,two,new"), (200, "all"), (200, "shared,own")])
        self.case.assertEqual([self.request("POST", "closed", "more")[0], self.request("GET", "deleted")[0],
                               self.request("GET", "source")[0]], [409, 404, 410])


class Table(Feature):
    def rows(self):
        """Counts the rows of the data files that the current snapshot's manifests name."""
        def entries(location):
            with open(location.removeprefix("file://"), "rb") as file:
                return list(fastavro.reader(file))

        metadata = (self.node.get("/iceberg/v1/namespaces/braid/tables/meters") or {}).get("metadata", {})
        files = [entry["data_file"] for snapshot in metadata.get("snapshots", [])
                 if snapshot["snapshot-id"] == metadata["current-snapshot-id"]
                 for manifest in entries(snapshot["manifest-list"])
                 for entry in entries(manifest["manifest_path"]) if entry["status"] != 2]
        for each in files:
            with open(each["file_path"].removeprefix("file://"), "rb") as file:
                self.case.assertEqual(len(file.read()), each["file_size_in_bytes"])
        return sum(each["record_count"] for each in files)

    def write(self):
        self.node.braid("topic", "create", "meters")
        self.append("meters", '{"kwh": 1}', '{"kwh": 2}', '{"kwh": 3}')
        self.node.braid("table", "create", "meters", "--interval", "1s")
        eventually(lambda: self.rows() == 3, self.rows, pause_s=0.2)

    def check(self):
        self.append("meters", '{"kwh": 4, "phase": "a"}')
        eventually(lambda: self.rows() >= 4, self.rows, pause_s=0.2)
        columns = {each["column"]: each["type"] for each in self.node.braid("table", "describe", "meters")["columns"]}
        self.case.assertEqual((self.rows(), columns["kwh"], columns["phase"]), (4, "long", "string"))


class Links(Feature):
    """Each end of each link has a position. Some records still wait at the fixture's nodes."""

    def flows(self):
        own, peer = self.site, self.site.peer
        return {"own-push": (own, peer), "own-pull": (peer, own), "peer-push": (peer, own), "peer-pull": (own, peer)}

    def write(self):
        for name, edge, cloud in [("own", self.site, self.site.peer), ("peer", self.site.peer, self.site)]:
            for topic in (name + "-push", name + "-pull"):
                cloud.nodes[0].braid("topic", "create", topic)
                edge.nodes[0].braid("topic", "create", topic)
            edge.nodes[0].braid("link", "create", name, "--to", cloud.url, "--user", "admin", "--password-file", "-",
                                "--push", name + "-push", "--pull", name + "-pull", input=PASSWORD)
        for topic, (source, target) in self.flows().items():
            self.append(topic, "copied", site=source)
            self.awaits(topic, ["copied"], target)

    def write_without_peer(self):
        for topic in ("own-push", "peer-pull"):
            self.append(topic, "waiting")

    def check(self):
        for topic, (source, target) in self.flows().items():
            self.append(topic, "new", site=source)
            self.awaits(topic, ["copied", *["waiting"] * (source is self.site), "new"], target)


class Mirror(Feature):
    def write(self):
        self.site.peer.nodes[0].braid("topic", "create", "mirrored")
        self.append("mirrored", "copied", site=self.site.peer)
        self.node.braid("mirror", "create", "dr", "--from", self.site.peer.url, "--topics", "mirrored", "--interval",
                        "200ms", "--user", "admin", "--password-file", "-", input=PASSWORD)
        eventually(lambda: "mirrored" in self.node.topics())
        self.awaits("mirrored", ["copied"])

    def check(self):
        self.append("mirrored", "new", site=self.site.peer)
        self.awaits("mirrored", ["copied", "new"])
        refused = self.node.tries("produce", "mirrored", "refused", "--address", f"{HOST}:{self.node.ports['kafka']}")
        self.case.assertIn("mirror", refused.stderr)


class Actors(Feature):
    """released_data.TALLY is the script."""

    def write(self):
        for topic in ("clicks", "tallies"):
            self.node.braid("topic", "create", topic)
        self.append("clicks", "click", "click", key="ada")
        self.awaits("tallies", ["ada 1", "ada 2"])

    def write_without_peer(self):
        self.append("clicks", f"remind {TIMER_S * 1000}", key="ada")
        self.awaits("tallies", ["ada 1", "ada 2", "ada 3"])

    def check(self):
        before = ["ada 1", "ada 2", "ada 3", "ada reminded at 3"]
        self.awaits("tallies", before)
        self.append("clicks", "click", key="ada")
        self.awaits("tallies", [*before, "ada 4"])


class RocketMq(Feature):
    QUEUE = (("consumerGroup", "shipping"), ("topic", "parcels"), ("queueId", 0))

    def ask(self, code, body=b"", **fields):
        with socket.create_connection((HOST, self.node.ports["rocketmq"]), PATIENCE_S) as connection:
            answer = ask(connection, signed(code, body, **fields))
        self.case.assertEqual(answer["code"], 0, answer)
        return answer

    def write(self):
        self.node.braid("user", "secret-key", "ada", "--from-file", "-", input=KEY)
        self.node.braid("topic", "create", "parcels")
        self.node.braid("acl", "allow", "ada", "all", "topic:parcels")
        self.node.braid("acl", "allow", "ada", "all", "group:shipping")
        self.ask(PUT_GROUP, json.dumps({"groupName": "shipping", "retryMaxTimes": 5}).encode())
        sent = [self.ask(SEND, body, b="parcels", e=0)["extFields"] for body in (b"first", b"second", b"third")]
        self.ask(UPDATE_OFFSET, commitOffset=2, **dict(self.QUEUE))
        self.failed = [int(each["msgId"][-16:], 16) for each in sent]
        self.ask(SEND_BACK, group="shipping", offset=self.failed[0], delayLevel=-1)

    def write_without_peer(self):
        self.ask(SEND_BACK, group="shipping", offset=self.failed[1], delayLevel=5)  # This level is one minute.
        self.ask(SEND, b"timer", b="parcels", e=0, i=f"TIMER_DELAY_SEC\1{TIMER_S}\2")

    def check(self):
        self.case.assertEqual(json.loads(self.ask(GROUP_CONFIG, group="shipping")["body"])["retryMaxTimes"], 5)
        self.case.assertEqual(self.ask(QUERY_OFFSET, **dict(self.QUEUE))["extFields"]["offset"], "2")
        self.case.assertIn(b"third", self.ask(PULL, queueOffset=2, **dict(self.QUEUE))["body"])
        self.awaits("parcels", ["first", "second", "third", "timer"])
        self.awaits("_retry_shipping", ["second"])
        self.awaits("_dlq_shipping", ["first"])


class Inventory(Feature):
    def apply(self, owner, text, *options):
        answer = self.node.braid("apply", "-f", "-", "--owner", owner, *options, input=text)
        return {(each["action"], each["resource"]) for each in answer["changes"]}

    def write(self):
        self.apply("shop", "topics: [{name: declared}, {name: meters}]\nusers: [{name: till}]")
        self.apply("depot", "users: [{name: crane}]")

    def check(self):
        self.case.assertEqual(self.apply("shop", "# nothing", "--prune", "--delete-messages"),
                              {("delete", "topic declared"), ("delete", "user till")})
        self.case.assertEqual(self.apply("depot", "# nothing", "--prune"), {("delete", "user crane")})


FEATURES = [Streams, Table, Links, Mirror, Actors, RocketMq, Inventory]


def write_all(case, site):
    """Returns the time at which the first timer can be due."""
    features = [feature(case, site) for feature in FEATURES]
    for feature in features:
        feature.write()
    case.assertEqual(site.peer.nodes[0].stop(), 0)
    due = time.monotonic() + TIMER_S
    for feature in features:
        feature.write_without_peer()
    return due


def check_all(case, site):
    for feature in FEATURES:
        with case.subTest(feature.__name__):
            feature(case, site).check()
