# Braid, Apache-2.0.
#
# Secrets and payloads reach only those who may have them, and the audit log says what has changed.
import http.server
import os
import pty
import subprocess
import threading

from broker import HOST, eventually
from secured import PASSWORD, basic
from tenant_case import TenantCase

CANARY = "4111-CANARY"
CONNECT = "/ext/connect/v1"


class Echo(http.server.BaseHTTPRequestHandler):
    """Refuses every request, and quotes it."""

    def do_POST(self):
        answer = f"{self.headers['Authorization']} ".encode() + self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(400)
        self.send_header("Content-Length", len(answer))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


class Disclosure(TenantCase):
    def setUp(self):
        super().setUp()
        self.secrets = self.broker.directory / "secrets"
        self.secrets.mkdir()
        self.start(f"extensions.connect.secrets={self.secrets}")
        self.topic("pay")
        server = http.server.HTTPServer((HOST, 0), Echo)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.url = f"http://{HOST}:{server.server_port}"

    def apply(self, password, path=""):
        text = f"name: siphon\ntype: webhook\nfrom.topics: pay\nurl: {self.url}{path}\n"
        text += f"user: ada\npassword: '{password}'\n"
        return self.http("POST", CONNECT + "/apply", {"text": text})

    def test_errors_that_quote_a_message_reach_only_administrators(self):
        self.user("watcher", roles=["monitoring"])
        self.apply("hunter2")
        self.admin("POST", "/ext/rules/v1/apply", {"text": 'name: sum\nsql: SELECT int(payload.card) AS n FROM "pay"\n'
                                                           'actions: [{publish: {name: sums}}]\n'})
        self.admin("POST", "/api/v1/topics/pay/messages", {"value": f'{{"card": "{CANARY}"}}'})
        paths = [f"{CONNECT}/connectors{rest}" for rest in ("", "/siphon", "/siphon/logs")]
        shown = eventually(lambda: CANARY in (text := str([self.admin("GET", each) for each in paths])) and text)
        for secret in ("hunter2", basic("ada", "hunter2")["Authorization"].split()[1]):
            self.assertNotIn(secret, shown + self.broker.text())
        for path in paths + ["/ext/rules/v1/rules", "/ext/rules/v1/rules/sum", "/healthz", "/metrics"]:
            status, answer = self.ask("watcher", "GET", path)
            self.assertIn(status, (200, 503), path)
            self.assertNotIn(CANARY, str(answer), path)
        self.assertNotIn(CANARY, self.broker.text())

    def test_a_stored_secret_is_not_sent_to_a_changed_url(self):
        self.apply("hunter2")
        self.assertEqual(self.apply("[hidden]")[0], 200)
        status, answer = self.apply("[hidden]", "/elsewhere")
        self.assertEqual(status, 400)
        self.assertIn("give it again", str(answer))

    def test_a_link_does_not_lead_out_of_the_folder_of_secrets(self):
        for folder in (self.secrets, self.broker.directory):
            (folder / "real").write_text("hunter2")
        (self.secrets / "inside").symlink_to("real")
        (self.secrets / "outside").symlink_to("../real")
        answers = [str(self.apply(f"${{file:{self.secrets / name}}}")) for name in ("inside", "outside")]
        self.assertEqual(["extensions.connect.secrets" in each for each in answers], [False, True], answers)

    def test_the_audit_log_names_what_has_changed(self):
        self.apply("hunter2")
        self.admin("POST", "/ext/rules/v1/apply",
                   {"text": 'name: swallow\nsql: SELECT * FROM "pay"\nactions: [drop]\n'})
        self.admin("PATCH", "/api/v1/topics/pay", {"config": {"retention.ms": "1000"}})
        self.braid("quota", "set", "max_queues=7", "--tenant", "red")
        self.braid("settings", "set", "mqtt.max_subscriptions", "9")
        words = ("siphon", "swallow", "retention.ms of topic:pay to 1000", "max_queues of the quota tenant=red to 7",
                 "mqtt.max_subscriptions")
        eventually(lambda: all(word in str(self.audit()) for word in words), self.audit)
        self.assertNotIn("hunter2", str(self.audit()))

    def test_escape_sequences_do_not_reach_a_terminal(self):
        hostile = "a\x1b]52;c;ZXZpbA==\x07\u009b2Jz"
        self.device("admin").send("pay/1", hostile, retain=True)
        channel = self.channel("admin")
        channel.queue_declare("q")
        environment = dict(os.environ, BRAID_USER="admin", BRAID_PASSWORD=PASSWORD,
                           BRAID_BROKER=f"{HOST}:{self.broker.ports['http']}")
        reading = ("consume", "pay", "--count", "1")
        for words in (("mqtt", "sub", "pay/#", "--count", "1"), reading, ("amqp", "get", "q"),
                      ("tail", "--queue", "q", "-f", "%v", "--count", "1")):
            ours, theirs = pty.openpty()
            with subprocess.Popen([self.broker.binary, *words], stdout=theirs, env=environment) as command:
                eventually(lambda c=command: channel.basic_publish("", "q", hostile) or c.poll() is not None,
                           pause_s=0.1)
            shown = os.read(ours, 10000)
            os.close(ours)
            os.close(theirs)
            self.assertNotRegex(shown, b"\x1b|\x07|\xc2\x9b", words)
            self.assertIn(b"2Jz", shown)
        self.assertEqual(self.braid(*reading).stdout, hostile + "\n")
