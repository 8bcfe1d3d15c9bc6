# Braid, Apache-2.0.
#
# Answers that are not the store's own, as those of a proxy in front of it, and a request that it takes late.
import http.server
import threading
import time
import urllib.parse

from broker import HOST, eventually
from cluster_clients import PERSISTENT, amqp_channel
from tier_case import TierCase, values

PAGE, NO_ROUTE = (200, b"<html>Back soon</html>"), (404, b"404 page not found")
NO_KEY = 404, b"<Error><Code>NoSuchKey</Code></Error>"


class Bucket(http.server.ThreadingHTTPServer):
    """S3 in memory. Where `instead(method, key)` gives a status and a body, that is the answer and nothing is done."""

    port = None

    def __init__(self):
        super().__init__((HOST, 0), Answering)
        self.objects, self.instead = {}, lambda method, key: None
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def setting(self, _):
        return f"kind: s3, url: 'http://{HOST}:{self.server_port}', user: a, secret: b"

    def keys(self, prefix):
        return sorted(key for key in self.objects.copy() if key.startswith(prefix))

    def handle_error(self, *_):
        pass  # a node was killed in a request


class Answering(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        path, _, query = urllib.parse.unquote(self.path[1:]).partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, said = self.listed(query) if query else self.server.instead(self.command, path) or self.done(path, body)
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%b" % (status, len(said), said))

    do_PUT = do_DELETE = do_GET

    def listed(self, query):
        items = (f"<Contents><Key>{key}</Key><Size>{len(body)}</Size></Contents>"
                 for key, body in self.server.objects.copy().items() if key.startswith(query.partition("prefix=")[2]))
        return 200, f"<ListBucketResult>{''.join(items)}</ListBucketResult>".encode()

    def done(self, key, body):
        objects = self.server.objects
        if self.command == "PUT":
            objects[key] = body
            return 200, b""
        if self.command == "DELETE":
            return (204, b"") if objects.pop(key, None) else NO_KEY
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        return (206, objects[key][first:last + 1]) if key in objects else NO_KEY

    def log_message(self, *_):
        pass


class Answers(TierCase):
    @classmethod
    def setUpClass(cls):
        pass

    def setUp(self):
        self.store = Bucket()
        self.addCleanup(self.store.server_close)
        self.addCleanup(self.store.shutdown)
        super().setUp()

    def answer_first(self, answers, is_meant):
        """The first request of each method gets its answer. Their keys come into what is returned."""
        keys = {}
        def instead(method, key):
            if method in answers and method not in keys and is_meant(key):
                keys[method] = key
                return answers[method]
        self.store.instead = instead
        return keys

    def test_a_deletion_that_arrives_behind_the_repeated_upload_takes_no_record(self):
        self.alone()
        self.create("t")
        keys = self.answer_first({"GET": NO_KEY, "DELETE": (504, b"it is still on its way")}, lambda key: "/catalog/" not in key)
        self.produce("t", values(0, 10))
        self.wait_until_cold("t")
        self.store.objects.pop(keys["DELETE"], None)
        self.assertReads("t", values(0, 10))

    def test_a_new_topic_does_not_wait_for_deletions(self):
        self.alone("tier.upload_interval=1h")
        for name in ("old", "gone"):
            self.create(name, {"storage": "object"})
        for number in range(20):
            self.produce("old", values(number, number + 1))
        self.store.instead = lambda method, key: time.sleep(0.5) if method == "DELETE" and "/ahead/" in key else None
        before = set(self.keys_with("ahead"))
        self.admin().delete_topics(["gone"])["gone"].result()  # they begin with this
        eventually(lambda: before - set(self.keys_with("ahead")))
        self.create("new", {"storage": "object"})
        self.produce("new", values(0, 1))
        self.assertTrue(before & set(self.keys_with("ahead")))
        self.store.instead = lambda method, key: None

    def test_a_stop_in_order_doubles_nothing_that_amq_topic_is_passing_on(self):
        node, is_written = self.alone(), threading.Event()
        self.create("t", {"storage": "object"})
        self.store.instead = lambda method, key: is_written.set() or time.sleep(0.7) if method == "PUT" and "/ahead/" in key else None
        channel = amqp_channel(node)
        channel.basic_publish("amq.topic", "t.x", "once", PERSISTENT)
        channel.connection.close()
        eventually(is_written.is_set)
        self.assertEqual(node.stop(), 0)
        amqp_channel(*self.start(node)).basic_publish("amq.topic", "t.x", "last", PERSISTENT)
        eventually(lambda: "last" in self.records(node, "t"), pause_s=0.2)
        self.assertEqual(self.records(node, "t"), ["once", "last"])

    def test_a_write_that_is_answered_with_a_page_is_not_acknowledged_for_that(self):
        node = self.alone("tier.upload_interval=1h")
        self.create("t", {"storage": "object"})
        keys = self.answer_first({"PUT": PAGE}, lambda key: "/ahead/" in key)
        self.produce("t", [b"kept"])
        self.assertIn("PUT", keys)
        node.kill()
        self.start(node)
        self.assertReads("t", [b"kept"])

    def test_an_object_is_deleted_though_another_has_answered_the_first_try(self):
        self.alone()
        for answer in (PAGE, NO_ROUTE):
            self.create("t")
            self.produce("t", [b"gone"])
            self.wait_until_cold("t")
            keys = self.answer_first({"DELETE": answer}, lambda key: "/catalog/" not in key)
            self.admin().delete_topics(["t"])["t"].result()
            eventually(lambda: keys and not self.objects(), self.objects)

    def test_a_check_gives_no_record_up_for_an_answer_of_another(self):
        node = self.alone("tier.upload_interval=1h")
        self.create("t", {"storage": "object"})
        self.produce("t", [b"kept"])
        for answer in (PAGE, (200, b""), NO_ROUTE):
            self.store.instead = lambda method, key: answer if method == "GET" else None
            self.assertNotIn("give its records up", node.tries("storage", "check", "--repair", "--yes").stdout)
        self.store.instead = lambda method, key: None
        self.assertReads("t", [b"kept"])
