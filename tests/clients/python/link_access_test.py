# Braid, Apache-2.0.
"""Who may open a link and what it may carry; how links are declared; and what a broken peer can do."""

import base64
import json
import os
import re
import signal
import socket
import subprocess

import launch
import yaml
from broker import HOST, eventually
from link_case import LinkCase, numbers
from tls_case import PATIENCE_S, receive

PASSWORD = "long enough for a test"


class WithLogin(LinkCase):
    HAS_TLS = True

    def setUp(self):
        super().setUp()
        self.cloud, self.edge = self.node(1, "security.authentication=required"), self.node(1)
        self.secret = self.edge.directory / "password"
        self.secret.write_text(PASSWORD + "\n")
        self.start(self.cloud, self.edge)
        self.login = {
            "BRAID_USER": "admin",
            "BRAID_PASSWORD": re.search(r"admin has the password (\w+)", self.cloud.text())[1],
        }
        self.cloud.braid("user", "set", "admin", "--password-file", self.secret)
        self.login["BRAID_PASSWORD"] = PASSWORD
        self.edge.braid("user", "create", "admin", "--password-file", self.secret, "--role", "administrator")
        self.url = f"https://localhost:{self.cloud.tls_ports['http']}"
        self.ca = "--remote-ca", self.cloud.authority.certificate

    def user(self, name, *options):
        self.cloud.braid("user", "create", name, "--password-file", self.secret, *options)

    def allow(self, user, operations, resource):
        self.cloud.braid("acl", "allow", f"user:{user}", operations, resource)

    def link(self, *options, to=None):
        self.edge.braid("link", "create", "cloud", "--replace", "--to", to or self.url, *options)

    def fails_with(self, words):
        self.state(lambda link: any(words in (it["error"] or "") for it in (link, link["push"], link["pull"])))


