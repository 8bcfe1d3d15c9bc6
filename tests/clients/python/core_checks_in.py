# Braid, Apache-2.0.
"""The columns of the core matrix on the way in. Each check takes the test case and a class of core_entrances.

A record that must not arrive is followed by one that must, which is usually labelled "end".
"""

import json
import re
import urllib.parse

import core_readers
from core_entrances import routing_key
from core_scene import Scene, fresh, messages, wait

WRITE, READ = "allow write topic:{t}", "allow read topic:{t}"
SCHEMA = {"type": "object", "properties": {"label": {"not": {"const": "invalid"}}}}
FOREIGN_KEY = "elsewhere"  # no MQTT topic of the scene's topic


def send(entrance, name, label):
    entrance.scene.case.assertIsNone(entrance.send(name, label), f"'{label}' was refused")


def assert_denied(entrance, name, label):
    refusal = entrance.send(name, label)
    if entrance.denial:
        entrance.scene.case.assertEqual(refusal, entrance.denial, f"the answer to '{label}'")


def assert_stored(scene, *labels):
    scene.case.assertEqual(scene.labels_until(labels[-1]), list(labels))


def assert_waiting(entrance):
    """A sender that resends reports why it waits, and has given nothing up."""
    entrance.await_error()
    entrance.await_rejected(0)
    entrance.scene.case.assertEqual(entrance.scene.labels(), [])


def topic_acl(case, row):
    scene, only_names = row.create_topic(Scene(case)), "allow write mqtt:{t}/#"
    entrance = row(scene, only_names)
    assert_denied(entrance, scene.ada, "early")
    if row.resends:
        assert_waiting(entrance)
    scene.acls(entrance.user, add=[WRITE], remove=[only_names])
    send(entrance, scene.ada, "end")
    assert_stored(scene, *(["early"] if row.resends else []), "end")
    case.assertEqual(scene.labels("_dead_letters"), [])


def key_acl(case, row):
    for narrowing in "deny write mqtt:{t}/bob/#", "allow write mqtt:{t}/ada/#":
        scene = row.create_topic(Scene(case))
        entrance = row(scene, WRITE, narrowing)
        assert_denied(entrance, scene.bob, "forbidden")
        if not row.judges_each_record:
            assert_denied(entrance, scene.ada, "permitted, but not the whole topic")
            scene.acls(entrance.user, remove=[narrowing])
        send(entrance, scene.ada, "end")
        assert_stored(scene, "end")
        case.assertEqual(scene.labels("_dead_letters"), [])
        if row.resends:
            entrance.await_rejected(1)


def tenant(case, row):
    outside = Scene(case).create()
    scene = row.create_topic(Scene(case, fresh("n"), topic=outside.topic))
    send(row(scene, "allow write topic:*"), scene.ada, "inside")
    assert_stored(scene, "inside")
    case.assertEqual([each["key"] for each in messages(scene.exit, scene.full_topic)], [scene.ada])
    outside.write(outside.ada, "end")
    assert_stored(outside, "end")


def quota(case, row):
    scene = row.create_topic(Scene(case))
    entrance = row(scene, WRITE)
    scene.entry.braid("quota", "set", "max_disk_bytes=0", "--user", entrance.user)
    refusal = entrance.send(scene.ada, "too much")
    if row.acknowledges:
        case.assertIsNotNone(refusal, "a record beyond the quota was acknowledged")
    if row.resends:
        assert_waiting(entrance)
        scene.entry.braid("quota", "set", "max_disk_bytes=unlimited", "--user", entrance.user)
        assert_stored(scene, "too much")
    else:
        send(row(scene, WRITE), scene.ada, "end")
        assert_stored(scene, "end")


def assert_refused_or_dead_letter(entrance, label):
    """The record is not stored. Either its sender is told, or it becomes a dead letter that somebody notices."""
    scene, case = entrance.scene, entrance.scene.case
    refusal = entrance.send(scene.ada, label)
    if not entrance.is_will:  # a will can be refused with its CONNECT
        case.assertEqual(refusal is not None, entrance.tells, f"the answer to '{label}' is {refusal}")
    send(entrance, scene.ada, "end")
    assert_stored(scene, "end")
    dead_letters = entrance.dead_letter_topic()
    if refusal is not None:
        case.assertEqual(scene.labels(dead_letters), [])
        return
    case.assertEqual(scene.labels_until(label, dead_letters), [label])
    if dead_letters.endswith("_dead_letters"):
        wait(lambda: re.search("(?i)dead.letter", scene.health()), lambda: f"dead letters in '{scene.health()}'")


def validating(scene, action):
    schema = {"schemaType": "JSON", "schema": json.dumps(SCHEMA)}
    scene.admin("POST", f"/subjects/{scene.full_topic}-value/versions", schema)
    config = {"confluent.value.schema.validation": "true", "schema.payload.format": "bare"}
    return scene.create(config=config | {"schema.validation.action": action})


def schema(case, row):
    assert_refused_or_dead_letter(row(validating(Scene(case), "refuse"), WRITE), "invalid")


