# Braid, Apache-2.0.
#
# What can be done to accounts, and by whom (docs/reference/security.md, "Users").
import os

import pika

from broker import HOST, eventually
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic, rule
from tenant_case import EVERYTHING, NOT_AUTHORIZED, Device, TenantCase
from tls_case import TlsCase, run


class Accounts(TenantCase):
    def test_an_import_leaves_users_with_a_role_alone(self):
        self.start()
        file = self.broker.directory / "passwords"
        file.write_text("admin:other\npump:other\n")
        run("mosquitto_passwd", "-U", file)
        ran = self.braid("user", "import", file)
        self.assertIn("admin", ran.stdout + ran.stderr)
        answer = self.admin("POST", "/api/definitions", {"users": [{"name": "admin", "password": "other", "tags": ""}]})
        self.assertIn("has a role", str(answer))
        self.assertEqual([self.paho(name, "other").code for name in ("admin", "pump")], [NOT_AUTHORIZED, 0])
        self.assertEqual(self.admin("GET", "/api/v1/users/admin")["roles"], ["administrator"])

    def test_a_deleted_or_disabled_user_does_not_return_by_certificate_or_key(self):
        key, keys = "00112233445566778899aabbccddeeff", self.broker.directory / "keys"
        keys.write_text(f"pump:{key}\n")
        self.start(f"tls.client_ca={self.ca}", f"tls.psk_file={keys}")
        context = self.context(self.authority.issue("pump"))

        def logs_in():
            by_key = run("mosquitto_pub", "-h", HOST, "-p", self.ports["mqtt"], "--psk", key, "--psk-identity", "pump",
                         "-t", "a", "-m", "1").returncode == 0
            self.assertEqual(self.paho(tls=context).code == 0, by_key)
            return by_key

        self.user("pump")
        for verb, expected in (("disable", False), ("enable", True), ("delete", False)):
            self.assertEqual(self.braid("user", verb, "pump", *["--yes"] * (verb == "delete")).returncode, 0)
            self.assertEqual(logs_in(), expected, verb)
        self.broker.restart(True)
        self.assertFalse(logs_in())
        self.user("pump")
        self.assertTrue(logs_in())

    def test_a_user_is_disconnected_everywhere_and_a_disabled_one_stays_out(self):
        self.start()
        bystander = self.device("red")
        for verb, code in (("disconnect", 0), ("disable", NOT_AUTHORIZED)):
            mqtt, amqp, kafka = self.paho("blue"), self.pika("blue"), self.kafka("blue")
            self.assertEqual(self.braid("user", verb, "blue").returncode, 0)
            mqtt.ends.get(timeout=PATIENCE_S)
            self.assertRaises(pika.exceptions.ConnectionClosedByBroker, amqp.sleep, PATIENCE_S)
            self.assertEqual(kafka.recv(1), b"")
            self.assertEqual(self.device("blue").code, code)
        self.assertEqual(self.ask("blue", "GET", "/api/v1/topics")[0], 401)
        self.assertEqual(bystander.send("a"), 0)
        self.braid("user", "enable", "blue")
        self.assertEqual(self.create_topic("blue", "t"), 201)

    def test_a_user_changes_its_own_password_only_with_the_present_one(self):
        self.start()
        token = {"Authorization": "Bearer " + self.admin("POST", "/api/v1/users/red/token")["token"]}
        self.assertEqual(self.http("POST", "/api/v1/session/password", {"password": "stolen"}, token)[0], 400)
        file = self.broker.directory / "new"
        file.write_text("a new one\n")
        ran = run(self.broker.binary, "user", "password", file, "--broker", f"{HOST}:{self.broker.ports['http']}",
                  env=dict(os.environ, BRAID_USER="red", BRAID_PASSWORD=PASSWORD))
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertEqual([self.http("GET", "/api/v1/session", None, basic("red", each))[0]
                          for each in (PASSWORD, "a new one")],
                         [401, 200])

    def test_the_administrator_of_a_tenant_manages_only_that_tenant(self):
        self.start()
        self.user("boss", tenant="red", roles=["administrator"])

        def status(*request):
            return self.ask("boss", *request)[0]

        self.assertEqual(status("POST", "/api/v1/users", {"name": "pump", "password": PASSWORD}), 201)
        self.assertEqual(status("POST", "/api/v1/rules", {"add": [rule("allow user:pump write mqtt:a/#")]}), 200)
        self.assertEqual([self.device("pump").send(name) for name in ("a/1", "b/1")], [0, NOT_AUTHORIZED])
        self.assertEqual([each["name"] for each in self.ask("boss", "GET", "/api/v1/users")[1]["users"]],
                         ["boss", "pump", "red"])
        self.assertEqual({each["subject"] for each in self.ask("boss", "GET", "/api/v1/rules")[1]["rules"]},
                         {"user:pump", "user:red"})
        before = self.admin("GET", "/api/definitions")
        for body in ({"roles": ["administrator"]}, {"roles": ["monitoring"]}, {"tenant": "blue"}, {"tenant": ""}):
            self.assertEqual(status("PATCH", "/api/v1/users/pump", body), 403, body)
            self.assertEqual(status("POST", "/api/v1/users", {"name": "new", **body}), 403, body)
        for text in ("user:pump alter cluster", "role:monitoring read topic:*", "* read topic:*",
                     "user:blue read topic:a",
                     "user:nobody read topic:a"):
            self.assertEqual(status("POST", "/api/v1/rules", {"add": [rule("allow " + text)]}), 403, text)
        for name in ("blue", "admin"):
            for method, rest, body in (("GET", "", None), ("PATCH", "", {"password": "mine"}), ("DELETE", "", None),
                                       ("POST", "/token", None), ("POST", "/disconnect", None)):
                self.assertEqual(status(method, f"/api/v1/users/{name}{rest}", body), 404)
        for request in (("PUT", "/api/users/x", {"tags": "administrator"}),
                        ("POST", "/api/v1/mosquitto", {"acl": "pattern #"}),
                        ("PUT", "/api/vhost-limits/red/max-queues", {"value": -1}), ("GET", "/metrics")):
            self.assertEqual(status(*request), 403, request)
        self.assertEqual(self.admin("GET", "/api/definitions"), before)
        self.assertEqual(status("DELETE", "/api/v1/users/pump"), 200)

    def test_a_session_belongs_to_its_user(self):
        self.start()
        self.user("thief", *EVERYTHING, tenant="red")
        connected, owner = self.device("red", "passing"), self.device("red", "billing", persistent=True)
        owner.listen("pay")
        owner.close()
        self.assertEqual(self.device("thief", "passing").code, NOT_AUTHORIZED)
        self.assertEqual(connected.send("pay", "42"), 0)
        self.broker.restart(True)
        for persistent in (False, True):
            self.assertEqual(self.device("thief", "billing", persistent).code, NOT_AUTHORIZED)
        self.assertEqual(self.device("red", "billing", persistent=True).next(), ("pay", "42"))
        self.assertEqual(self.braid("settings", "set", "mqtt.session_ownership", "off").returncode, 0)
        self.assertTrue(self.device("thief", "billing", persistent=True).is_resumed)

        def takeovers():
            return {(each["event"], each["what"]) for each in self.audit() if "session billing" in each["what"]}

        expected = {("denied", "take over the session billing"),
                    ("allowed", "take over the session billing of user:red")}
        eventually(lambda: takeovers() >= expected, takeovers)


