# Braid, Apache-2.0.
#
# Certificates for tests, made when they are needed: none in the repository, where it would run out.
import collections
import datetime
import ipaddress

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

PEM = serialization.Encoding.PEM

Identity = collections.namedtuple("Identity", "certificate key serial")  # two paths and a number


def in_days(days):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)


def named(name):
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


class Authority:
    """A root, or an intermediate one below `parent`. Its files go to `directory`."""

    def __init__(self, directory, name, parent=None):
        self.directory, self.name = directory, named(name)
        self.key = ec.generate_private_key(ec.SECP256R1())
        own = (parent or self).sign(name, self.key, 365, x509.BasicConstraints(ca=True, path_length=None))
        self.serial = own.serial_number
        self.certificate = self.write(f"{self.serial}.pem", own.public_bytes(PEM))
        self.chain = own.public_bytes(PEM) + parent.chain if parent else b""

    def write(self, name, content):
        (self.directory / name).write_bytes(content)
        return str(self.directory / name)

    def sign(self, name, key, days, *extensions):
        builder = (x509.CertificateBuilder().subject_name(named(name)).issuer_name(self.name)
                   .public_key(key.public_key()).serial_number(x509.random_serial_number())
                   .not_valid_before(in_days(-10)).not_valid_after(in_days(days)))
        for each in extensions:
            builder = builder.add_extension(each, critical=False)
        return builder.sign(self.key, hashes.SHA256())

    def issue(self, name, days=90, address=None, rsa_bits=None, password=None, only_for=None):
        """`only_for`: "SERVER_AUTH" or "CLIENT_AUTH"."""
        key = rsa.generate_private_key(65537, rsa_bits) if rsa_bits else ec.generate_private_key(ec.SECP256R1())
        names = [x509.DNSName(name)] + ([x509.IPAddress(ipaddress.ip_address(address))] if address else [])
        uses = [x509.ExtendedKeyUsage([getattr(x509.oid.ExtendedKeyUsageOID, only_for)])] if only_for else []
        certificate = self.sign(name, key, days, x509.SubjectAlternativeName(names), *uses)
        lock = serialization.BestAvailableEncryption(password) if password else serialization.NoEncryption()
        serial = certificate.serial_number
        return Identity(self.write(f"{serial}.pem", certificate.public_bytes(PEM) + self.chain),
                        self.write(f"{serial}.key", key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, lock)),
                        serial)

    def revocation_list(self, *revoked, days=7):
        builder = (x509.CertificateRevocationListBuilder().issuer_name(self.name).last_update(in_days(-10))
                   .next_update(in_days(days)))
        for each in revoked:
            builder = builder.add_revoked_certificate(
                x509.RevokedCertificateBuilder().serial_number(each.serial).revocation_date(in_days(-1)).build())
        return builder.sign(self.key, hashes.SHA256()).public_bytes(PEM)
