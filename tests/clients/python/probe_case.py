# Braid, Apache-2.0.
#
# A broker with tests/extensions/probe.cpp, which does what the words in a message say.
import urllib.error
import urllib.request

from broker import HOST, eventually
from extension_case import ExtensionCase, loading
from secured import basic
from tls_case import PATIENCE_S

REFUSED, NO_SUBSCRIBERS = 0x83, 0x10
# Larger than what sessions copy.
LARGE = "x" * 200_000


def ask(broker, path, body=None, headers=basic("admin")):
    request = urllib.request.Request(f"http://{HOST}:{broker.ports['http']}/ext/probe{path}",
                                     None if body is None else body.encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as error:  # of an entrance whose data node has gone
        return None, str(error)


class ProbeCase(ExtensionCase):
    def start(self, *settings):
        super().start(loading("probe"), *settings)

    def ask(self, *words, **options):
        return ask(self.broker, *words, **options)

    def noted(self, *lines):
        eventually(lambda: set(lines) <= set(self.ask("")[1].splitlines()), lambda: f"{lines} in {self.ask('')}")
