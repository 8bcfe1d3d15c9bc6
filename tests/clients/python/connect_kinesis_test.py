# Braid, Apache-2.0.
#
# Amazon's services as kinesalite and moto play them; and answers that take a request in part, from a server of ours.
import base64
import json
import urllib.parse

import object_stores
from broker import HOST
from connect_case import free_port, reading
from connect_s3_test import boto3, is_signed
from connect_web_case import CACHE, StandIn, WebCase

VALUES = [reading(n)[1] for n in range(40)]


def client(service, port):
    return boto3.client(service, "us-east-1", endpoint_url=f"http://{HOST}:{port}", aws_access_key_id="braid", aws_secret_access_key="any")


class Kinesalite(WebCase):
    def test_nothing_is_lost_when_it_is_killed(self):
        self.begin(partitions=2)
        port = free_port()
        program = f"require('{CACHE}/targets/node_modules/kinesalite')({{path: '{self.scratch()}', createStreamMs: 0}}).listen({port}, '{HOST}')"
        server, kinesis, url = self.serve(["node", "-e", program], port), client("kinesis", port), f"http://{HOST}:{port}"
        self.assertIn("ResourceNotFound", self.probe(self.example_settings("kinesis", url=url)))
        kinesis.create_stream(StreamName="readings", ShardCount=1)
        def arrived():
            numbers, place = [], kinesis.get_shard_iterator(StreamName="readings", ShardId="shardId-000000000000", ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
            while (page := kinesis.get_records(ShardIterator=place))["Records"]:
                self.assertTrue(all(each["PartitionKey"] == json.loads(each["Data"])["id"] for each in page["Records"]))
                numbers, place = numbers + [json.loads(each["Data"])["n"] for each in page["Records"]], page["NextShardIterator"]
            return numbers
        self.kill_the_target(self.run_example("kinesis", url=url), "sensors", server, arrived)


class Moto(WebCase):
    @classmethod
    def setUpClass(cls):
        cls.moto = object_stores.started(cls, "moto")
        cls.url = f"http://{HOST}:{cls.moto.port}"

    def bodies(self, queue, count):
        sqs, got = client("sqs", self.moto.port), []
        while len(got) < count:
            messages = sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, MessageSystemAttributeNames=["All"])["Messages"]
            sqs.delete_message_batch(QueueUrl=queue, Entries=[{"Id": str(i), "ReceiptHandle": each["ReceiptHandle"]} for i, each in enumerate(messages)])
            got += messages
        return got

    def test_sqs_and_sns(self):
        self.begin(readings=40)
        self.produce("sensors", [("k", b"\xff")])
        sqs, sns = client("sqs", self.moto.port), client("sns", self.moto.port)
        fifo = sqs.create_queue(QueueName="readings.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
        self.assertEqual(self.dead_letters(self.run_example("sqs", url=self.url), 1)[0][0], b"\xff")
        self.assertCountEqual([(each["Attributes"]["MessageGroupId"], each["Body"]) for each in self.bodies(fifo, 40)], map(reading, range(40)))
        queue = sqs.create_queue(QueueName="heat")["QueueUrl"]
        sns.subscribe(TopicArn=sns.create_topic(Name="heat")["TopicArn"], Protocol="sqs", Endpoint="arn:aws:sqs:us-east-1:123456789012:heat")
        self.run_example("sns", url=self.url)
        self.assertEqual([json.loads(each["Body"])["Message"] for each in self.bodies(queue, 9)], [f"device-{n % 16} has {n} degrees" for n in range(31, 40)])

    def test_firehose(self):
        self.begin(readings=40)
        client("firehose", self.moto.port).create_delivery_stream(DeliveryStreamName="readings", ExtendedS3DestinationConfiguration={
            "RoleARN": "arn:aws:iam::123456789012:role/any", "BucketARN": "arn:aws:s3:::old", "Prefix": "hose/"})
        self.run_example("firehose", url=self.url)
        self.assertCountEqual(b"".join(map(self.moto.read, self.moto.keys("hose"))).decode().splitlines(), VALUES)

    def test_dynamodb(self):
        self.begin(readings=40)
        self.produce("sensors", ['{"id": "all", "n": [1.5, null, true, {"a": "b"}]}', '{"n": 1}', '{"id": 5}'])
        dynamodb = client("dynamodb", self.moto.port)
        dynamodb.create_table(TableName="devices", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], BillingMode="PAY_PER_REQUEST",
                              AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
        self.assertCountEqual([value for value, _ in self.dead_letters(self.run_example("dynamodb", url=self.url), 2)], [b'{"n": 1}', b'{"id": 5}'])
        self.assertEqual({each["id"]["S"]: each["n"] for each in dynamodb.scan(TableName="devices")["Items"] if "seen" in each},
                         {f"device-{n % 16}": {"N": str(n)} for n in range(40)} | {"all": {"L": [{"N": "1.5"}, {"NULL": True}, {"BOOL": True}, {"M": {"a": {"S": "b"}}}]}})


class PartialFailures(WebCase):
    def run_against(self, preset, take, described={}, **changes):
        """take(what was asked, whether for the first time) gives the answer."""
        def answer(request):
            assert is_signed(request, preset, "us-east-1", "for-now")
            if any(word in f"{request.headers['X-Amz-Target']}{request.body[:20]}" for word in ("Describe", "Get")):
                return described
            taken.append(request)
            if len(taken) == 1:
                return 400, {"__type": "ThrottlingException"}
            return take(dict(urllib.parse.parse_qsl(request.body.decode())) if preset == "sns" else json.loads(request.body), len(taken) == 2)
        taken = []
        return self.run_example(preset, url=StandIn(self, answer).url, session_token="for-now", **changes)

    def test_records_that_were_put_off_go_again_with_those_of_their_key_behind_them(self):
        self.begin(readings=600)
        numbers = []
        def take(asked, is_first):
            assert len(asked["Records"]) <= 500
            got = [json.loads(base64.b64decode(each["Data"]))["n"] for each in asked["Records"]]
            numbers.extend(n for n in got if not (is_first and n == 3))
            return {"Records": [{"ErrorCode": "ProvisionedThroughputExceededException"} if is_first and n == 3 else {} for n in got]}
        self.run_against("kinesis", take)
        self.assertEqual(set(numbers), set(range(600)))
        self.assertEqual([n for n in numbers if n % 16 == 3][-38:], list(range(3, 600, 16)))
        self.assertEqual([n for n in numbers if n % 16 != 3], [n for n in range(600) if n % 16 != 3])
        self.assert_gives_up_on_a_frozen_server("kinesis")

    def test_an_ordered_request_has_each_key_once(self):
        self.begin(readings=40)
        requests = []
        def take(asked, _):
            requests.append([json.loads(base64.b64decode(each["Data"]))["n"] for each in asked["Records"]])
            return {"Records": [{} for _ in asked["Records"]]}
        self.run_against("kinesis", take, ordered=True)
        self.assertEqual(requests, [list(range(16)), list(range(16, 32)), list(range(32, 40))])

    def test_queues_topics_and_tables_say_which_have_failed(self):
        self.begin(readings=16)
        got = []
        def failures(entries, is_first):
            assert len(entries) <= 10
            codes = {id: {VALUES[3]: "InvalidMessageContents", VALUES[5]: is_first and "InternalError"}.get(body) for id, body in entries}
            got.extend(body for id, body in entries if not codes[id])
            return {id: code for id, code in codes.items() if code}
        def to_queue(asked, is_first):
            failed = failures([(each["Id"], each["MessageBody"]) for each in asked["Entries"]], is_first)
            return {"Failed": [{"Id": id, "Code": code} for id, code in failed.items()], "Successful": [{}] * (len(asked["Entries"]) - len(failed))}
        def to_topic(asked, is_first):
            failed = failures([(id, asked[name[:-2] + "Message"]) for name, id in asked.items() if name.endswith(".Id")], is_first)
            return "<PublishBatchResult><Failed>%s</Failed></PublishBatchResult>" % "".join(f"<member><Code>{code}</Code><Id>{id}</Id></member>" for id, code in failed.items())
        for preset, take in (("sqs", to_queue), ("sns", to_topic)):
            self.assertEqual(self.dead_letters(self.run_against(preset, take, filter="offset < 16", value=None), 1)[0][0].decode(), VALUES[3])
            self.assertCountEqual(got, VALUES[:3] + VALUES[4:16])
            got.clear()
        def to_table(asked, is_first):
            puts = asked["RequestItems"]["devices"]
            got.extend(int(each["PutRequest"]["Item"]["n"]["N"]) for each in puts[is_first:])
            return {"UnprocessedItems": {"devices": puts[:1]} if is_first else {}}
        self.produce("sensors", ['{"id": 18446744073709551615, "n": 16}'])
        self.run_against("dynamodb", to_table, {"Table": {"KeySchema": [{"AttributeName": "id"}]}})
        self.assertCountEqual(got, range(17))
