# Braid, Apache-2.0.
#
# Others who vouch for users: an issuer of tokens (PyJWT), a service over HTTPS, and a real directory (slapd).
import http.server
import json
import signal
import socket
import ssl
import subprocess
import threading
import time

import jwt
import pika
from cryptography.hazmat.primitives.asymmetric import ec, rsa

import kafka_requests
import launch
from broker import HOST, eventually
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic, run
from tls_case import replace

DRIPS = "in place of a status: an answer that comes byte by byte, and has no end"


class Issuer:
    def __init__(self, algorithm):
        self.algorithm = algorithm
        self.key = ec.generate_private_key(ec.SECP256R1()) if algorithm == "ES256" else rsa.generate_private_key(65537, 2048)
        self.jwk = json.loads(jwt.algorithms.get_default_algorithms()[algorithm].to_jwk(self.key.public_key())) | {"kid": algorithm}
        for name in "xy" * (algorithm == "ES256"):  # this PyJWT drops zeros in front (RFC 7518, 6.2.1.2)
            self.jwk[name] = jwt.utils.base64url_encode(getattr(self.key.public_key().public_numbers(), name).to_bytes(32, "big")).decode()

    def token(self, **claims):
        claims = {"sub": "ada", "iss": "us", "aud": ["other", "braid"], "exp": int(time.time()) + 600, "realm": {"roles": ["staff"]}} | claims
        return jwt.encode({name: value for name, value in claims.items() if value}, self.key, self.algorithm, {"kid": self.algorithm})


