# Braid, Apache-2.0.
#
# Users of a real directory (slapd) that has several OUs and kinds of groups, and tokens (PyJWT) of several issuers.
import http.server
import json
import select
import socket
import ssl
import subprocess
import threading
import time

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519, rsa

import launch
from broker import HOST, eventually
from secured import SecuredCase, basic, run

ROLES = ("direct", "outer", "listed", "primary")
ENTRIES = """\
dn: dc=corp
objectClass: domain

dn: cn=service,dc=corp
objectClass: person
sn: x
userPassword: searching

dn: ou=north,dc=corp
objectClass: organizationalUnit

dn: ou=south,dc=corp
objectClass: organizationalUnit

dn: ou=groups,dc=corp
objectClass: organizationalUnit

dn: cn=Lovelace\\2C Ada (R&D),ou=north,dc=corp
objectClass: inetOrgPerson
sn: x
uid: ada
userPassword: theirs

dn: cn=Bob,ou=south,dc=corp
objectClass: account
objectClass: posixAccount
uid: bob
uidNumber: 7
gidNumber: 70
homeDirectory: /
userPassword: theirs

dn: cn=Twin,ou=north,dc=corp
objectClass: inetOrgPerson
sn: x
uid: twin
userPassword: theirs

dn: cn=Twin,ou=south,dc=corp
objectClass: inetOrgPerson
sn: x
uid: twin
userPassword: theirs

dn: cn=direct,ou=groups,dc=corp
objectClass: groupOfNames
member: cn=Lovelace\\2C Ada (R&D),ou=north,dc=corp
member: cn=outer,ou=groups,dc=corp

dn: cn=outer,ou=groups,dc=corp
objectClass: groupOfNames
member: cn=direct,ou=groups,dc=corp

dn: cn=listed,ou=groups,dc=corp
objectClass: posixGroup
gidNumber: 71
memberUid: bob

dn: cn=primary,ou=groups,dc=corp
objectClass: posixGroup
gidNumber: 70

dn: cn=Cy,ou=north,dc=corp
objectClass: inetOrgPerson
objectClass: extensibleObject
sn: x
uid: cy
userPassword: theirs
objectSid:: AQUAAAAAAAUVAAAAKlwAKAIAAAADAAAAUQQAAA==
primaryGroupID: 513

dn: cn=primary,cn=primary,ou=groups,dc=corp
objectClass: device
objectClass: extensibleObject
objectSid:: AQUAAAAAAAUVAAAAKlwAKAIAAAADAAAAAQIAAA==
"""
# Two attributes of Active Directory, with their own identifiers.
ATTRIBUTES = [
    "attributetype ( 1.2.840.113556.1.4.146 NAME 'objectSid' EQUALITY octetStringMatch "
    "SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )",
    "attributetype ( 1.2.840.113556.1.4.98 NAME 'primaryGroupID' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )",
]


class RolesCase(SecuredCase):
    def start_with_roles(self, *settings):
        self.start("security.failed_login_delay=off", f"security.sources.ca={self.ca}", *settings)
        for role in ROLES:
            self.rules(f"allow role:{role} all topic:{role}")
            self.topic(role)

    def ask(self, user, password, topic="direct"):
        headers = basic(user, password) if user else {"Authorization": f"Bearer {password}"}
        return self.http("GET", f"/api/v1/topics/{topic}", headers=headers)[:2]

    def roles_of(self, user, password="theirs"):
        return [role for role in ROLES if self.ask(user, password, role)[0] == 200]


class Directories(RolesCase):
    def start_directory(self, *settings, has_tls=True):
        here, identity, ports = self.broker.directory, self.authority.issue("directory", address=HOST), launch.Ports()
        self.addCleanup(ports.name.close)
        lines = [f"include /etc/ldap/schema/{name}.schema" for name in ("core", "cosine", "inetorgperson", "nis")]
        lines += ATTRIBUTES
        if has_tls:
            lines += [
                f"TLSCertificateFile {identity.certificate}",
                f"TLSCertificateKeyFile {identity.key}",
                "security tls=1",
            ]
        lines += [
            "database ldif",
            "suffix dc=corp",
            f"directory {here}",
            "access to * by dn=cn=service,dc=corp read by anonymous auth",
        ]
        (here / "slapd.conf").write_text("\n".join(lines) + "\n")
        added = run("/usr/sbin/slapadd", "-f", here / "slapd.conf", input=ENTRIES)
        self.assertEqual(added.returncode, 0, added.stderr)
        url = f"ldap://{HOST}:{ports.numbers[0]}"
        directory = self.enterContext(
            subprocess.Popen(["/usr/sbin/slapd", "-d0", "-f", here / "slapd.conf", "-h", url])
        )
        self.addCleanup(directory.kill)
        eventually(lambda: self.enterContext(socket.socket()).connect_ex((HOST, ports.numbers[0])) == 0)
        usual = {
            "url": url,
            "start_tls": "true",
            "bind_dn": "cn=service,dc=corp",
            "bind_password": "searching",
            "users_dn": "ou=north,dc=corp; ou=south,dc=corp",
            "groups_dn": "ou=groups,dc=corp",
        }
        given = usual | dict(each.split("=", 1) for each in settings)
        self.start_with_roles(*(f"security.ldap.{name}={value}" for name, value in given.items()))

    def test_users_are_found_in_several_ous_with_nested_and_posix_groups(self):
        self.start_directory("nested_groups=true", "posix_groups=true")
        self.assertEqual((self.roles_of("ada"), self.roles_of("bob")), (["direct", "outer"], ["listed", "primary"]))
        wrong = self.ask("ada", "wrong")
        self.assertEqual(wrong[0], 401)
        for user in ("nobody", "twin", "a*"):
            self.assertEqual(self.ask(user, "theirs"), wrong)

    def test_by_default_only_direct_groups_are_roles(self):
        self.start_directory()
        self.assertEqual((self.roles_of("ada"), self.ask("bob", "theirs", "listed")[0]), (["direct"], 403))

    def test_the_primary_group_of_active_directory_is_a_role(self):
        self.start_directory()
        self.assertEqual(self.roles_of("cy"), ["primary"])

    def test_a_wrong_service_password_is_logged_as_a_failure_of_the_directory(self):
        self.start_directory("bind_password=outdated")
        self.assertEqual(self.ask("ada", "theirs")[0], 503)
        self.await_log("security.ldap.bind_dn")

    def test_a_directory_without_start_tls_gets_no_password(self):
        self.start_directory(has_tls=False)
        self.assertEqual(self.ask("ada", "theirs")[0], 503)
        self.await_log("StartTLS")


