# Braid, Apache-2.0.
"""A mirror logs in to Kafka by OAUTHBEARER and by MSK's IAM. The issuer, STS and MSK are mocks on loopback."""

import base64
import http.server
import json
import socket
import socketserver
import struct
import threading
import time
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import jwt

from broker import HOST, eventually
from mirror_case import MirrorCase

SIGNING_SECRET = "a secret for tokens, which has over 32 bytes"
HANDSHAKE, AUTHENTICATE = 17, 36


def read_frame(stream):
    size = stream.read(4)
    return size and stream.read(struct.unpack(">i", size)[0])


def is_signed_by(message, keys):
    """botocore signs the same request at the same time."""
    query = {"Action": message["action"]} | {
        "X-Amz-" + name: message[field]
        for name in ("Algorithm", "Credential", "Date", "Expires", "SignedHeaders", "Security-Token")
        if (field := "x-amz-" + name.lower()) in message
    }
    request = botocore.awsrequest.AWSRequest("GET", f"https://{message['host']}/", params=query)
    request.context["timestamp"] = message["x-amz-date"]
    signer = botocore.auth.SigV4QueryAuth(keys, "kafka-cluster", "eu-west-1")
    signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    claims = (message["version"], message["action"], message["x-amz-credential"], query.get("X-Amz-Security-Token"))
    expected = ("2020_10_22", "kafka-cluster:Connect", signer.scope(request), keys.token)
    return claims == expected and message["x-amz-signature"] == signature


