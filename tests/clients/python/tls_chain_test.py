# Braid, Apache-2.0.
#
# The chain of certificates that the broker sends, and the cipher suites that it accepts.
import pathlib
import ssl

from authority import Authority
from broker import HOST
from tls_case import TlsCase, content_of, run, showing

OLD_SUITES = ("ECDHE-RSA-AES128-SHA256", "AES128-GCM-SHA256", "AES128-SHA256", "AES128-SHA")


class Chain(TlsCase):
    def setUp(self):
        super().setUp()
        self.middle = Authority(self.broker.directory, "middle", self.authority)
        self.leaf = self.middle.issue("localhost")
        alone = content_of(self.leaf.certificate).removesuffix(self.middle.chain)
        pathlib.Path(self.leaf.certificate).write_bytes(alone)
        self.broker.settings += showing(self.leaf)

    def doctor(self):
        said = run(self.broker.binary, "doctor", "--broker", f"{HOST}:{self.broker.ports['http']}").stdout
        return [line for line in said.splitlines() if "certificate chain" in line]

    def test_doctor_notices_a_missing_intermediate_certificate(self):
        self.start()
        self.assertRaises(ssl.SSLCertVerificationError, self.tls)
        self.assertRegex(self.doctor()[0], "the issuer of CN=localhost is not known")

    def test_doctor_notices_a_chain_in_the_wrong_order(self):
        with open(self.leaf.certificate, "ab") as file:
            file.write(content_of(self.ca) + self.middle.chain)
        self.start()
        self.assertRegex(self.doctor()[0], "problem.*did not issue it")

    def test_a_migrated_configuration_keeps_its_chain(self):
        here = self.broker.directory
        (here / "ca.pem").write_bytes(content_of(self.ca) + self.middle.chain)
        (here / "m.conf").write_text(f"listener 8883\ncafile {here}/ca.pem\ncertfile {self.leaf.certificate}\n"
                                     f"keyfile {self.leaf.key}\nciphers DEFAULT\n")
        run(self.broker.binary, "migrate", "mosquitto", here / "m.conf", "--write", here / "braid.yaml")
        self.assertRegex((here / "braid.yaml").read_text(), f"tls.chain: {here}/ca.pem\ntls.ciphers: DEFAULT")
        self.start(f"tls.chain={here}/ca.pem")
        self.mqtt(self.tls())
        self.assertEqual(self.doctor(), [])


class Ciphers(TlsCase):
    def accepted(self, *settings):
        self.start(*showing(self.authority.issue("localhost", rsa_bits=2048)), *settings)
        found = []
        for suite in OLD_SUITES:
            context = self.context(version=ssl.TLSVersion.TLSv1_2)
            context.set_ciphers(suite)
            try:
                found.append(self.mqtt(self.tls(context)).cipher()[0])
            except OSError:
                continue
        return tuple(found)

    def test_old_suites_are_off_by_default(self):
        self.assertEqual(self.accepted(), ())

    def test_old_suites_can_be_set(self):
        self.assertEqual(self.accepted("tls.ciphers=DEFAULT"), OLD_SUITES)

    def test_a_list_without_a_usable_suite_stops_the_start(self):
        settings = [word for each in self.broker.settings + ["tls.ciphers=eNULL"] for word in ("--set", each)]
        ran = run(self.broker.binary, "serve", "--check", *settings)
        self.assertIn("tls.ciphers names no cipher suite", ran.stderr)