class Access(WithLogin):
    def test_a_proxy_can_require_a_login(self):
        self.user("plant")
        proxy = self.line(self.cloud.tls_ports["http"], is_proxy=True)
        proxy.login = f"guest:{PASSWORD}"
        options = "--live", "a", "--user", "plant", "--password-file", self.secret, *self.ca
        options += "--proxy", f"http://{HOST}:{proxy.port}"
        self.link(*options)
        self.fails_with("407 Proxy Authentication Required; give the link a proxy_user")
        self.link(*options, "--proxy-user", "guest", "--proxy-password-file", self.secret)
        self.connected()
        self.link(*options, "--proxy-user", "guest", "--keep-alive", "20s")
        self.assertNotIn(PASSWORD, json.dumps(self.connected()) + self.edge.tries("export").stdout)

    def test_a_pulled_topic_that_is_missing_has_an_error_and_no_lag(self):
        self.user("plant")
        self.allow("plant", "read", "topic:commands")
        self.link("--pull", "commands", "--user", "plant", "--password-file", self.secret, *self.ca)
        self.fails_with("the topic 'commands' does not exist")
        self.assertRegex(self.edge.tries("link", "list").stdout, r"connected +\S+ +0 +unknown")

    def test_tls_and_the_password_are_checked(self):
        self.user("plant")
        login = "--push", "sensors", "--user", "plant", "--password-file", self.secret
        self.link(*login, "--remote-ca", self.edge.authority.certificate)
        self.fails_with("certificate is refused")
        self.link(*login, to=self.url.replace("https", "http"))
        self.fails_with("whether it requires https")
        self.link("--push", "sensors", *self.ca)
        self.fails_with("authentication is required")
        self.link("--push", "sensors", "--user", "plant", *self.ca)
        self.fails_with("authentication failed")
        proxy = self.line(self.cloud.tls_ports["http"], is_proxy=True)
        self.link(*login, *self.ca, "--proxy", f"http://{HOST}:{proxy.port}")
        link = self.connected()
        self.assertEqual(link["site"], "plant")
        self.assertEqual(proxy.requests, [f"CONNECT localhost:{self.cloud.tls_ports['http']} HTTP/1.1"])
        self.assertNotIn(PASSWORD, json.dumps(link) + self.edge.text() + self.edge.tries("export").stdout)
        self.cloud.braid("user", "disable", "plant")
        self.fails_with("authentication failed")

    def test_a_certificate_names_the_user(self):
        self.user("plant")
        self.cloud.settings += [f"tls.client_ca={self.cloud.authority.certificate}"]
        self.cloud.restart(by_force=False)
        identity = self.cloud.authority.issue("plant")
        self.link("--live", "a", *self.ca, "--remote-certificate", identity.certificate, "--remote-key", identity.key)
        self.assertEqual(self.connected()["site"], "plant")
        self.assertNotIn("PRIVATE KEY", json.dumps(self.edge.get("/api/v1/links")))

    def test_acls_apply_to_both_directions_and_to_the_name_of_the_site(self):
        self.user("plant")
        for topic in "sensors", "commands":
            self.cloud.braid("topic", "create", topic)
        self.produce(self.cloud, "commands", ["open"])
        options = "--push", "sensors", "--pull", "commands", "--user", "plant", "--password-file", self.secret, *self.ca
        self.link(*options, "--site", "other")
        self.fails_with("may not use the site name 'other'")
        self.link(*options)
        self.produce(self.edge, "sensors", ["21"])
        self.fails_with("no ACL allows writing to the topic 'sensors'")
        self.fails_with("no ACL allows reading the topic 'commands'")
        self.assertEqual((self.read(self.cloud, "sensors"), self.read(self.edge, "commands")), ([], []))
        self.allow("plant", "write", "topic:sensors")
        self.allow("plant", "read", "topic:commands")
        self.assert_values(self.cloud, "sensors", ["21"])
        self.assert_values(self.edge, "commands", ["open"])

        self.cloud.braid("acl", "deny", "user:plant", "write", "topic:sensors")
        self.produce(self.edge, "sensors", ["22"])
        self.fails_with("no ACL allows writing to the topic 'sensors'")
        self.assert_values(self.cloud, "sensors", ["21"])

    def test_a_site_of_a_tenant_stays_within_it(self):
        self.user("plant", "--tenant", "red")
        self.user("viewer", "--tenant", "blue")
        for user in "plant", "viewer":
            for resource in "topic:*", "mqtt:#":
                self.allow(user, "all", resource)
        self.produce(self.cloud, "commands", ["not for the tenant"])
        self.produce(self.cloud, "red.commands", ["open"])
        self.link(
            "--push",
            "sensors",
            "--pull",
            "commands",
            "--live",
            "#",
            "--user",
            "plant",
            "--password-file",
            self.secret,
            *self.ca,
        )
        self.produce(self.edge, "sensors", ["21"])
        self.assert_values(self.cloud, "red.sensors", ["21"])
        self.assert_values(self.edge, "commands", ["open"])
        self.assertNotIn("sensors", self.cloud.topics())

        stranger = self.subscriber(self.cloud, "#", "stranger", "viewer", PASSWORD)
        own = self.subscriber(self.cloud, "chat/a", "own", "plant", PASSWORD)
        device = self.paho(self.edge, "device", "admin", PASSWORD)
        eventually(lambda: device.publish("chat/a") == 0, pause_s=0.05)
        self.assertEqual(own.next(), ("chat/a", "x"))
        self.assertEqual(device.publish("news/b"), 0x10)
        self.assertTrue(stranger.messages.empty())

    def test_apply_manages_links_and_their_secrets(self):
        self.user("plant")
        self.allow("plant", "all", "topic:*")
        file = self.edge.directory / "links.yaml"
        declared = {
            "name": "cloud",
            "to": self.url,
            "user": "plant",
            "password": f"${{file:{self.secret}}}",
            "ca": f"${{file:{self.cloud.authority.certificate}}}",
            "push": ["sensors", "alarms"],
            "priority": {"alarms": 5},
            "rate": "1MB",
        }

        def apply(links, *options):
            file.write_text(json.dumps({"links": links}))
            done = self.edge.tries("apply", "-f", file, *options)
            return done.stdout + done.stderr

        self.assertIn("created link cloud", apply([declared]))
        self.connected()
        self.assertNotIn("link cloud", apply([declared]))
        self.assertIn("a secret must be a reference", apply([declared | {"password": PASSWORD}]))
        self.assertIn("priority: 'other' is neither pushed nor pulled", apply([declared | {"priority": {"other": 1}}]))

        self.secret.write_text("another password, which is wrong\n")
        self.assertIn("updated link cloud", apply([declared]))
        self.fails_with("authentication failed")
        self.secret.write_text(PASSWORD)
        apply([declared])
        exported = yaml.safe_load(self.edge.tries("export", "links").stdout)["links"]
        self.assertIn("updated link cloud", apply([exported[0] | {"rate": "2MB"}]))
        self.assertEqual(self.connected()["definition"]["rate"], "2MB")
        self.assertIn("deleted link cloud", apply([], "--prune"))


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def text(value):
    return varint(len(value)) + value


def frame(kind, body):
    return bytes([kind]) + text(body)


HELLO = frame(
    0, b"\2" + text(b"cluster") + text(b"link") + text(b"broken") + b"\0\0" + varint(2 * 15_000) + b"\0\0\0\0"
)
OPEN = frame(4, b"\1" + text(b"sensors") * 2 + b"i" * 16 + b"\0\2\0")


