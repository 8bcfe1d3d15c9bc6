# Braid, Apache-2.0.
#
# Tiered storage and connectors get credentials as each cloud issues them. Every endpoint is a mock on loopback, and
# every source names its endpoint, so no test can reach a metadata service.
import base64
import datetime
import hashlib
import itertools
import json
import os
import subprocess
import threading
import time
import urllib.parse

from broker import eventually
from connect_web_case import StandIn, WebCase

LIFETIME_S = 4
SOURCES = {
    "aws_web_identity": {"identity": "arn:aws:iam::1:role/braid", "token_file": True},
    "aws_container": {"token_file": True},
    "aws_instance": {},
    "google_workload": {},
    "azure_managed": {"identity": "client-1"},
    "azure_workload": {"identity": "client-1", "tenant": "tenant-1", "token_file": True},
}


class Cloud:
    """It issues short-lived credentials in the way of one source, and has a store that accepts only those."""

    def __init__(self, case, source="keys"):
        self.case, self.source, self.numbers = case, source, itertools.count()
        self.expiries, self.used, self.refused, self.objects = {}, [], [], {}
        self.token, self.hold = "first", lambda request: None
        self.issuer, self.store = StandIn(case, self.issue), StandIn(case, self.serve)

    def issue(self, request):
        url, same = urllib.parse.urlsplit(request.path), self.case.assertEqual
        asked = dict(urllib.parse.parse_qsl(request.body.decode() or url.query))
        if self.source == "aws_instance":
            if url.path == "/latest/api/token":
                same((request.method, "X-aws-ec2-metadata-token-ttl-seconds" in request.headers), ("PUT", True))
                return "session"
            same(request.headers["X-aws-ec2-metadata-token"], "session")
            if url.path.endswith("/security-credentials/"):
                return "braid-role"
            same(url.path, "/latest/meta-data/iam/security-credentials/braid-role")
        presented = {
            "aws_web_identity": asked.get("WebIdentityToken"),
            "aws_container": request.headers["Authorization"],
            "azure_workload": asked.get("client_assertion"),
        }
        if presented.get(self.source, self.token) != self.token:
            return 403, "the token has been replaced"
        name = f"issued-{next(self.numbers)}"
        self.expiries[name] = time.time() + LIFETIME_S
        until = datetime.datetime.fromtimestamp(self.expiries[name], datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        if self.source == "aws_web_identity":
            same((asked["Action"], asked["RoleArn"]), ("AssumeRoleWithWebIdentity", "arn:aws:iam::1:role/braid"))
            parts = {"AccessKeyId": name, "SecretAccessKey": "s", "SessionToken": name, "Expiration": until}
            return (
                "<Credentials>" + "".join(f"<{key}>{value}</{key}>" for key, value in parts.items()) + "</Credentials>"
            )
        if self.source.startswith("aws"):
            return {"AccessKeyId": name, "SecretAccessKey": "s", "Token": name, "Expiration": until}
        if self.source == "google_workload":
            same(request.headers["Metadata-Flavor"], "Google")
            same(url.path, "/computeMetadata/v1/instance/service-accounts/default/token")
        elif self.source == "azure_managed":
            same((request.headers["Metadata"], asked["client_id"]), ("true", "client-1"))
            same(asked["resource"], "https://storage.azure.com/")
            return {"access_token": name, "expires_in": "86400", "expires_on": str(int(self.expiries[name]))}
        else:
            same((url.path, asked["scope"]), ("/tenant-1/oauth2/v2.0/token", "https://storage.azure.com/.default"))
        return {"access_token": name, "expires_in": LIFETIME_S}

    def serve(self, request):
        authorization = request.headers["Authorization"] or ""
        name = request.headers["X-Amz-Security-Token"] or authorization.removeprefix("Bearer ")
        is_signed_by_it = authorization.startswith("Bearer ") or f"Credential={name}/" in authorization
        if not is_signed_by_it or self.expiries.get(name, 0) < time.time():
            self.refused.append(name)
            return 403, "<Error><Code>ExpiredToken</Code></Error>"
        self.used.append(name)
        key, _, query = request.path.partition("?")
        if query:
            return (
                "<EnumerationResults></EnumerationResults>"
                if "comp=list" in query
                else "<ListBucketResult></ListBucketResult>"
            )
        if request.method == "PUT":
            self.case.assertEqual(base64.b64decode(request.headers["Content-MD5"]), hashlib.md5(request.body).digest())
            self.hold(request)
            self.objects[key] = request.body
        if request.method != "GET":
            return None
        first, last = map(int, request.headers["Range"].removeprefix("bytes=").split("-"))
        if key not in self.objects:
            return 404, "<Error><Code>NoSuchKey</Code></Error>"
        return 206, self.objects[key][first : last + 1]

    def renewals(self):
        return len(set(self.used))


class CloudCase(WebCase):
    def setUp(self):
        self.secrets = self.scratch()

    def write_secret(self, name, text):
        (self.secrets / "new").write_text(text + "\n")
        return str((self.secrets / "new").replace(self.secrets / name))

    def options_of(self, source):
        options = dict(SOURCES[source])
        if "token_file" in options:
            options["token_file"] = self.write_secret(source, "first")
        return options

    def start_tier(self, stores, **environment):
        self.start(f"tier.stores={json.dumps(stores)}", "tier.gather_interval=5ms", environment=environment)
        for store in stores:
            self.topic(store["name"], **{"storage": "object", "remote.storage.name": store["name"]})

    def keep_writing(self, topics, until):
        def has_happened():
            for topic in topics:
                self.produce(topic, ['{"n": 1}'])
            time.sleep(0.1)
            return until()

        eventually(has_happened, self.broker.text, 60)


class TieredStorage(CloudCase):
    def test_each_source_is_renewed_before_it_expires_and_reads_its_token_again(self):
        clouds = {source: Cloud(self, source) for source in SOURCES}
        self.start_tier(
            [
                {"name": source, "kind": "azure" if source.startswith("azure") else "s3", "url": cloud.store.url + "/b"}
                | {"credentials": source, "credentials_url": cloud.issuer.url}
                | self.options_of(source)
                for source, cloud in clouds.items()
            ]
        )
        self.keep_writing(clouds, lambda: all(cloud.renewals() >= 2 for cloud in clouds.values()))
        for source, cloud in clouds.items():
            self.write_secret(source, "second")
            cloud.token = "second"
        self.keep_writing(clouds, lambda: all(cloud.renewals() >= 4 for cloud in clouds.values()))
        self.assertEqual({source: cloud.refused for source, cloud in clouds.items() if cloud.refused}, {})

    def test_keys_in_files_are_rotated_without_a_restart_and_no_role_is_asked_for(self):
        cloud = Cloud(self)
        cloud.expiries = {"old": time.time() + 600, "new": time.time() + 600}
        key = "${file:" + self.write_secret("key", "old") + "}"
        store = {"name": "cold", "url": cloud.store.url + "/b", "user": key, "secret": key, "session_token": key}
        self.start_tier([store], AWS_CONTAINER_CREDENTIALS_FULL_URI=cloud.issuer.url)
        self.keep_writing(["cold"], lambda: "old" in cloud.used)
        self.write_secret("key", "new")
        self.keep_writing(["cold"], lambda: "new" in cloud.used)
        self.assertEqual((cloud.refused, cloud.issuer.requests), ([], []))

    def test_a_put_that_stalls_is_repeated_with_the_same_key_class_and_checksum(self):
        cloud, is_over, stalled = Cloud(self), threading.Event(), []
        self.addCleanup(is_over.set)
        cloud.expiries = {"a": time.time() + 600}
        store = {"name": "cold", "url": cloud.store.url + "/b", "user": "a", "secret": "b", "session_token": "a"}
        self.start_tier([store | {"kms_key": "alias/braid", "storage_class": "STANDARD_IA"}])

        def stall_the_first(request):
            if "/ahead/" in request.path and not stalled:
                stalled.append(request)
                is_over.wait(60)

        cloud.hold = stall_the_first
        self.produce("cold", ["kept"])
        attempts = [each for each in cloud.store.posted() if each.path == stalled[0].path and each.method == "PUT"]
        self.assertEqual([each.body for each in attempts], 2 * [stalled[0].body])
        names = ("x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-storage-class")
        self.assertEqual([attempts[1].headers[name] for name in names], ["aws:kms", "alias/braid", "STANDARD_IA"])
        self.assertEqual([each.value() for each in self.records("cold", 1)], [b"kept"])

    def test_settings_that_contradict_the_source_are_refused(self):
        for more, said in (
            ({"credentials": "aws_instance", "user": "a"}, "does not apply"),
            ({"credentials": "azure_managed"}, "does not fit"),
            ({"user": "a", "secret": "b", "storage_class": "GLACIER"}, "read at once"),
        ):
            store = {"name": "cold", "url": "http://127.0.0.1:1/b"} | more
            if "credentials" in more:
                store["credentials_url"] = "http://127.0.0.1:1"
            self.assertIn(said, self.check_settings(f"tier.stores={json.dumps([store])}"))

    def check_settings(self, setting):
        done = subprocess.run(
            [os.environ["BRAID_BINARY"], "serve", "--check", "--set", setting],
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertNotEqual(done.returncode, 0)
        return done.stderr


class Connectors(CloudCase):
    def start_connectors(self, **environment):
        self.start(f"extensions.connect.secrets={self.secrets}", environment=environment)
        self.topic("in")

    def sink(self, cloud, kind, **more):
        options = self.options_of(cloud.source) | {"source": cloud.source, "url": cloud.issuer.url}
        return {
            "name": f"{kind}-{cloud.source}",
            "type": kind,
            "from.topics": "in",
            "batch.time": "1ms",
            "url": cloud.store.url + "/b",
            "credentials": options,
        } | more

    def test_sinks_use_each_source_and_renew_it(self):
        self.start_connectors()
        clouds = [Cloud(self, source) for source in SOURCES]
        for cloud in clouds:
            self.apply(self.sink(cloud, "azure-blob" if cloud.source.startswith("azure") else "s3"))
        clouds.append(Cloud(self, "google_workload"))
        self.apply(self.sink(clouds[-1], "webhook"))
        clouds.append(Cloud(self, "aws_instance"))
        clouds[-1].store.answer = lambda request: (
            clouds[-1].serve(request) or {"FailedRecordCount": 0, "Records": [{"SequenceNumber": "1"}]}
        )
        self.apply(
            self.sink(
                clouds[-1], "kinesis", region="eu-west-1", target="s", url=clouds[-1].store.url, **{"batch.count": 1}
            )
        )
        self.keep_writing(["in"], lambda: all(cloud.renewals() >= 3 for cloud in clouds))
        self.assertEqual([cloud.source for cloud in clouds if cloud.refused], [])

    def test_a_token_outside_the_secrets_is_not_sent_to_an_endpoint_that_the_connector_names(self):
        outside = self.scratch() / "token"
        outside.write_text("first")
        self.start_connectors(AWS_WEB_IDENTITY_TOKEN_FILE=outside)
        cloud = Cloud(self, "aws_web_identity")
        self.produce("in", ["{}"])
        for token_file in (str(outside), ""):
            settings = self.sink(cloud, "s3", name=f"sink-{len(token_file)}")
            settings["credentials"]["token_file"] = token_file
            self.wait_for(self.apply(settings), lambda status: "extensions.connect.secrets" in status["error"])
        self.assertEqual(cloud.issuer.requests, [])

    def test_hdfs_goes_on_at_the_name_node_that_is_active(self):
        self.start_connectors()
        active, written = [1], []
        data_node = StandIn(self, lambda request: written.append(request.body) or (201, ""))

        def name_node(number):
            def answer(request):
                if number != active[0]:
                    return 403, {"RemoteException": {"exception": "StandbyException"}}
                if "op=CREATE" in request.path:
                    return 307, "", {"Location": data_node.url + request.path}
                return (
                    {"FileStatuses": {"FileStatus": []}}
                    if "op=LIST" in request.path
                    else ""
                    if "renameoptions" in request.path
                    else {"boolean": True}
                )

            return StandIn(self, answer).url

        urls = f"{name_node(0)}, {name_node(1)}"
        self.apply(
            {"name": "hdfs", "type": "hdfs", "from.topics": "in", "batch.time": "1ms", "url": urls, "user": "braid"}
        )
        for number in (1, 0):
            active[0] = number
            self.produce("in", [str(number)])
            status = self.wait_for("hdfs", lambda status, count=2 - number: status["messages"] == count)
        self.assertEqual((written, status["failures"]), ([b"1\n", b"0\n"], 0))
