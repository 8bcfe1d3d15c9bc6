# Braid, Apache-2.0.
#
# Which certificate a client is shown, which of its own get it in, and what happens when the files change or are wrong.
import ssl
import time

from authority import Authority
from tls_case import VERSIONS, TlsCase, content_of, replace, run, showing

RELOADED, NOT_RELOADED = 'tls_reloads_total{outcome="done"}', 'tls_reloads_total{outcome="failed"}'


class TlsCertificatesTest(TlsCase):
    def shown(self, name="localhost", version=None):
        context = self.context(version=version)
        context.check_hostname = False
        return int(self.tls(context, name).getpeercert()["serialNumber"], 16)

    def assert_admitted(self, identity):
        for version in VERSIONS:
            self.mqtt(self.tls(self.context(identity, version)))

    def assert_refused(self, identity, alert, port=None):
        for version in VERSIONS:
            with self.assertRaisesRegex(ssl.SSLError, alert):
                self.tls(self.context(identity, version), port=port).recv(1)

    def test_each_name_has_its_certificate_and_chain(self):
        first = self.authority.issue("one.test")
        second = Authority(self.broker.directory, "between", self.authority).issue("two.test", rsa_bits=2048)
        third = self.authority.issue("*.three.test")
        self.start(*showing(first, second, third))
        for version in VERSIONS:
            for name, identity in (("one.test", first), ("TWO.test", second), ("a.three.test", third),
                                   ("other.test", first), (None, first)):
                self.assertEqual(self.shown(name, version), identity.serial, name)

    def test_with_an_authority_for_clients_every_port_requires_a_certificate(self):
        clients = Authority(self.broker.directory, "clients")
        self.start(f"tls.client_ca={clients.certificate}")
        self.assert_refused(clients.issue("old", days=-1), "CERTIFICATE_EXPIRED")
        self.await_log("the client's certificate is refused: certificate has expired")
        self.assert_refused(self.authority.issue("stranger"), "UNKNOWN_CA")
        for port in self.ports.values():
            self.assert_refused(None, "CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE", port)
        self.await_metric('tls_handshakes_total{outcome="failed"}', lambda count: count == 12)
        self.assert_admitted(clients.issue("device"))

    def test_a_certificate_that_is_only_wanted_may_be_missing_but_not_bad(self):
        self.start(f"tls.client_ca={self.ca}", "tls.client_certificates=wanted")
        self.assert_admitted(None)
        self.assert_admitted(self.authority.issue("device"))
        self.assert_refused(Authority(self.broker.directory, "other").issue("device"), "UNKNOWN_CA")

    def test_clients_and_authorities_are_revoked_without_a_restart(self):
        factory = Authority(self.broker.directory, "factory", self.authority)
        good, stolen, of_factory = self.authority.issue("good"), self.authority.issue("stolen"), factory.issue("device")
        lists = self.authority.write("lists", self.authority.revocation_list() + factory.revocation_list())
        self.start(f"tls.client_ca={self.ca}", f"tls.crl={lists}", "tls.reload_interval=20ms")
        self.assert_admitted(stolen)
        self.assert_admitted(of_factory)
        replace(lists, self.authority.revocation_list(stolen, factory) + factory.revocation_list())
        self.await_metric(RELOADED, lambda count: count == 1)
        self.assert_refused(stolen, "CERTIFICATE_REVOKED")
        self.assert_refused(of_factory, "CERTIFICATE_REVOKED")
        self.assert_admitted(good)

    def test_a_revocation_list_that_ran_out_lets_nobody_in(self):
        lists = self.authority.write("lists", self.authority.revocation_list(days=-1))
        self.start(f"tls.client_ca={self.ca}", f"tls.crl={lists}")
        self.await_log(f"in tls.crl '{lists}' expired on")
        self.assert_refused(self.authority.issue("device"), "CERTIFICATE_EXPIRED")

    def test_a_replacement_is_taken_when_it_is_whole_and_connections_stay(self):
        old, expired, new = (self.authority.issue("localhost", days) for days in (5, -1, 60))
        self.start(*showing(old), "tls.reload_interval=20ms")
        connection = self.mqtt(self.tls())
        for path, source, said in ((old.certificate, expired.certificate, "is not the key of"),
                                   (old.key, expired.key, "expired on"), (old.key, self.ca, "has no private key")):
            replace(path, content_of(source))
            self.await_log(said)
            refused = self.metrics()[NOT_RELOADED]
            self.await_metric(NOT_RELOADED, lambda count: count > refused)
            self.assertEqual(self.shown(), old.serial)
        self.assertEqual(self.broker.text().count("the old files stay in use"), 3, self.broker.text())
        replace(old.certificate, content_of(new.certificate))
        replace(old.key, content_of(new.key))
        self.await_metric(RELOADED, lambda count: count == 1)
        self.assertEqual({self.shown() for _ in range(10)}, {new.serial})  # on whatever loop
        self.assert_served(connection)
        self.assertEqual(self.broker.text().count("expires on"), 1)
        self.assertAlmostEqual(self.metrics()["tls_expiry_timestamp_seconds"], time.time() + 60 * 86400, delta=600)

    def test_the_warning_comes_when_its_time_does(self):
        identity = self.authority.issue("localhost", days=30 + 2 / 86400)
        self.start(*showing(identity), "tls.expiry_warning=30d", "tls.reload_interval=20ms")
        self.await_log(f"the certificate of CN=localhost in tls.certificate '{identity.certificate}' expires on")

    def test_a_list_that_is_renewed_in_time_raises_no_alarm(self):
        lists = self.authority.write("lists", self.authority.revocation_list(days=7))
        self.start(f"tls.client_ca={self.ca}", f"tls.crl={lists}", "tls.reload_interval=20ms")
        doctor = lambda: run(self.broker.binary, "doctor", "--broker", f"{self.broker.host}:{self.broker.ports['http']}").stdout
        self.await_metric("tls_expiry_timestamp_seconds", lambda end: end > time.time() + 30 * 86400)
        self.assertRegex(doctor(), "certificate +ok .*tls.crl")
        replace(lists, self.authority.revocation_list(days=0.5))
        self.await_metric("tls_expiry_timestamp_seconds", lambda end: end < time.time() + 86400)
        self.assertRegex(doctor(), "certificate +warning .*tls.crl")

    def test_a_mistake_in_a_file_stops_the_start_and_no_key_is_shown(self):
        good = self.authority.issue("localhost")
        key = content_of(good.key).decode()
        cut = self.authority.write("cut", content_of(good.certificate) + content_of(self.ca)[:200])
        foreign = self.authority.write("lists", Authority(self.broker.directory, "other").revocation_list())
        for settings, said in (
                (["tls.key=nowhere"], "tls.key 'nowhere' cannot be read: No such file"),
                (["tls.key=/dev/zero"], "cannot be read"),
                ([f"tls.key=${{file:{good.key}}}"], "expected the name of a file"),
                ([f"tls.certificate={good.key}"], "has no certificate in PEM form"),
                ([f"tls.certificate={cut}"], "has a damaged certificate"),
                ([f"tls.certificate={self.ca}"], "is not the key of the first certificate"),
                (showing(self.authority.issue("locked", password=b"secret")), "is protected by a password"),
                (showing(self.authority.issue("weak", rsa_bits=1024)), "key too small"),
                ([f"tls.client_ca={good.certificate}"], "has no root CA"),
                ([f"tls.client_ca={self.ca}", f"tls.crl={self.ca}"], "has no revocation list"),
                ([f"tls.client_ca={self.ca}", f"tls.crl={foreign}"], "has no list signed by CN=tests")):
            flags = [f"--set={each}" for each in [f"storage.path={self.broker.directory}/data", *showing(good), *settings]]
            for check in (["--check"], []):
                ran = run(self.broker.binary, "serve", *check, *flags)
                self.assertEqual(ran.returncode, 1, said)
                self.assertIn(said, ran.stderr)
                self.assertNotIn(key.splitlines()[1], ran.stderr)
