# Braid, Apache-2.0.
"""A credential that is replaced ends what it has opened, and a data directory goes on requiring a log-in."""
import queue

import confluent_kafka.admin

from broker import eventually
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic
from tls_case import TlsCase


class Revocation(SecuredCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.user("ada", "all mqtt:#", "all topic:*")

    def command(self, *words, **options):
        done = self.braid(*words, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def connect(self, password=PASSWORD):
        client = self.paho("ada", password)
        self.assertEqual((client.code, client.subscribe("news")), (0, 1))
        return client

    def assert_open(self, client):
        self.paho("admin").publish("news", "still here")
        self.assertEqual(client.next(), ("news", "still here"))
        self.assertRaises(queue.Empty, client.ends.get_nowait)

    def test_a_revoked_token_ends_its_connections_and_its_read_tokens_and_no_others(self):
        self.topic("chat")
        self.assertEqual(self.http("PUT", "/streams/chat/k")[0], 201)
        for revoke in (["--revoke"], []):
            token = self.command("user", "token", "ada")
            by_token, by_password = self.connect(token), self.connect()
            issued = self.http("POST", "/api/v1/topics/chat/stream-tokens", {"key": "k"},
                               {"Authorization": "Bearer " + token})[1]["token"]
            self.assertEqual(self.http("GET", "/streams/chat/k?token=" + issued, headers={})[0], 200)
            self.command("user", "token", "ada", *revoke)
            by_token.ends.get(timeout=PATIENCE_S)
            self.assertEqual(self.http("GET", "/streams/chat/k?token=" + issued, headers={})[0], 401)
            self.assert_open(by_password)

    def test_another_password_ends_its_connections_however_it_is_set(self):
        def by_kafka(_, password):
            scram = confluent_kafka.admin.ScramCredentialInfo(confluent_kafka.admin.ScramMechanism.SCRAM_SHA_256, 4096)
            admin = confluent_kafka.admin.AdminClient(self.librdkafka("admin"))
            upsertion = confluent_kafka.admin.UserScramCredentialUpsertion("ada", scram, password.encode())
            admin.alter_user_scram_credentials([upsertion])["ada"].result(PATIENCE_S)

        by_token, present = self.connect(self.command("user", "token", "ada")), PASSWORD
        for number, change in enumerate([
            lambda _, new: self.command("user", "set", "ada", "--password-file", "-", input=new),
            lambda _, new: self.admin("PUT", "/api/users/ada", {"password": new}),
            lambda old, new: self.http("POST", "/api/v1/session/password", {"password": new}, basic("ada", old)),
            by_kafka,
        ]):
            with self.subTest(number):
                client = self.connect(present)
                change(present, present := f"password {number}")
                client.ends.get(timeout=PATIENCE_S)
        self.assert_open(by_token)

    def test_the_same_password_and_a_planned_rotation_end_nothing(self):
        by_token, by_password = self.connect(self.command("user", "token", "ada")), self.connect()
        self.command("user", "set", "ada", "--password-file", "-", input=PASSWORD)
        self.admin("PUT", "/api/users/ada", {"password": PASSWORD})
        self.command("user", "set", "ada", "--password-file", "-", "--keep-connections", input="second")
        (third := self.broker.directory / "third").write_text("third")
        self.command("apply", "-f", "-", "--keep-connections",
                     input=f"users: [{{name: ada, password: '${{file:{third}}}'}}]")
        self.command("user", "token", "ada", "--keep-connections")
        self.assert_open(by_token)
        self.assertEqual(by_password.next(), ("news", "still here"))
        self.assertNotEqual(self.paho("ada").code, 0)
        self.command("user", "set", "ada", "--no-password")
        by_password.ends.get(timeout=PATIENCE_S)


class SecuredDirectory(SecuredCase):
    def restart(self, *settings):
        if self.broker.process:
            self.broker.kill()
        self.broker.settings = [each for each in self.broker.settings if not each.startswith("security.")]
        TlsCase.start(self, *settings)

    def is_open(self):
        return self.http("GET", "/api/v1/topics", headers={})[0] == 200

    def test_it_requires_a_login_on_loopback_until_that_is_turned_off(self):
        self.start()
        self.restart()
        self.assertFalse(self.is_open())
        self.restart("security.authentication=off")
        self.assertTrue(self.is_open())

    def test_so_it_does_after_the_setting_is_reset(self):
        self.restart(f"security.admin_password={PASSWORD}")
        self.assertTrue(self.is_open())
        self.braid("settings", "set", "security.authentication", "required")
        eventually(lambda: self.braid("settings", "reset", "security.authentication").returncode == 0)
        self.assertFalse(self.is_open())
        self.user("later")  # Changes of accounts are stored in order.
        self.restart()
        self.assertFalse(self.is_open())
