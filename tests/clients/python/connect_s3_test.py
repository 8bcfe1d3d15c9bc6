# Braid, Apache-2.0.
#
# Objects, as DuckDB reads them. The server is s3rver; connect_large_test has MinIO, Azurite and Hadoop.
import json
import re
import sys
import urllib.parse

from broker import HOST
from connect_case import free_port, reading
from connect_web_case import CACHE, SECRETS, StandIn, WebCase, query

sys.path.append(str(CACHE / "moto/packages"))
import boto3  # noqa: E402
import botocore.auth  # noqa: E402
import botocore.awsrequest  # noqa: E402
import botocore.credentials  # noqa: E402


def is_signed(request, service, region, token=None):
    """By botocore's reckoning."""
    names, signature = re.search(r"SignedHeaders=(\S+), *Signature=(\w+)", request.headers["Authorization"]).groups()
    path, _, asked = request.path.partition("?")
    again = botocore.awsrequest.AWSRequest(request.method, f"http://{request.headers['Host']}{urllib.parse.quote(urllib.parse.unquote(path))}",
                                           {name: request.headers[name] for name in names.split(";")}, request.body, params=dict(urllib.parse.parse_qsl(asked)))
    again.context["timestamp"] = request.headers["X-Amz-Date"]
    signer = (botocore.auth.S3SigV4Auth if service == "s3" else botocore.auth.SigV4Auth)(
        botocore.credentials.Credentials(SECRETS["ACCESS_KEY"], SECRETS["SECRET_KEY"]), service, region)
    is_right = signer.signature(signer.string_to_sign(again, signer.canonical_request(again)), again) == signature
    return is_right and again.headers["x-amz-security-token"] == token


class BucketCase(WebCase):
    """For a `server` at `port`, with the bucket "lake"."""

    def connect(self, user, secret):
        self.url, self.keys = f"http://{HOST}:{self.port}/lake", dict(user=user, secret=secret)
        self.client = boto3.client("s3", "us-east-1", endpoint_url=f"http://{HOST}:{self.port}", aws_access_key_id=user, aws_secret_access_key=secret)
        self.client.create_bucket(Bucket="lake")

    def to_bucket(self, preset, **changes):
        return self.run_example(preset, url=self.url, **self.keys, **changes)

    def fetched(self, prefix):
        """A folder with these objects."""
        folder = self.scratch()
        for page in self.client.get_paginator("list_objects_v2").paginate(Bucket="lake", Prefix=prefix):
            for key in (each["Key"] for each in page.get("Contents", [])):
                (folder / key).parent.mkdir(parents=True, exist_ok=True)
                (folder / key).write_bytes(self.client.get_object(Bucket="lake", Key=key)["Body"].read())
        return folder

    def numbers(self, prefix):
        return sorted(n for n, in query(f"SELECT n FROM '{self.fetched(prefix)}/**/*.{self.ENDINGS[prefix]}'"))

    ENDINGS = dict(s3="jsonl.gz", parquet="parquet", minio="jsonl.zst", r2="csv", gcs="jsonl")

    def test_the_examples(self):
        self.begin(readings=100, partitions=2)
        for preset in self.ENDINGS:
            self.to_bucket(preset, path=preset + "/day=%Y-%m-%d")
            self.assertEqual(self.numbers(preset), list(range(100)), preset)
        first = min(self.fetched("parquet").rglob("*.parquet"))
        self.assertRegex(str(first), r"/parquet/day=20\d\d-\d\d-\d\d/sensors\+0\+0{19}\.parquet$")
        self.assertIn("NoSuchBucket", self.probe(self.example_settings("s3", url=self.url + "s", region="us-east-1", **self.keys)))

    def test_each_message_is_there_once_when_the_store_was_killed(self):
        self.begin(partitions=2)
        name = self.to_bucket("parquet", path="parquet", **{"batch.time": "300ms"})
        self.kill_the_target(name, "sensors", self.server, lambda: self.numbers("parquet"), once=True)

    def test_each_message_is_there_once_when_the_broker_was_killed(self):
        self.begin()
        name = self.to_bucket("parquet", path="parquet/${payload.n div 10 mod 3}", **{"batch.count": 300})
        self.assertEqual(list(range(self.kill_the_broker([name]))), self.numbers("parquet"))


class S3rver(BucketCase):
    def setUp(self):
        self.port = free_port()
        self.server = self.serve(["node", "--openssl-legacy-provider", CACHE / "targets/node_modules/s3rver/bin/s3rver.js", "--silent", "--address", HOST,
                                  "--port", self.port, "--directory", self.scratch()], self.port)
        self.connect("S3RVER", "S3RVER")