def token_of(key, algorithm, issuer, role, **claims):
    claims = {"sub": "ada", "iss": issuer, "exp": int(time.time()) + 600, "roles": [role]} | claims
    return jwt.encode(claims, key, algorithm)


class Issuers(RolesCase):
    def serve(self, handler, name=None):
        handler.log_message = lambda *_: None
        server = http.server.ThreadingHTTPServer((HOST, 0), handler)
        if name:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*self.authority.issue(name)[:2])
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def serve_provider(self, name, key, issuer_at):
        """It has an OpenID configuration, and redirects to its keys."""
        jwks = {"keys": [json.loads(jwt.algorithms.OKPAlgorithm.to_jwk(key.public_key()))]}

        class Provider(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer = issuer_at(self.server.server_port)
                documents = {
                    "/realm/.well-known/openid-configuration": {"issuer": issuer, "jwks_uri": issuer + "/moved"},
                    "/keys": jwks,
                }
                body = json.dumps(documents.get(self.path)).encode()
                self.send_response(200 if self.path in documents else 302)
                self.send_header("Location", "/keys")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        return self.serve(Provider, name)

    def test_each_issuer_has_its_own_kind_of_key_and_cannot_sign_for_another(self):
        edwards, secret, pem = ed25519.Ed25519PrivateKey.generate(), "s" * 32, rsa.generate_private_key(65537, 2048)
        public = pem.public_key().public_bytes(
            serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
        )
        (file := self.broker.directory / "issuer.pem").write_bytes(public)
        issuer_at = "https://localhost:{}/realm".format
        discovered = issuer_at(self.serve_provider("localhost", edwards, issuer_at))
        more = [
            {"issuer": "shared", "secret": secret, "roles_claim": "roles", "user_prefix": "shared-"},
            {"issuer": "file", "keys": str(file), "roles_claim": "roles"},
        ]
        self.start_with_roles(
            f"security.jwt.issuer={discovered}",
            "security.jwt.roles_claim=roles",
            f"security.jwt.issuers={json.dumps(more)}",
        )
        signers = {discovered: (edwards, "EdDSA"), "shared": (secret, "HS256"), "file": (pem, "RS256")}
        for signer, key in signers.items():
            for issuer in (*signers, "unknown"):
                self.assertEqual(
                    self.ask(None, token_of(*key, issuer, "direct"))[0],
                    200 if issuer == signer else 401,
                    (signer, issuer),
                )
        self.rules("allow user:shared-ada all topic:outer")
        self.assertEqual(self.roles_of(None, token_of(secret, "HS256", "shared", "listed")), ["outer", "listed"])
        self.assertEqual(self.roles_of(None, token_of(pem, "RS256", "file", "listed")), ["listed"])
        self.assertEqual(self.ask(None, token_of("t" * 32, "HS256", "shared", "direct"))[0], 401)

    def test_a_token_that_omits_the_groups_is_refused(self):
        secret = "s" * 40
        self.start_with_roles(f"security.jwt.secret={secret}", "security.jwt.roles_claim=groups")
        self.rules("allow user:ada describe_configs topic:direct")

        def status_with(**claims):
            return self.ask(None, jwt.encode({"sub": "ada", "exp": time.time() + 600, **claims}, secret, "HS256"))[0]

        self.assertEqual([status_with(), status_with(groups=["a"]), status_with(_claim_names={"address": "src1"}),
                          status_with(_claim_names={"groups": "src1"}), status_with(hasgroups=True)],
                         [200, 200, 200, 401, 401])

    def test_keys_are_fetched_through_the_proxy_of_the_environment(self):
        key, issuer, tunnels = ed25519.Ed25519PrivateKey.generate(), "https://login.invalid/realm", []
        port = self.serve_provider("login.invalid", key, lambda _: issuer)

        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_CONNECT(self):
                tunnels.append(self.path)
                with socket.create_connection((HOST, port)) as provider:
                    self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                    other = {self.connection: provider, provider: self.connection}
                    while (ready := select.select(list(other), [], [], 5)[0]) and (data := ready[0].recv(65536)):
                        other[ready[0]].sendall(data)

        self.broker.before_command = ["env", f"https_proxy=http://{HOST}:{self.serve(Proxy)}", "no_proxy=", "NO_PROXY="]
        self.start_with_roles(f"security.jwt.issuer={issuer}", "security.jwt.roles_claim=roles")
        self.assertEqual(self.roles_of(None, token_of(key, "EdDSA", issuer, "direct")), ["direct"])
        self.assertEqual(set(tunnels), {"login.invalid:443"})