class BrokenPeers(LinkCase):
    def websocket(self):
        connection = self.enterContext(socket.create_connection((HOST, self.cloud.ports["http"]), PATIENCE_S))
        connection.sendall(
            b"GET /link HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: braid-link\r\n"
            b"Sec-WebSocket-Key: " + base64.b64encode(os.urandom(16)) + b"\r\n\r\n"
        )
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += receive(connection, 1)
        self.assertIn(b" 101 ", head)
        return connection

    def exchange(self, connection, payload, awaited_kind):
        connection.sendall(
            b"\x82\xfe" + len(payload).to_bytes(2, "big") + bytes(4) + payload
            if len(payload) > 125
            else bytes([0x82, 128 | len(payload)]) + bytes(4) + payload
        )
        while True:
            size = receive(connection, 2)[1]
            answer = receive(connection, int.from_bytes(receive(connection, 2), "big") if size == 126 else size)
            if answer[0] == awaited_kind:
                return answer

    def test_a_malformed_frame_closes_the_link_with_a_clear_error_and_loses_nothing(self):
        self.pair()
        self.link("--push", "sensors")
        self.produce(self.edge, "sensors", numbers(0, 10))
        self.assert_values(self.cloud, "sensors", numbers(0, 10))
        batch = frame(7, b"\1\0\0\2\0\0\0" + text(b"not a record batch" * 5))
        for steps, sent, error in [
            (0, b"\x63\0", "unknown frame type 99"),
            (0, b"\0\xff\xff\xff\x7f", "and the limit is 65536"),
            (0, frame(0, b"\2\x7f"), "a frame of type 0 is malformed"),
            (0, OPEN, "the first frame is no greeting"),
            (1, HELLO, "a frame of type 0 is not expected now"),
            (1, frame(4, b"\1" + text(b"a/b") * 2 + b"i" * 16 + b"\0\2\0"), "an invalid topic or partition"),
            (1, OPEN + batch, "before its stream's position"),
            (2, batch, "a record batch is malformed"),
        ]:
            with self.subTest(error):
                connection = self.websocket()
                for request, answer in [(HELLO, 1), (OPEN, 5)][:steps]:
                    self.exchange(connection, request, answer)
                self.assertIn(error.encode(), self.exchange(connection, sent, 2))
                self.assertLess(len(receive(connection, 100)), 100)
        self.cloud.says("protocol error: unknown frame type 99")
        self.produce(self.edge, "sensors", numbers(10, 20))
        self.assert_values(self.cloud, "sensors", numbers(0, 20))

    def test_a_silent_line_is_noticed_by_both_sides(self):
        self.pair()
        self.link("--push", "sensors", "--keep-alive", "300ms")
        self.connected()
        for frozen, other in (self.cloud, self.edge), (self.edge, self.cloud):
            frozen.freeze()
            other.says("nothing has arrived for 900ms")
            frozen.process.send_signal(signal.SIGCONT)
            self.produce(self.edge, "sensors", ["x"])
            self.awaited(self.cloud, "sensors", 1 if frozen is self.cloud else 2)

    def test_invalid_definitions_and_disabled_links_are_explained(self):
        self.pair(cloud=["extensions.links.enabled=false"])
        for options, error in [
            (["--to", "ftp://x", "--push", "a"], "to: expected https://HOST"),
            (["--to", "http://x"], "a link requires push, pull or live"),
            (["--to", "http://x", "--push", "a/b"], "push: 'a/b'"),
            (["--to", "http://x", "--live", "$SYS/#"], "do not cross links"),
            (["--to", "http://x", "--push", "a", "--rate", "fast"], "rate: expected"),
            (["--to", "https://x", "--push", "a", "--remote-ca", self.edge.log], "ca "),
        ]:
            with self.subTest(error):
                self.assertIn(error, self.edge.tries("link", "create", "cloud", *options).stderr)
        self.assertEqual(self.edge.topics(), set())
        self.link("--push", "sensors")
        self.assertIn(
            "exists already", self.edge.tries("link", "create", "cloud", "--to", "http://x", "--push", "a").stderr
        )
        self.state(lambda link: "extensions.links.enabled" in (link["error"] or ""))


class Demo(LinkCase):
    def test_the_demo_shows_a_cut_and_the_catch_up(self):
        # The edge's ports are those of the cloud plus 100.
        ports = eventually(
            lambda: (it := launch.Ports()) and all(launch.is_free(port + 100) for port in it.numbers) and it
        )
        settings = [
            f"--set=listeners.{name}.port={port}"
            for name, port in zip(("mqtt", "kafka", "amqp", "http"), ports.numbers, strict=True)
        ]
        demo = self.enterContext(
            subprocess.Popen(
                [os.environ["BRAID_BINARY"], "demo", "--edge", *settings],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
        )
        self.addCleanup(demo.kill)
        said = ""
        for line in demo.stdout:
            said += line
            if "caught up" in line or "has stopped" in line:
                break
        demo.send_signal(signal.SIGINT)
        self.assertRegex(said, "(?s)link: connected.*line is cut.*link: connecting.*line is back.*caught up, with 0 ")
        self.assertEqual(demo.wait(PATIENCE_S), 0)
        self.assertTrue(
            launch.is_free(ports.numbers[0] + 100) or socket.socket().connect_ex((HOST, ports.numbers[0] + 100))
        )
