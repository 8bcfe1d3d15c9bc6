# Braid, Apache-2.0.
#
# What the tests of actors, supervision and policies share.
import pathlib
import urllib.error
import urllib.request

from broker import HOST, eventually
from extension_case import ExtensionCase, polled
from secured import basic
from tls_case import PATIENCE_S

ROOT = pathlib.Path(__file__).parents[3]


def ask_extension(broker, path, body=None, headers=None):
    """Returns the text of a successful answer, or the status of another."""
    request = urllib.request.Request(
        f"http://{HOST}:{broker.ports['http']}/ext/{path}", None if body is None else body.encode(), headers or {}
    )
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code


class ActorCase(ExtensionCase):
    def ask(self, path, body=None):
        return ask_extension(self.broker, path, body, basic("admin"))

    def listed(self, name):
        return next(it for it in self.admin("GET", "/api/v1/extensions")["extensions"] if it["name"] == name)

    def total(self, metric):
        return sum(value for name, value in self.metrics().items() if name.partition("{")[0] == metric)

    def reader(self, topic):
        eventually(lambda: self.http("GET", f"/api/v1/topics/{topic}")[0] == 200, f"the topic {topic}")
        return self.consumer(topic)

    def dead_letters(self, topic, count):
        """Returns the value of each, and its headers without their common prefix."""
        return [
            (it.value(), {name.removeprefix("__dlq.errors."): value.decode() for name, value in it.headers()})
            for it in polled(self.reader(topic), count)
        ]