class StandIns(WebCase):
    def test_a_batch_that_comes_again_shorter_replaces_its_objects_which_are_signed(self):
        self.begin(readings=100)
        objects, answers = {}, [False]
        def answer(request):
            assert is_signed(request, "s3", "eu-west-1", "for-now")
            if request.method == "GET":
                return 403, "<Error><Code>AccessDenied</Code></Error>"
            objects[request.path] = request.body
            return None if answers[0] or len(objects) < 3 else (500, "kept, but not acknowledged")
        settings = dict(url=StandIn(self, answer).url, session_token="for-now", path="part=${payload.n div 20 mod 3} é", compression="none")
        self.wait_for(self.example("s3", **settings, **{"batch.time": "20ms"}), lambda status: "500" in status["error"])
        self.example("s3", **settings, filter="1 = 1", **{"batch.count": 7, "batch.time": "20ms"})
        self.broker.restart(by_force=True)
        answers[0] = True
        self.drained("s3")
        self.assertEqual(sorted(json.loads(line)["n"] for body in objects.values() for line in body.splitlines()), list(range(100)))

    def test_a_request_that_arrives_behind_those_of_a_successor_takes_nothing_away(self):
        self.begin(readings=10)
        objects, late, is_well = {}, {}, [False]
        def answer(request):
            if request.method == "GET":
                return 403, "<Error><Code>AccessDenied</Code></Error>"
            if not is_well[0]:
                late.setdefault(request.path, request.body)
                return 500, "it is still on its way"
            objects[request.path] = request.body
        settings = {"url": StandIn(self, answer).url, "path": "${payload.n mod 2}", "compression": "none", "batch.time": "1s"}
        self.wait_for(self.example("s3", **settings), lambda status: "500" in status["error"])
        self.produce("sensors", map(reading, range(10, 100)))
        self.broker.kill()
        is_well[0] = True
        self.broker.start()
        self.drained("s3")
        bodies = (objects | late).values()
        self.assertEqual(sorted(json.loads(line)["n"] for body in bodies for line in body.splitlines()), list(range(100)))

    def hadoop(self, *to_renames):
        """These are the first answers to RENAME."""
        to_renames = iter(to_renames)
        def answer(request):
            if "op=CREATE" in request.path:
                return 307, "", {"Location": server.url + "/data"}
            if "op=OPEN" in request.path:
                return 404, {"RemoteException": {"exception": "FileNotFoundException"}}
            return {"FileStatuses": {}} if request.method == "GET" else next(to_renames, {"boolean": True}) if "op=RENAME" in request.path else (201, "")
        server = StandIn(self, answer)
        return server

    def test_a_file_of_hadoop_is_not_taken_for_named_when_a_page_or_a_no_has_answered(self):
        self.begin(readings=1)
        hadoop = self.hadoop("<html><script async=true></script></html>", {"boolean": False})
        self.run_example("hdfs", url=hadoop.url)
        self.assertEqual(sum("op=RENAME" in each.path for each in hadoop.requests), 3)

    def test_an_upload_to_hadoop_that_was_given_up_spoils_nothing_when_it_arrives_late(self):
        self.begin(readings=40)
        files, late = {}, []
        def answer(request):
            path, _, asked = request.path.removeprefix("/webhdfs/v1").partition("?")
            asked = dict(urllib.parse.parse_qsl(asked))
            match asked.get("op"):
                case "LISTSTATUS":
                    return {"FileStatuses": {}}
                case "CREATE":
                    return 307, "", {"Location": hadoop.url + path}
                case "DELETE":
                    return {"boolean": files.pop(path, None) is not None}
                case "RENAME":
                    files[late[0]] = b""
                    files[asked["destination"]] = files.pop(path)
                    return {"boolean": True}
                case None if len(late) < 2:  # the first is still on its way, and the second breaks off
                    late.append(path)
                    files[path] = request.body[:10]
                    return 504, ""
                case None:
                    files[path] = request.body
        hadoop = StandIn(self, answer)
        self.run_example("hdfs", url=hadoop.url, format="jsonl", compression="none", columns=None)
        files.pop(late[0], None)
        self.assertEqual([path for path in files if not path.endswith(".jsonl")], [])
        self.assertCountEqual([json.loads(line)["n"] for body in files.values() for line in body.splitlines()], range(40))

    def test_azure_and_hadoop_are_asked_in_their_own_words(self):
        self.begin(readings=1, SIGNATURE="sv=1&sig=x")
        azure = StandIn(self, lambda request: "<EnumerationResults></EnumerationResults>" if request.method == "GET" else None)
        self.run_example("azure-blob", url=azure.url + "/lake")
        put, = azure.posted()
        self.assertRegex(put.path, r"^/lake/sensors/day%3D[-\d]+/sensors%2B0%2B0+\.jsonl\?sv=1&sig=x$")
        self.assertEqual((put.headers["x-ms-blob-type"], put.body.decode()), ("BlockBlob", reading(0)[1] + "\n"))
        hadoop = self.hadoop()
        self.run_example("hdfs", url=hadoop.url)
        _, data, rename = hadoop.posted()
        self.assertEqual(data.body[:4], b"PAR1")
        self.assertRegex(rename.path, r"/lake/sensors/[^/]+/\.\w+\.part\?op=RENAME&destination=/lake/sensors/.*\.parquet&user.name=braid")
        self.assert_gives_up_on_a_frozen_server("s3")


def load_tests(loader, tests, pattern):
    return loader.suiteClass(map(loader.loadTestsFromTestCase, (S3rver, StandIns)))