class SourcesTest(SecuredCase):
    def start(self, *settings):
        super().start("security.failed_login_delay=off", f"security.sources.ca={self.ca}", *settings)
        self.rules("allow role:staff all topic:t", "allow role:staff all queue:q")
        self.topic("t")

    def take_tokens(self, keys, *more):
        self.start(f"security.jwt.keys={keys}", "security.jwt.issuer=us", "security.jwt.audience=braid", "security.jwt.roles_claim=realm.roles", *more)

    def serve(self, answer, name="localhost"):
        """`answer(JSON or None)` gives status and JSON; returns the address."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                status, said = answer(json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "null"))
                body = json.dumps(said)
                while status == DRIPS:  # until the broker hangs up
                    self.wfile.write(b"H")
                    time.sleep(0.1)
                self.wfile.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

            do_GET = do_POST

        server, context = http.server.ThreadingHTTPServer((HOST, 0), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.authority.issue(name)[:2])
        server.socket, server.handle_error = context.wrap_socket(server.socket, server_side=True), lambda *_: None
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"https://localhost:{server.server_port}/path"

    def status(self, user, password=PASSWORD):
        return self.http("GET", "/api/v1/topics/t", headers=basic(user, password) if user else {"Authorization": f"Bearer {password}"})[0]

    def test_tokens_over_every_protocol_and_those_that_are_none(self):
        issuers = [Issuer(each) for each in ("RS256", "PS256", "ES256")]
        self.take_tokens(self.serve(lambda _: (200, {"keys": [each.jwk for each in issuers]})))
        self.assertEqual([self.status(None, each.token()) for each in issuers], [200] * 3)
        good = issuers[0].token
        settings = self.librdkafka("-", mechanism="OAUTHBEARER") | {"oauth_cb": lambda _: (good(), time.time() + 600)}
        self.assertEqual([self.produce(settings, name) for name in "tu"], [0, 29])
        self.assertEqual([self.paho("any", good()).subscribe(name) for name in "tu"], [1, 0x87])
        self.pika("any", good()).close()
        claims = jwt.decode(good(), options={"verify_signature": False})
        for bad in (good(exp=1), good(exp=None), good(nbf=int(time.time()) + 300), good(iss="them"), good(aud="other"), good(aud=None),
                    good(sub=None), good(sub="admin"), good(sub="ANONYMOUS"), Issuer("RS256").token(), Issuer("ES256").token(),
                    good().rpartition(".")[0] + ".", issuers[2].token().rpartition(".")[0] + "." + "A" * 86,
                    jwt.encode(claims, None, "none"), jwt.encode(claims, issuers[0].jwk["n"], "HS256", {"kid": "RS256"})):
            self.assertEqual(self.status(None, bad), 401, bad)
        issuers.append(Issuer("RS512"))
        eventually(lambda: self.status(None, issuers[-1].token()) == 200, "a new key, long before the next refresh")

    def test_keys_in_a_file_that_is_missing_broken_and_emptied(self):
        file, issuer = self.broker.directory / "jwks", Issuer("ES256")
        self.take_tokens(file, "security.jwt.refresh_interval=100ms", "security.jwt.tenant_claim=org")
        token = issuer.token(org="dev")
        self.assertEqual(self.status(None, token), 503)
        replace(file, json.dumps({"keys": [issuer.jwk]}).encode())
        eventually(lambda: self.status(None, token) == 404, "the tenant, which has no such topic")
        self.assertEqual(self.status(None, issuer.token()), 401)
        replace(file, b"{")
        self.await_log("expected a JWKS")
        self.assertEqual(self.status(None, token), 404)
        self.assertEqual([self.status(None, Issuer("RS256").token()) for _ in range(2)], [503, 503])  # its key may be a new one
        replace(file, b'{"keys": []}')
        eventually(lambda: self.status(None, token) == 401)

    def test_a_connection_ends_with_its_token_unless_it_brings_the_next(self):
        issuer = Issuer("ES256")
        self.take_tokens(self.serve(lambda _: (200, {"keys": [issuer.jwk]})))
        short = issuer.token(exp=int(time.time()) + 4)
        mqtt, ending, renewed = self.paho("-", short), self.pika("-", short), self.pika("-", short)
        kafka = self.tcp(self.broker.ports["kafka"])
        bearer = lambda token: kafka_requests.log_in(kafka, f"n,,\1auth=Bearer {token}\1\1", "OAUTHBEARER")
        self.assertIn(bearer(short).session_lifetime_ms, range(1, 4001))
        # This pika has no connection.update-secret, and could not read the answer.
        secret, raw = issuer.token().encode(), renewed._impl._transport._sock
        method = b"\0\x0a\0\x46" + len(secret).to_bytes(4, "big") + secret + b"\0"
        raw.sendall(b"\1\0\0" + len(method).to_bytes(4, "big") + method + b"\xce")
        self.assertEqual(mqtt.ends.get(timeout=PATIENCE_S), 0xA0)
        self.assertEqual(raw.recv(100), b"\1\0\0\0\0\0\4\0\x0a\0\x47\xce")
        self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "credential expired", ending.sleep, PATIENCE_S)
        renewed.channel().queue_declare("q")
        renewed.close()
        self.assertEqual(bearer(issuer.token()).error_code, 0)
        self.assertEqual(kafka_requests.ask(kafka, "Metadata", 1, name="t").topics[0].error_code, 0)

    def test_a_service_is_asked_remembered_and_may_be_away(self):
        asked = []

        def answer(question):
            asked.append(question["username"])
            if question["username"] == "slow":
                return DRIPS, ""
            if question["username"] == "proxy":
                return 200, "a page of some proxy"
            return 200, {"result": "allow" if question["password"] == "theirs" else "deny", "roles": ["staff"]}

        self.start(f"security.http.url={self.serve(answer)}", "security.sources.timeout=2s")
        self.assertEqual([self.status(*each) for each in (("ada", "theirs"), ("ada", "theirs"), ("ada", "wrong"), ("admin", "theirs"))], [200, 200, 401, 401])
        self.assertEqual(asked, ["ada", "ada"])
        self.assertEqual([self.status("proxy"), self.status("ada", "wrong")], [503, 401], "one unclear answer shuts out no others")
        self.assertEqual(self.paho("slow").code, 0x88)
        self.assertEqual([self.status("proxy"), self.status("ada", "theirs"), self.status("admin")], [503, 200, 200])
        self.assertEqual(asked[-1], "slow", "it is left alone from when it has failed, not from when it was asked")

    def test_who_is_refused_by_the_source_that_let_it_in_gets_no_grace_for_another_that_is_away(self):
        said, ports = [200, {"result": "allow", "roles": ["staff"]}], launch.Ports()
        self.addCleanup(ports.name.close)
        self.start(f"security.http.url={self.serve(lambda _: said)}", f"security.ldap.url=ldap://{HOST}:{ports.numbers[0]}",
                   "security.ldap.user_dn=cn=%u,o=us", "security.sources.cache=off", "security.sources.grace=1h")
        for status, result, expected in ((200, "allow", 200), (500, "", 200), (200, "deny", 503), (500, "", 503)):
            said[0], said[1]["result"] = status, result
            self.assertEqual(self.status("ada", "theirs"), expected, (status, result))

    def test_a_service_with_a_certificate_of_another_name_gets_no_password(self):
        asked = []
        self.start("security.http.url=" + self.serve(lambda question: asked.append(question) or (200, {"result": "allow"}), "elsewhere"))
        self.assertEqual((self.status("ada"), asked), (503, []))

    def test_behind_a_directory_that_hangs_the_next_has_a_timeout_too(self):
        mute, full = (self.enterContext(socket.create_server((HOST, 0), backlog=0)) for _ in range(2))
        self.enterContext(socket.create_connection(full.getsockname()))  # its kernel answers no other
        addresses = " ".join(f"ldaps://{HOST}:{each.getsockname()[1]}" for each in (mute, full))
        self.start(f"security.ldap.url={addresses}", "security.ldap.user_dn=cn=%u,o=us", "security.sources.timeout=200ms")
        self.assertEqual(self.status("ada", "theirs"), 503)

    def test_a_directory_with_groups_and_a_time_of_grace(self):
        here, identity, ports = self.broker.directory, self.authority.issue("directory", address=HOST), launch.Ports()
        self.addCleanup(ports.name.close)
        (here / "slapd.conf").write_text(
            f"include /etc/ldap/schema/core.schema\nTLSCertificateFile {identity.certificate}\nTLSCertificateKeyFile {identity.key}\n"
            f"allow bind_anon_dn\ndatabase ldif\nsuffix o=us\ndirectory {here}\n")
        people = "".join(f"dn: cn={name},o=us\nobjectClass: person\ncn: {name}\nsn: x\nuserPassword: theirs\n\n" for name in ("ada", "bob", "eve"))
        added = run("/usr/sbin/slapadd", "-f", here / "slapd.conf", input="dn: o=us\nobjectClass: organization\no: us\n\n" + people +
                    "dn: cn=staff,o=us\nobjectClass: groupOfNames\ncn: staff\nmember: cn=ada,o=us\n")
        self.assertEqual(added.returncode, 0, added.stderr)
        address = f"ldaps://{HOST}:{ports.numbers[0]}"
        directory = self.enterContext(subprocess.Popen(["/usr/sbin/slapd", "-d0", "-f", here / "slapd.conf", "-h", address]))
        self.addCleanup(directory.kill)
        self.start(f"security.ldap.url={address}", "security.ldap.user_dn=cn=%u,o=us", "security.ldap.groups_dn=o=us",
                   "security.sources.cache=off", "security.sources.grace=1h", "security.sources.timeout=2s")
        eventually(lambda: self.status("ada", "theirs") == 200, self.broker.text)
        self.assertEqual(self.status("bob", "theirs"), 403)
        for user, password in (("ada", "wrong"), ("ada", ""), ("Ada", "theirs"), ("ada,o=us", "theirs"), ("nobody", "theirs")):
            self.assertEqual(self.status(user, password), 401)
        directory.send_signal(signal.SIGSTOP)  # its kernel accepts, and nobody shakes hands
        self.assertEqual(self.status("ada", "theirs"), 200)
        directory.kill()
        directory.wait()
        self.assertEqual([self.status(*each) for each in (("ada", "theirs"), ("ada", "wrong"), ("eve", "theirs"))], [200, 503, 503])