class WithoutLogin(SecuredCase):
    def start(self, *settings):
        TlsCase.start(self, *settings)

    def admin(self, method, path, body=None):
        return self.http(method, path, body, {})[1]

    def test_a_deny_for_everybody_is_enforced(self):
        self.start()
        for name in ("secret", "open"):
            self.topic(name)
        early = self.paho()
        self.rules("deny * all topic:secret")
        early.ends.get(timeout=PATIENCE_S)
        settings = self.librdkafka(None)
        self.assertEqual([self.produce(settings, name) for name in ("secret", "open")], [29, 0])
        self.assertEqual([self.paho().subscribe(name) for name in ("secret/#", "open/#")], [NOT_AUTHORIZED, 1])
        with self.pika("guest", "guest") as connection:
            self.assert_403(connection, lambda channel: channel.basic_publish("amq.topic", "secret.1", "x"))
            connection.channel().queue_declare("q")
        self.rules("deny * all topic:secret", change="remove")
        self.assertEqual(self.produce(settings, "secret"), 0)

    def test_an_acl_without_effect_is_a_warning(self):
        self.start("security.authentication=off")
        self.rules("deny * all topic:secret")
        eventually(lambda: any("warning" in line and "ACL" in line for line in self.broker.text().splitlines()))

    def test_sessions_have_owners_also_if_there_were_users_before_a_login_was_required(self):
        self.start()
        for name in ("ada", "bob"):
            self.user(name)
        self.user("admin", roles=["administrator"])
        self.assertEqual(self.broker.stop(), 0)
        self.start("security.authentication=required")
        for name, code, is_resumed in (("ada", 0, False), ("bob", NOT_AUTHORIZED, False), ("ada", 0, True)):
            device = Device(self.broker.ports["mqtt"], name, "pump", persistent=True)
            device.close()
            self.assertEqual((device.code, device.is_resumed), (code, is_resumed))