def schema_dlq(case, row):
    scene = validating(Scene(case), "dead-letter")
    scene.create(f"{scene.topic}-dlq")
    entrance = row(scene, WRITE)
    refusal = entrance.send(scene.ada, "invalid")
    send(entrance, scene.ada, "end")
    assert_stored(scene, "end")
    if not (row.is_will and refusal):
        case.assertIsNone(refusal)
        case.assertEqual(scene.labels_until("invalid", f"{scene.topic}-dlq"), ["invalid"])
    case.assertEqual(scene.labels("_dead_letters"), [])


def hook(case, row):
    # Dead letters stay in their tenant. The exchange amq.topic leads to no tenant's topics.
    scene = row.create_topic(Scene(case, None if row.tells else fresh("n"), hooked=True))
    entrance = row(scene, WRITE)
    send(entrance, scene.bob, "junk")
    assert_refused_or_dead_letter(entrance, "unwanted")


class Rules:
    """Rules that leave a mark on what they see: an output, or for a will, which has no outputs, a header."""

    def __init__(self, scene, row):
        self.scene, self.row, self.outputs = scene, row, f"{scene.topic}-out"
        scene.create(self.outputs)
        for kind, source in {"first": "{t}/+/1", "second": "{t}/+/2", "bare": "{t}", "all": "$topic/{t}"}.items():
            name = f"{scene.topic}-{kind}"
            output = {"publish": {"topic": self.outputs, "payload": "${payload}", "headers": {name: "fired"}}}
            action = {"set_headers": {name: "fired"}} if row.is_will else output
            scene.rule(name, source.format(t=scene.topic), action)

    def kinds(self, names):
        prefix = self.scene.topic + "-"
        return sorted(name.removeprefix(prefix) for name in names if name.startswith(prefix))

    def fired(self, entrance, names):
        """Sends a record with each name, and returns for each the kinds of the rules that have fired."""
        for name in names:
            send(entrance, name, name)
        send(entrance, f"{self.scene.topic}/end", "end")
        assert_stored(self.scene, *names, "end")
        topic = self.scene.topic if self.row.is_will else self.outputs
        self.scene.labels_until("end", topic)
        marks = {name: [] for name in [*names, "end"]}
        for each in messages(self.scene.exit, topic):
            marks[json.loads(each["value"])["label"]] += [header["name"] for header in each["headers"]]
        return {name: self.kinds(marks[name]) for name in names}


def rule(case, row):
    scene = row.create_topic(Scene(case))
    expected = {scene.ada: ["all", "first"]} | ({FOREIGN_KEY: ["all", "bare"]} if row.has_keys else {})
    if row.keeps_routing_keys:
        expected[FOREIGN_KEY] = ["all"]
    case.assertEqual(Rules(scene, row).fired(row(scene, WRITE), list(expected)), expected)


def assert_delivered(case, row, reader_class, spelling):
    scene = row.create_topic(Scene(case))
    entrance, reader = row(scene, WRITE), reader_class(scene, READ)
    names = {scene.bob: scene.bob} | ({FOREIGN_KEY: scene.topic} if row.has_keys else {}) | {scene.ada: scene.ada}
    for key in names:
        send(entrance, key, key)
    case.assertEqual(reader.read(scene.ada), list(names))
    case.assertEqual(reader.names, [spelling(name) for name in names.values()])


def subscriber(case, row):
    assert_delivered(case, row, core_readers.Subscription, str)


def binding(case, row):
    assert_delivered(case, row, core_readers.Binding, routing_key)


def retained(case, row):
    scene = row.create_topic(Scene(case))
    send(row(scene, WRITE, retain=True), scene.ada, "state")
    assert_stored(scene, "state")
    path = "/api/v1/mqtt/retained?" + urllib.parse.urlencode({"name": scene.ada})
    wait(lambda: scene.admin("GET", path)["messages"], "the retained message")
    reader = core_readers.Subscription(scene, READ)
    case.assertEqual((reader.read("state"), reader.names), (["state"], [scene.ada]))
    case.assertTrue(reader.client.last.retain)


def trace(case, row):
    scene = row.create_topic(Scene(case))
    rules, entrance = Rules(scene, row), row(scene, WRITE)

    def traced(key, user):
        query = entrance.trace_query(key) | {"payload": scene.value(key), "as": user}
        return scene.admin("GET", "/api/v1/trace?" + urllib.parse.urlencode(query))

    def reached(answer, kind):
        return [step["name"] for step in answer["steps"] if step["kind"] == kind and step["gets"]]

    names = {scene.ada: scene.ada}
    if row.has_keys:
        names[FOREIGN_KEY] = FOREIGN_KEY if row.keeps_routing_keys else scene.topic
    for key, fired in rules.fired(entrance, list(names)).items():
        answer = traced(key, entrance.user)
        case.assertEqual((answer.get("name"), answer.get("verdict")), (names[key], "stored"), answer)
        case.assertEqual((rules.kinds(reached(answer, "rule")), reached(answer, "topic")), (fired, [scene.topic]))
    case.assertEqual(traced(scene.ada, scene.user(*row.needs))["verdict"], "denied")


def copy(case, row):
    """The topic is the copy of a mirror that has not been promoted."""
    scene = Scene(case).mirror()
    entrance = row(scene, WRITE)
    refusal = entrance.send(scene.ada, "misdirected")
    if row.resends:
        assert_waiting(entrance)
    else:
        case.assertIsNotNone(refusal, "a record for a mirror's copy was acknowledged")
    scene.write(scene.ada, "end", node=scene.brokers.remote)
    assert_stored(scene, "end")
