# Braid, Apache-2.0.
#
# Clients of MQTT and AMQP through nodes that do not lead. Whole suites come that way too: see BRAID_CLUSTER in launch.py.
import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import time

import paho.mqtt.client as paho
import pika

import greedy_clients as greedy
import launch
from authority import Authority
from broker import HOST, eventually
from cluster_clients import PERSISTENT, ShardsCase, amqp_channel
from kafka_requests import ask
from secured import PASSWORD, Mqtt, basic
from tls_case import CONNACK, CONNECT, PATIENCE_S, content_of, publish, receive, replace


def raw_mqtt(node):
    connection = socket.create_connection((HOST, node.ports["mqtt"]), PATIENCE_S)
    connection.sendall(CONNECT)
    assert receive(connection, 4) == CONNACK
    return connection


class AnyNode(ShardsCase):
    HAS_TLS = True

    def test_a_node_that_starts_anew_keeps_its_certificate_while_the_files_are_unfit(self):
        one, *_ = self.formed("cluster.spread_leaders=false")
        key, = (each.removeprefix("tls.key=") for each in one.settings if each.startswith("tls.key="))
        os.truncate(key, 10)
        before = len(one.text())
        self.fail_a_write(one)
        eventually(lambda: "; ready" in one.text()[before:].partition("starts again from its journals")[2] or not one.runs(), one.text)
        self.assertTrue(one.runs(), one.text()[before:])
        with socket.create_connection((HOST, one.tls_ports["mqtt"]), PATIENCE_S) as tcp:
            ssl.create_default_context(cafile=one.authority.certificate).wrap_socket(tcp, server_hostname=HOST).close()

    def test_a_node_that_starts_anew_keeps_its_bridges_certificates_while_the_files_are_unfit(self):
        far = launch.Broker(os.environ["BRAID_BINARY"], ["node.loops=1"], tls=True)
        self.addCleanup(shutil.rmtree, far.directory)
        far.start()
        self.addCleanup(far.kill)
        bridge = {"name": "hq", "address": f"{HOST}:{far.tls_ports['mqtt']}", "ca": str(far.authority.certificate)}
        one, *_ = nodes = self.formed("cluster.spread_leaders=false", "mqtt.bridges=" + json.dumps([bridge]),
                                      'mqtt.bridge_topics=[{"bridge": "hq", "filter": "up/#"}]')
        one.says(f"connected to {HOST}")
        os.truncate(far.authority.certificate, 10)
        before = len(one.text())
        self.fail_a_write(one)
        eventually(lambda: "; ready" in one.text()[before:].partition("starts again from its journals")[2] or not one.runs(), one.text)
        self.assertTrue(one.runs(), one.text()[before:])
        self.whole(*nodes)
        before = len(one.text())
        one.braid("partition", "transfer", one.id)
        eventually(lambda: f"connected to {HOST}" in one.text()[before:], one.text)

    def test_the_metrics_of_certificates_have_those_between_nodes_too(self):
        one, _, three = nodes = self.seeds("tls.reload_interval=50ms")
        three.settings, three.tls_ports = [each for each in three.settings if not each.startswith(("tls.certificate", "tls.key"))], {}
        authority = Authority(one.directory, "nodes")
        own = {node: authority.issue("node", days) for node, days in zip(nodes, (5, 200, 200))}
        for node, identity in own.items():
            node.settings += [f"cluster.tls.certificate={identity.certificate}", f"cluster.tls.key={identity.key}",
                              f"cluster.tls.ca={authority.certificate}"]
        self.serving(*self.whole(*self.start(*nodes)))
        days_left = lambda: [round((node.figure("tls_expiry_timestamp_seconds") - time.time()) / 86400) for node in nodes]
        reloads = lambda outcome: [node.figure(f'tls_reloads_total{{outcome="{outcome}"}}') for node in nodes]
        eventually(lambda: days_left() == [5, 90, 200], days_left)  # that for clients holds 90 days, and the third has none
        renewed = authority.issue("node", 60)
        replace(own[one].certificate, content_of(renewed.certificate))
        eventually(lambda: reloads("failed")[0] > 0, "the certificate is not the key's")
        self.assertEqual((days_left(), reloads("done")), ([5, 90, 200], [0, 0, 0]))
        replace(own[one].key, content_of(renewed.key))
        eventually(lambda: days_left() == [60, 90, 200], days_left)
        # Open links would go on with these, and none be made again.
        for unfit, why in ((authority.issue("node", only_for="SERVER_AUTH"), "as a client (uns"),
                           (Authority(one.directory, "other").issue("node"), "as a server (unable to get"),
                           (authority.issue("node", only_for="CLIENT_AUTH"), "as a server (uns")):
            replace(own[one].certificate, content_of(unfit.certificate))
            replace(own[one].key, content_of(unfit.key))
            one.says(why)
        self.assertEqual((reloads("done"), reloads("failed")[1:]), ([1, 0, 0], [0, 0]))

    def test_kafkas_clients_are_told_one_address_for_a_node_whoever_is_asked(self):
        """librdkafka ends its connection to a broker whose address changes, and sends again what was under way."""
        nodes = self.formed()
        wanted = {node.id: (HOST, node.tls_ports["kafka"]) for node in nodes}
        for node in nodes:
            tcp = socket.create_connection((HOST, node.tls_ports["kafka"]), PATIENCE_S)
            with ssl.create_default_context(cafile=node.authority.certificate).wrap_socket(tcp, server_hostname="localhost") as by_name:
                told = lambda: {each.node_id: (each.host, each.port) for each in ask(by_name, "Metadata", 9, topics=[]).brokers}
                eventually(lambda: told() == wanted, told)
                coordinator = ask(by_name, "FindCoordinator", 2, key="g")
                self.assertEqual((coordinator.host, coordinator.port), wanted[coordinator.node_id])

    def test_the_doctor_finds_nodes_that_give_kafkas_clients_the_same_address(self):
        one, two, _ = nodes = self.seeds()
        two.settings.append(f"kafka.advertised={HOST}:{one.ports['kafka']}")
        self.serving(*self.whole(*self.start(*nodes)))
        says = lambda: one.tries("doctor").stdout
        eventually(lambda: re.search("advertised address +problem .* as for node", says()), says)

    def test_a_certificate_is_the_client_identifier_whoever_leads(self):
        nodes = self.seeds("tls.client_certificates=wanted")
        for node in nodes:
            node.settings.append(f"tls.client_ca={node.authority.certificate}")
        first = self.serving(*self.whole(*self.start(*nodes)))
        first.braid("settings", "set", "tls.user_as_client_id", "true")
        first.kill()
        others = [node for node in nodes if node is not first]
        successor = self.serving(*others)
        entrance, = (node for node in others if node is not successor)
        context, pump = ssl.create_default_context(cafile=entrance.authority.certificate), entrance.authority.issue("pump")
        context.load_cert_chain(pump.certificate, pump.key)
        eventually(lambda: entrance.probe("/readyz") == 200)
        device, _ = (Mqtt(entrance.tls_ports["mqtt"], client_id=name, tls=context) for name in ("valve", "fan"))
        self.assertEqual(device.ends.get(timeout=PATIENCE_S), 0x8E)  # taken over

    def test_mqtt_is_one_broker(self):
        one, two, three = nodes = self.formed()
        watcher = Mqtt(two.tls_ports["mqtt"], tls=ssl.create_default_context(cafile=two.authority.certificate))
        watcher.subscribe("#")
        workers = [Mqtt(node.ports["mqtt"]) for node in nodes]
        for worker in workers:
            worker.subscribe("$share/crew/jobs")
        sender = Mqtt(three.ports["mqtt"], client_id="only", will="last")
        for number in range(3):
            sender.publish("jobs", number, 2)
        self.assertEqual(sorted(worker.next()[1] for worker in workers), list("012"))
        self.assertEqual(two.figure('connections{protocol="mqtt"}'), 2)

        successor = Mqtt(two.ports["mqtt"], client_id="only")
        self.assertEqual(sender.ends.get(timeout=PATIENCE_S), 0x8E)  # taken over
        self.assertEqual(watcher.until("last"), ["jobs"] * 3)
        browser = paho.Client(transport="websockets")
        browser.will_set("lost", "with its node")
        browser.connect(HOST, three.ports["http"])
        eventually(lambda: browser.loop(0.1) or browser.is_connected())
        three.kill()
        self.assertEqual(watcher.next(), ("lost", "with its node"))
        successor.publish("still", "there")
        self.assertEqual(watcher.next(), ("still", "there"))

    def test_amqp_is_one_broker(self):
        one, two, three = self.formed()
        first, second = amqp_channel(two), amqp_channel(three)
        first.queue_declare("own", exclusive=True)
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "RESOURCE_LOCKED", amqp_channel(three).queue_declare, "own")
        first.queue_declare("mine")
        first.basic_consume("mine", print, exclusive=True)
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "ACCESS_REFUSED", amqp_channel(three).basic_consume, "mine", print)
        first.queue_declare("work", durable=True, arguments={"x-single-active-consumer": True})
        active, waiting = first.consume("work", inactivity_timeout=0.1), second.consume("work", inactivity_timeout=0.1)
        next(active), next(waiting)
        body = os.urandom(5 << 20)
        amqp_channel(one).basic_publish("", "work", body, PERSISTENT)
        self.assertEqual(eventually(lambda: next(active)[2]), body)
        self.assertIsNone(next(waiting)[2])
        two.kill()
        self.assertEqual(eventually(lambda: next(waiting)[2]), body)

        def is_free():
            with contextlib.suppress(pika.exceptions.ChannelClosedByBroker):
                return second.connection.channel().queue_declare("own", exclusive=True)

        eventually(is_free)

    def test_the_admin_port_answers_for_the_cluster_and_for_itself(self):
        self.login = {"BRAID_USER": "admin", "BRAID_PASSWORD": PASSWORD}
        one, two, three = self.formed("security.authentication=required", f"security.admin_password={PASSWORD}")

        def ask(connection, method, path, body=None, **headers):
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
            answer = connection.getresponse()
            return answer.headers, json.loads(answer.read() or "null")

        port = http.client.HTTPConnection(HOST, two.ports["http"], PATIENCE_S)
        ask(port, "PUT", "/api/queues/%2F/work", {"durable": True}, **basic("admin"))
        self.assertEqual(ask(port, "GET", "/api/v1/nodes/self", **basic("admin"))[1]["id"], two.id)
        cookie = ask(port, "POST", "/api/v1/session", **basic("admin"))[0]["Set-Cookie"].partition(";")[0]
        other = http.client.HTTPConnection(HOST, three.ports["http"], PATIENCE_S)
        self.assertEqual(ask(other, "GET", "/api/v1/queues", Cookie=cookie)[1]["queues"][0]["name"], "work")
        self.assertEqual(ask(other, "GET", "/api/v1/queues")[1]["status"], 401)
        self.assertEqual([ask(other, "GET", "/api/v1/log", **how)[1]["node"] for how in (basic("admin"), {"Cookie": cookie})], [three.id, three.id])
        self.assertEqual(ask(other, "PATCH", "/api/v1/log", {"level": "off"}, **{"Cookie": cookie, "Braid-Node": one.id})[1]["status"], 421)
        ask(port, "POST", "/api/v1/users", {"name": "ada", "tenant": "dev"}, **basic("admin"))
        ask(other, "PATCH", "/api/v1/users/ada", {"tenant": "ops"}, **basic("admin"))
        self.assertEqual([each["name"] for each in ask(port, "GET", "/api/vhosts", **basic("admin"))[1]], ["/", "dev", "ops"])
        same = basic("admin") | {"If-Match": ask(port, "GET", "/api/v1/users/admin", **basic("admin"))[0]["ETag"]}
        changes = [ask(each, "PATCH", "/api/v1/users/admin", {"roles": ["administrator", "a"]}, **same) for each in (port, other)]
        self.assertEqual([(head["Braid-Node"], body.get("status")) for head, body in changes], [(str(two.id), None), (str(three.id), 412)])

    def test_no_call_of_the_admin_api_is_refused_for_having_come_to_another_node(self):
        _, two, _ = self.formed()

        def call(method, path):
            with contextlib.closing(http.client.HTTPConnection(HOST, two.ports["http"], PATIENCE_S)) as connection:
                connection.request(method, path, "{}" if method[0] == "P" else None, {"Content-Type": "application/json"})
                return connection.getresponse().read()

        paths = json.loads(call("GET", "/api/openapi.json"))["paths"]
        calls = [(method.upper(), re.sub("{.*?}", "none", path)) for path in paths for method in paths[path]
                 if method != "parameters" and not re.search("tail|steps|trace|doctor|backups|openapi", path)]  # streams, and slow ones
        self.assertGreater(len(calls), 100)
        self.assertEqual([each for each in calls if b"only it can answer" in call(*each)], [])

    def test_who_does_not_read_holds_up_nobody_and_goes(self):
        one, two, three = self.formed("limits.send_timeout=2s", "node.loops=1")
        stuck, reader, sender = raw_mqtt(two), raw_mqtt(two), raw_mqtt(three)
        for connection in (stuck, reader):
            greedy.subscribe(connection, ["flood"])
        for number in range(300):
            message = publish(b"flood", b"%06d" % number * 20000)
            sender.sendall(message)
            self.assertEqual(receive(reader, len(message)), message)
        eventually(lambda: two.figure('connections{protocol="mqtt"}') == 1)
        sender.sendall(message * 20)  # and what stands before its end counts
        sender.close()
        self.assertEqual(receive(reader, 20 * len(message)), message * 20)

    def test_who_comes_during_a_change_of_leader_waits_for_the_next(self):
        one, *others = self.formed("cluster.spread_leaders=false")  # So every client needs the node that is killed.
        heir = lambda node: Mqtt(node.ports["mqtt"], client_id="heir", version=paho.MQTTv311, lasting=True)
        Mqtt(one.ports["mqtt"], client_id="polite", will="gone/politely").close()
        eventually(lambda: one.figure('connections{protocol="mqtt"}') == 0)
        heir(one).subscribe("gone/#")
        before = [Mqtt(one.ports["mqtt"], client_id=f"device{node.id}", will=f"gone/{node.id}") for node in others]
        one.kill()
        for client in before:
            client.ends.get(timeout=PATIENCE_S)
        for client in [eventually(lambda: self.tries_to_connect(node)) for node in others]:
            greedy.subscribe(client, ["any"])

        # They kept no session, and the next has their wills all the same: before who is back, and for who never is.
        Mqtt(others[0].ports["mqtt"], client_id=f"device{others[0].id}", will="again").publish("gone/back")
        behind = heir(others[1])
        came = [behind.next()[0] for _ in range(3)]
        self.assertCountEqual(came, ["gone/back", *(f"gone/{node.id}" for node in others)])
        self.assertLess(came.index(f"gone/{others[0].id}"), came.index("gone/back"))

        leader = self.serving(*others)
        leader.kill()
        alone, = set(others) - {leader}
        eventually(lambda: alone.probe("/readyz") == 503)
        began = time.monotonic()
        self.assertIsNone(self.tries_to_connect(alone))
        self.assertGreater(time.monotonic() - began, 2)

        # Passed on later, the CONNECT of one who has given up would take over the connection that it has made since.
        def is_let_go_at_once():
            with socket.create_connection((HOST, alone.ports["mqtt"]), PATIENCE_S) as impatient:
                began = time.monotonic()
                impatient.sendall(CONNECT)
                impatient.shutdown(socket.SHUT_WR)
                with contextlib.suppress(ConnectionError):
                    impatient.recv(1)
                return time.monotonic() - began < 2

        self.assertTrue(any(is_let_go_at_once() for _ in range(3)), "a machine may stall, but not each time")

    def test_so_does_a_request_to_the_admin_port(self):
        def declares(node):
            port = http.client.HTTPConnection(HOST, node.ports["http"], PATIENCE_S)
            self.addCleanup(port.close)
            port.request("PUT", "/api/queues/%2F/work", "{}", {"Content-Type": "application/json"})
            return port

        one, *others = self.formed()
        one.kill()
        eventually(lambda: others[0].probe("/readyz") == 503 or any(node.leads() for node in others))
        began, port = time.monotonic(), declares(others[0])
        eventually(lambda: others[0].probe("/api/v1/queues") == 200)
        is_in_time = time.monotonic() - began < 2.5  # a busy machine may take longer over it than a request waits
        self.assertIn(port.getresponse().status, [201] if is_in_time else [201, 503])

        leader = self.serving(*others)
        leader.kill()
        alone, = set(others) - {leader}
        eventually(lambda: alone.probe("/readyz") == 503)
        self.assertEqual(declares(alone).getresponse().status, 503)

    def test_a_node_that_stops_passes_on_the_answer_to_a_request_that_is_under_way(self):
        nodes = self.formed("node.loops=1", "cluster.spread_leaders=false")

        def is_answered():
            entrance = next(node for node in nodes if node is not self.serving(*nodes))
            port = http.client.HTTPConnection(HOST, entrance.ports["http"], PATIENCE_S)
            self.addCleanup(port.close)
            eventually(lambda: entrance.probe("/api/v1/queues") == 200)
            idle = raw_mqtt(entrance)
            port.request("PUT", "/api/vhosts/work", None, {"Content-Type": "application/json", "Content-Length": "2", "Expect": "100-continue"})
            self.assertEqual(receive(port.sock, 25), b"HTTP/1.1 100 Continue\r\n\r\n")
            entrance.process.terminate()
            status = None
            with idle, contextlib.suppress(ConnectionError):
                idle.recv(1)  # its end: the sessions have been told
                port.send(b"{}")
                status = port.getresponse().status
            self.assertEqual(entrance.process.wait(PATIENCE_S), 0)
            self.start(entrance)
            self.whole(*nodes)
            return status in (201, 204)

        self.assertTrue(any(is_answered() for _ in range(3)), "it waits for two seconds: a machine may stall, but not each time")

    def test_a_node_that_is_drained_or_stops_lets_its_clients_go_as_a_single_one_does(self):
        one, two, three = self.formed("node.loops=1", "cluster.spread_leaders=false")
        own = amqp_channel(one)
        own.queue_declare("once", durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 0})
        own.basic_publish("", "once", b"kept", PERSISTENT)
        for entrance, end in ((two, lambda: one.braid("node", "drain", two.id, "-y")), (three, three.process.terminate)):
            device, holder = Mqtt(entrance.ports["mqtt"]), amqp_channel(entrance)
            self.assertEqual(eventually(lambda: holder.basic_get("once")[2]), b"kept")
            end()
            self.assertEqual(device.ends.get(timeout=PATIENCE_S), 0x8B)  # server shutting down
            with self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "320"):
                holder.connection.sleep(PATIENCE_S)
        self.assertEqual(three.process.wait(PATIENCE_S), 0)
        self.assertEqual(eventually(lambda: own.basic_get("once")[2]), b"kept")

    def tries_to_connect(self, node):
        try:
            return raw_mqtt(node)
        except (AssertionError, ConnectionError):
            return None
