# Braid, Apache-2.0.
"""What the tests of streams share: a node, plain HTTP requests, and a reader of server-sent events."""

import base64
import collections
import http.client
import json
import signal

from link_case import LinkCase
from tls_case import PATIENCE_S

Answer = collections.namedtuple("Answer", "status headers body")
TEXT, JSON = {"Content-Type": "text/plain"}, {"Content-Type": "application/json"}
PASSWORD = "correct horse"


def basic(user):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()}


def producer(name, sequence, epoch=0):
    return {"Producer-Id": name, "Producer-Epoch": str(epoch), "Producer-Seq": str(sequence)}


def events_of(response):
    """Yields (name, data) until the connection ends."""
    name, data = None, []
    for raw in response:
        field, _, value = raw.decode().rstrip("\n").partition(":")
        if field == "event":
            name = value.strip()
        elif field == "data":
            data.append(value.removeprefix(" "))
        elif raw == b"\n" and name:
            yield name, "\n".join(data)
            name, data = None, []


class StreamsCase(LinkCase):
    def end(self, node):
        if node.process and node.process.poll() is not None:
            self.assertIn(node.process.returncode, (0, -signal.SIGKILL), node.text()[-3000:])
        super().end(node)

    def serve(self, *settings):
        self.at = self.broker(*settings)

    def serve_secured(self, *settings):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        self.serve("security.authentication=required", f"security.admin_password={PASSWORD}", *settings)

    def open(self, method, path, body=None, headers=None, node=None):
        node = node or self.at
        connection = http.client.HTTPConnection(node.host, node.ports["http"], PATIENCE_S)
        self.addCleanup(connection.close)
        connection.request(method, path, body.encode() if isinstance(body, str) else body, headers or {})
        return connection, connection.getresponse()

    def http(self, method, path, body=None, headers=None, node=None):
        connection, response = self.open(method, path, body, headers, node)
        answer = Answer(response.status, response.headers, response.read().decode())
        connection.close()
        return answer

    def expect(self, status, method, stream, body=None, headers=None, node=None):
        answer = self.http(method, "/streams/" + stream, body, headers, node)
        self.assertEqual(answer.status, status, answer.body)
        return answer

    def admin(self, method, path, body=None, user="admin", status=None):
        answer = self.http(method, path, body and json.dumps(body), JSON | (basic(user) if self.login else {}))
        self.assertTrue(answer.status == status if status else answer.status < 300, answer)
        return answer.body and json.loads(answer.body)

    def user(self, name, *allowed, **more):
        self.admin("POST", "/api/v1/users", {"name": name, "password": PASSWORD, **more})
        self.acls("add", *(f"allow user:{name} {each}" for each in allowed))
        return basic(name)

    def acls(self, change, *texts):
        fields = ("effect", "subject", "verb", "resource")
        if texts:
            self.admin("POST", "/api/v1/rules", {change: [dict(zip(fields, it.split(), strict=True)) for it in texts]})

    def whole_text(self, stream, headers=None, node=None, offset="-1"):
        text = ""
        while True:
            answer = self.expect(200, "GET", f"{stream}?offset={offset}", None, headers, node)
            text, offset = text + answer.body, answer.headers["Stream-Next-Offset"]
            if answer.headers["Stream-Up-To-Date"]:
                return text

    def follow(self, stream, query="offset=-1", headers=None, node=None):
        _, response = self.open("GET", f"/streams/{stream}?live=sse&{query}", None, headers, node)
        self.assertEqual(response.status, 200)
        return events_of(response)

    def restart(self, node=None):
        (node or self.at).kill()
        self.start(node or self.at)