class Logins(MirrorCase):
    def serve(self, server):
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def endpoint(self, answer):
        """`answer(form, headers)` returns the status and the body."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
                status, body = answer(form, self.headers)
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        return f"http://{HOST}:{self.serve(http.server.ThreadingHTTPServer((HOST, 0), Handler))}/"

    def secret(self, text):
        (path := self.copy.directory / "secret").write_text(text)
        return path

    def test_a_token_is_fetched_and_renewed_before_it_expires(self):
        settings = ("security.authentication=required", "security.admin_password=admin-password")
        tokens = (f"security.jwt.secret={SIGNING_SECRET}", "security.jwt.roles_claim=roles")
        self.origin, self.copy = self.start(self.node(1, *settings, *tokens), self.node(1))
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": "admin-password"}
        self.origin.braid("topic", "create", "t")
        for acl in ("read,describe_configs topic:*", "describe group:*", "describe cluster"):
            self.origin.braid("acl", "allow", "user:site", *acl.split())
        self.origin.braid("produce", "t", "a")
        self.login = {}
        asked = []

        def token(lifetime_s):
            return jwt.encode({"sub": "site", "exp": int(time.time()) + lifetime_s}, SIGNING_SECRET)

        def issue(form, headers):
            if base64.b64decode(headers["Authorization"].split()[1]) != b"client:s%3Acret":
                return 401, json.dumps({"error": "invalid_client"})
            asked.append(form)
            return 200, json.dumps({"access_token": token(6), "expires_in": 6})

        def mirror(*options):
            self.mirror("--replace", "--mechanism", "OAUTHBEARER", *options, source=self.kafka_url(self.origin))

        client = ("--token-url", self.endpoint(issue), "--user", "client", "--scope", "kafka read", "--password-file")
        mirror(*client, self.secret("wrong"))
        self.error_says("invalid_client")
        mirror(*client, self.secret("s:cret"))
        self.status(lambda it: it["state"] == "following")
        self.assert_values(self.copy, "t", ["a"])
        self.assertEqual(asked[0], {"grant_type": "client_credentials", "scope": "kafka read"})
        eventually(lambda: len(asked) >= 3)
        self.status(lambda it: it["state"] == "following")
        mirror("--token-file", self.secret(token(-600)))
        self.error_says("the login by OAUTHBEARER is refused")
        self.secret(token(600))
        self.status(lambda it: it["state"] == "following")

    def msk(self, accepts):
        """Returns the port of a proxy that takes IAM's log-in itself, and passes all else on to the origin."""
        test = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                is_in = False
                with socket.create_connection((HOST, test.origin.ports["kafka"])) as origin:
                    answers = origin.makefile("rb")
                    while frame := read_frame(self.rfile):
                        key, _, _, name_bytes = struct.unpack_from(">hhih", frame)
                        body = frame[10 + name_bytes :]
                        if key == HANDSHAKE:
                            answer = frame[4:8] + struct.pack(">hi", 0 if body[2:] == b"AWS_MSK_IAM" else 33, 0)
                        elif key == AUTHENTICATE:
                            is_in = accepts(json.loads(body[4:]))
                            answer = frame[4:8] + struct.pack(">hhiq", 0 if is_in else 58, -1, 0, 1500)
                        elif is_in or key == 18:
                            origin.sendall(struct.pack(">i", len(frame)) + frame)
                            answer = read_frame(answers)
                        else:
                            return
                        self.wfile.write(struct.pack(">i", len(answer)) + answer)

        return self.serve(socketserver.ThreadingTCPServer((HOST, 0), Handler))

    def test_iam_signs_with_keys_and_with_a_role(self):
        keys, accepted = botocore.credentials.Credentials("AKID", "the/secret+key"), []

        def accepts(message):
            accepted.append(is_signed_by(message, keys))
            return accepted[-1]

        port = self.msk(accepts)
        self.origin, self.copy = self.start(self.node(1, f"kafka.advertised={HOST}:{port}"), self.node(1))
        self.origin.braid("topic", "create", "t")
        self.origin.braid("produce", "t", "a")

        def mirror(*options):
            iam = ("--replace", "--mechanism", "AWS_MSK_IAM", "--region", "eu-west-1")
            self.mirror(*iam, *options, source=f"kafka://{HOST}:{port}")

        mirror("--user", "AKID", "--password-file", self.secret("wrong"))
        self.error_says("the login by AWS_MSK_IAM is refused")
        mirror("--user", "AKID", "--password-file", self.secret(keys.secret_key))
        self.status(lambda it: it["state"] == "following")
        self.assert_values(self.copy, "t", ["a"])
        eventually(lambda: accepted.count(True) >= 6)

        def assume_role(form, _):
            if (form["RoleArn"], form["WebIdentityToken"]) != ("arn:aws:iam::1:role/mirror", "identity"):
                return 403, ""
            fields = {"AccessKeyId": keys.access_key, "SecretAccessKey": keys.secret_key, "SessionToken": keys.token}
            fields["Expiration"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
            return 200, "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())

        keys = botocore.credentials.Credentials("ASIA", "temporary", "session/token+1=")
        role = ("--identity", "arn:aws:iam::1:role/mirror", "--token-file", self.secret("identity"))
        mirror("--credentials", "aws_web_identity", "--credentials-url", self.endpoint(assume_role), *role)
        self.origin.braid("produce", "t", "b")
        self.status(lambda it: it["topics"][0]["ends"] == [2])
        self.assert_values(self.copy, "t", ["a", "b"])

    def test_options_of_another_mechanism_are_refused(self):
        (self.copy,) = self.start(self.node(1))
        for options, field in (
            ("--mechanism OAUTHBEARER", "token_url"),
            ("--user a --region eu-west-1", "region"),
            ("--mechanism AWS_MSK_IAM --user a", "region"),
            ("--mechanism AWS_MSK_IAM --region r --credentials azure_managed", "credentials"),
            ("--mechanism AWS_MSK_IAM --region r --user a --identity arn", "identity"),
            ("--mechanism OAUTHBEARER --token-file f --user a", "user"),
        ):
            words = f"mirror create m --from kafka://{HOST}:1 --topics t {options}".split()
            self.assertIn(f"{field}: ", self.copy.tries(*words).stderr)
