# Braid, Apache-2.0.
#
# Who gets in: passwords, certificates, keys, sessions; the first administrator; and what an attacker learns or costs.
import base64
import concurrent.futures
import hashlib
import os
import pathlib
import re
import resource
import socket
import struct
import sys
import threading
import time

import confluent_kafka.admin
import pika

import kafka_requests
import mqtt_scram
from broker import HOST, eventually
from secured import PASSWORD, SecuredCase, basic, run
from tls_case import TlsCase, packet

WRONG = confluent_kafka.KafkaError._AUTHENTICATION


class LoginTest(SecuredCase):
    def who(self, headers, **options):
        status, answer = self.http("GET", "/api/whoami", headers=headers, **options)
        return answer["name"] if status == 200 else status

    def test_one_password_works_everywhere_outlives_a_crash_and_is_written_nowhere(self):
        self.start("security.failed_login_delay=off", "log.level=trace")
        secret = "pä:ss,=word"
        self.assertEqual(self.braid("user", "create", "ada", "--password-file", "-", "--role", "administrator", input=secret + "\r\n").returncode, 0)
        self.broker.kill()
        self.broker.start()
        for password, good in ((secret, True), (secret + "x", False)):
            for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
                self.assertEqual(self.produce(self.librdkafka("ada", password, mechanism), "t"), 0 if good else WRONG)
            self.assertEqual(self.paho("ada", password).code, 0 if good else 0x87)
            self.assertEqual(mqtt_scram.log_in(self.tls(), "ada", password)[0], 0 if good else 0x87)
            self.assertEqual(self.who(basic("ada", password)), "ada" if good else 401)
            ran = run("amqp-declare-queue", "-s", HOST, "--port", self.broker.ports["amqp"], "--username=ada", f"--password={password}", "-q", "q")
            self.assertEqual(ran.returncode == 0, good)
        # Debian's kafka-python sends SASL in bare frames.
        old = run(sys.executable, "-E", "-c", f"import kafka; print(kafka.KafkaConsumer(bootstrap_servers='{HOST}:{self.broker.ports['kafka']}', "
                  f"security_protocol='SASL_PLAINTEXT', sasl_mechanism='SCRAM-SHA-256', sasl_plain_username='ada', sasl_plain_password='{secret}').topics())")
        self.assertIn("'t'", old.stdout, old.stderr)
        eventually(lambda: any(each["event"] == "login_refused" for each in self.audit()))
        self.assertEqual(run("grep", "-rlF", "-e", secret, "-e", PASSWORD, self.broker.directory).stdout, "")
        shown = run(self.broker.binary, "settings", "show", "--set", f"security.admin_password={secret}").stdout
        self.assertRegex(shown, r"security.admin_password +\(secret\)")

    def test_the_first_administrator_is_shown_once_and_can_be_reset(self):
        TlsCase.start(self, "security.authentication=required")
        first, = re.findall(r"admin has the password (\w+)", self.broker.text())
        self.assertEqual([self.who(each) for each in (basic("admin", first), basic("guest", "guest"), {})], ["admin", 401, 401])
        self.assertEqual(self.http("DELETE", "/api/v1/users/admin", headers=basic("admin", first))[0], 400)
        reset = (self.broker.binary, "user", "reset", "--set", f"storage.path={self.broker.directory}/data")
        self.assertEqual(run(*reset).returncode, 1, "while it runs")
        self.broker.stop()
        second = run(*reset).stdout.split()[-1]
        self.broker.start()
        self.assertEqual([self.who(basic("admin", each)) for each in (second, first)], ["admin", 401])
        self.assertEqual(self.broker.text().count("has the password"), 1)

    def test_on_loopback_nobody_has_to_log_in_and_who_does_is_held_to_the_rules(self):
        TlsCase.start(self)
        self.user("ada")
        self.assertEqual([self.paho(user).subscribe("a") for user in (None, "stranger", "ada")], [1, 1, 0x87])
        self.assertEqual(self.paho("ada", "wrong").code, 0x87)
        self.broker.stop()
        TlsCase.start(self, "security.authentication=off")
        self.assertEqual(self.paho("ada", "wrong").subscribe("a"), 1)

    def test_anonymous_clients_where_they_are_allowed(self):
        self.start("security.allow_anonymous=true")
        self.topic("open")
        self.rules("allow user:ANONYMOUS all topic:open", "allow * read mqtt:home/%u")
        self.assertEqual([self.paho().subscribe(name) for name in ("open", "other", "home/ANONYMOUS")], [1, 0x87, 0x87])
        self.assertEqual([self.produce(self.librdkafka(None), name) for name in ("open", "other")], [0, 29])
        self.assertEqual(self.http("GET", "/metrics", headers={})[0], 401)
        self.assertEqual(self.paho("stranger").code, 0x87)

    def test_hashes_of_mosquitto_and_rabbitmq_become_keys_at_the_first_login(self):
        self.start("security.failed_login_delay=off")
        file = self.broker.directory / "passwd"
        file.touch()
        for kind in ("sha512", "sha512-pbkdf2"):
            run("mosquitto_passwd", "-H", kind, "-b", file, f"m-{kind}", PASSWORD)
        self.assertEqual(self.braid("user", "import", file).stdout, "took 2 lines\n")
        self.admin("POST", "/api/definitions", {"users": [
            {"name": f"r-{kind}", "hashing_algorithm": f"rabbit_password_hashing_{kind}", "tags": "",
             "password_hash": base64.b64encode(b"salt" + hashlib.new(kind, b"salt" + PASSWORD.encode()).digest()).decode()}
            for kind in ("sha256", "sha512", "md5")]})
        for user in ("m-sha512", "m-sha512-pbkdf2", "r-sha256", "r-sha512", "r-md5"):
            scram = lambda: mqtt_scram.log_in(self.tls(), user, PASSWORD)[0]
            self.assertEqual([self.who(basic(user, "wrong")), scram(), self.who(basic(user)), scram()], [401, 0x87, user, 0])
        self.assertNotIn("imported", self.braid("user", "list").stdout)

    def test_a_password_set_by_kafkas_tools_ends_the_old_one_everywhere(self):
        self.start("security.failed_login_delay=off")
        self.assertEqual(self.who(basic(self.user("ada"))), "ada")
        kinds = confluent_kafka.admin
        admin = kinds.AdminClient(self.librdkafka("admin"))
        keys = kinds.ScramCredentialInfo(kinds.ScramMechanism.SCRAM_SHA_256, 8192)
        admin.alter_user_scram_credentials([kinds.UserScramCredentialUpsertion("ada", keys, b"new")])["ada"].result()
        self.assertEqual([self.who(basic("ada", each)) for each in ("new", PASSWORD)], ["ada", 401])
        self.assertEqual(mqtt_scram.log_in(self.tls(), "ada", PASSWORD)[0], 0x87)
        described = admin.describe_user_scram_credentials(["ada"])["ada"].result()
        self.assertEqual([each.iterations for each in described.scram_credential_infos], [8192])

    def test_a_certificate_names_the_user_over_every_protocol(self):
        self.start(f"tls.client_ca={self.ca}", "tls.client_certificates=wanted", "tls.user_as_client_id=true")
        self.topic("t")
        self.rules("allow user:pump write topic:t", "allow user:pump all queue:q", "allow * read mqtt:to/%c")
        pump = self.authority.issue("pump")
        own = {"ssl.certificate.location": pump.certificate, "ssl.key.location": pump.key}
        self.assertEqual([self.produce(self.librdkafka(None, tls=True) | own, name) for name in "tu"], [0, 29])
        client = self.paho(client_id="valve", tls=self.context(pump))
        self.assertEqual([client.subscribe(name) for name in ("to/pump", "to/valve")], [1, 0x87])
        with self.pika(None, tls=self.context(pump)) as connection:
            connection.channel().queue_declare("q")
        self.assertEqual([self.who({}, tls=self.context(each)) for each in (pump, None, self.authority.issue("admin\0.example"))], ["pump", 401, 401])
        self.assertRaises(pika.exceptions.AMQPConnectionError, self.pika, None, tls=self.context())
        for field, user in (("san_dns", "pump"), ("san_email", 401), ("none", 401)):
            self.broker.stop()
            self.start(f"tls.user_from={field}")
            self.assertEqual(self.who({}, tls=self.context(pump)), user)

    def test_pre_shared_keys_with_a_certificate_and_without(self):
        file, key = self.broker.directory / "keys", os.urandom(16).hex()
        file.write_text(f"# devices\npump:{key}\n")
        for more in ([f"tls.client_ca={self.ca}"], ["tls.client_ca=", "tls.certificate=", "tls.key="]):
            self.start(f"tls.psk_file={file}", *more)
            self.rules("allow * write mqtt:from/%u")
            publish = lambda user, secret, name: run("mosquitto_pub", "-V", 5, "-h", HOST, "-p", self.ports["mqtt"], "--psk", secret,
                                                     "--psk-identity", user, "-q", 1, "-t", name, "-m", "x").stderr
            self.assertEqual(publish("pump", key, "from/pump"), "")
            self.assertIn("Not authorized", publish("pump", key, "from/valve"))
            for version in ("-tls1_2", "-tls1_3"):
                for user, secret in (("pump", key), ("pump", "00" * 16), ("admin", key)):
                    ran = run("openssl", "s_client", "-quiet", version, "-connect", f"{HOST}:{self.ports['http']}", "-psk", secret,
                              "-psk_identity", user, input="GET /api/whoami HTTP/1.0\r\n\r\n")
                    self.assertEqual(re.findall(r'"name":"(\w+)"', ran.stdout), ["pump"] * ((user, secret) == ("pump", key)))
            self.broker.stop()

    def test_logging_in_again_is_for_the_same_user_and_in_time(self):
        self.start("security.reauthenticate_after=1s")
        self.user("ada")
        mqtt = self.tls()
        self.assertEqual([mqtt_scram.log_in(mqtt, user, PASSWORD, again)[0] for user, again in (("ada", False), ("ada", True), ("admin", True))], [0, 0, 0x87])
        kafka, late = (self.tcp(self.broker.ports["kafka"]) for _ in range(2))
        self.assertEqual([kafka_requests.log_in(kafka, f"\0{user}\0{PASSWORD}").error_code for user in ("ada", "ada", "admin")], [0, 0, 58])
        self.assertEqual(kafka_requests.log_in(late, f"\0ada\0{PASSWORD}").session_lifetime_ms, 1000)
        eventually(lambda: kafka_requests.ask(late, "DescribeCluster", 0) is None)

    def test_who_does_not_wait_for_the_verdict_learns_nothing_and_is_counted(self):
        self.start()
        self.assertEqual(self.who(basic("admin")), "admin")  # it is remembered now
        frame = lambda body: b"\1\0\0" + len(body).to_bytes(4) + body + b"\xce"
        for password in (PASSWORD, "wrong"):
            with socket.create_connection((HOST, self.broker.ports["amqp"]), source_address=("127.0.0.9", 0)) as connection:
                said = f"\0admin\0{password}".encode()
                start_ok = frame(b"\0\x0a\0\x0b\0\0\0\0\5PLAIN" + len(said).to_bytes(4) + said + b"\5en_US")
                connection.sendall(b"AMQP\0\0\x09\1" + start_ok + frame(b"\0\x0a\0\x33") * 2)
                self.assertNotIn(b"\0\x0a\0\x1e", connection.makefile("rb").read(), "connection.tune")
            self.user(f"behind-{password}")
        eventually(lambda: any(each["event"] == "login_refused" for each in self.audit()))

    def test_who_guesses_locks_nobody_out(self):
        self.start()
        self.user("ada")
        over = threading.Event()
        self.addCleanup(over.set)

        def guess():
            while not over.is_set():
                self.paho("ada", "wrong", source="127.0.0.7").close()

        guessers = [threading.Thread(target=guess) for _ in range(20)]
        for each in guessers:
            each.start()
        time.sleep(3)
        code = self.paho("ada", source="127.0.0.8").code
        over.set()
        for each in guessers:
            each.join()
        self.assertEqual(code, 0)

    def test_the_certificate_of_a_deleted_user_does_not_leave_its_tenant(self):
        self.start(f"tls.client_ca={self.ca}", "tls.client_certificates=wanted")
        shown = self.context(self.authority.issue("pump"))
        for _ in range(2):
            self.user("pump", tenant="dev")
            self.assertEqual(self.who({}, tls=shown), "pump")
            self.admin("DELETE", "/api/v1/users/pump")
            self.broker.kill()
            self.broker.start()
            self.assertEqual(self.who({}, tls=shown), 401)

    def test_tokens_and_sessions_end_when_they_should(self):
        self.start("security.failed_login_delay=off")
        self.user("ada")
        token = lambda *more: {"Authorization": "Bearer " + self.braid("user", "token", "ada", *more).stdout.strip()}
        old, new = token(), token()
        self.assertEqual([self.who(old), self.who(new)], [401, "ada"])
        token("--revoke")
        self.assertEqual(self.who(new), 401)
        for end in (lambda: self.http("DELETE", "/api/v1/session", headers=cookie), lambda: self.admin("PATCH", "/api/v1/users/ada", {"password": "new"})):
            self.assertEqual(self.http("POST", "/api/v1/session", headers=basic("ada"), tls=self.context())[0], 201)
            self.assertTrue(self.head["Set-Cookie"].endswith("; HttpOnly; SameSite=Strict; Secure"))
            self.assertIn("default-src 'none'", self.head["Content-Security-Policy"])
            cookie = {"Cookie": "other=1; " + self.head["Set-Cookie"].split(";")[0]}
            for foreign in ({"Origin": "http://evil.example"}, {"Origin": "null"}, {"Sec-Fetch-Site": "same-site"}):
                self.assertEqual(self.who(cookie | foreign), 403)
            self.assertEqual(self.who(cookie | {"Origin": f"http://{HOST}:{self.broker.ports['http']}"}), "ada")
            end()
            self.assertEqual(self.who(cookie), 401)

    def test_who_asks_for_many_cookies_ends_its_own_sessions_only(self):
        self.start()
        self.user("eve")

        def cookie(name):
            self.assertEqual(self.http("POST", "/api/v1/session", headers=basic(name))[0], 201)
            return {"Cookie": self.head["Set-Cookie"].split(";")[0]}

        admin, eve = cookie("admin"), [cookie("eve") for _ in range(101)]
        self.assertEqual([self.who(each) for each in (admin, eve[0], eve[1], eve[-1])], ["admin", 401, "eve", "eve"])

    def test_a_password_that_is_replaced_while_it_is_checked_leaves_no_session(self):
        self.start("security.failed_login_delay=off")
        rounds, salt = 600_000, b"twelve bytes"  # long enough for the change to overtake the check
        slow = [base64.b64encode(each).decode() for each in (salt, hashlib.pbkdf2_hmac("sha512", b"stolen", salt, rounds))]
        self.admin("POST", "/api/v1/mosquitto", {"passwords": f"ada:$7${rounds}${slow[0]}${slow[1]}\n"})
        with socket.create_connection((HOST, self.broker.ports["http"]), 30) as thief:
            thief.sendall(f"POST /api/v1/session HTTP/1.0\r\nAuthorization: {basic('ada', 'stolen')['Authorization']}\r\n\r\n".encode())
            self.admin("PATCH", "/api/v1/users/ada", {"password": "new"})
            with thief.makefile() as answer:
                cookie = re.search(r"Set-Cookie: ([^;]*)", answer.read())
        self.assertEqual(self.who({"Cookie": cookie[1]} if cookie else {}), 401)
        self.assertEqual(self.who(basic("ada", "new")), "ada")

    def test_no_answer_tells_whether_a_user_exists(self):
        self.start("security.failed_login_delay=off")
        self.user("ada")

        def answers(user):
            code, first = mqtt_scram.log_in(self.tls(), user, "wrong")
            kafka = kafka_requests.log_in(self.tcp(self.broker.ports["kafka"]), f"\0{user}\0wrong")
            return code, len(first), self.paho(user, "wrong").code, kafka.error_message, self.http("GET", "/metrics", headers=basic(user, "wrong"))

        self.assertEqual(answers("ada"), answers("eve"))
        salt = lambda user: mqtt_scram.log_in(self.tls(), user, "wrong")[1].split(",")[1]
        before = salt("eve")
        self.broker.kill()
        self.broker.start()
        self.assertEqual(self.braid("settings", "set", "security.scram_iterations=8192").returncode, 0)
        self.assertEqual({mqtt_scram.log_in(self.tls(), user, "wrong")[1].split(",")[2] for user in ("ada", "eve")}, {"i=4096"})
        self.assertEqual(salt("eve"), before)
        self.assertNotEqual(salt("bob"), before)

    def test_a_broker_leaves_no_core_dump_once_it_has_a_user(self):
        self.broker.settings, self.broker.tls_ports = [], {}  # the key of TLS would be a secret
        self.broker.start()
        most = lambda: resource.prlimit(self.broker.process.pid, resource.RLIMIT_CORE)[1]
        self.assertEqual(most(), resource.getrlimit(resource.RLIMIT_CORE)[1])
        self.assertLess(self.http("POST", "/api/v1/users", {"name": "ada", "password": PASSWORD}, headers={})[0], 300)
        self.assertEqual(most(), 0)
        self.broker.kill()
        self.broker.start()
        self.assertEqual(most(), 0)

    def test_many_connections_guess_no_faster_than_one_and_lock_nobody_out(self):
        self.start()
        self.assertEqual(self.paho(self.user("ada"), source="127.0.0.2").code, 0)
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(40) as pool:
            guesses = [pool.submit(self.who, basic("ada", f"guess {i}")) for i in range(40)]
            for _ in range(5):
                self.assertEqual(self.paho("ada", source="127.0.0.2").code, 0)
            statuses = [each.result() for each in guesses]
        self.assertEqual(set(statuses), {401, 503})
        self.assertLessEqual(statuses.count(401), 8 + (time.monotonic() - began) / 2)

    def test_before_the_login_only_small_frames_are_taken(self):
        self.start("limits.handshake_timeout=10m")
        for protocol, beginning in (("kafka", struct.pack(">ihhi", 40_000, 18, 0, 1) + bytes(20)), ("mqtt", packet(0x10, bytes(40_000))[:100]),
                                    ("kafka", struct.pack(">ihhih", 10, 18, 0, 1, 0) * 9),
                                    ("http", b"POST /api/definitions HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 9999999\r\n\r\n")):
            connection = self.tcp(self.broker.ports[protocol])
            connection.sendall(beginning)
            connection.makefile("rb").read()  # to its end, which comes without the rest
        self.paho("admin").publish("large", "x" * 100_000)

    def test_who_begins_a_login_and_says_no_more_has_no_will(self):
        self.start("limits.handshake_timeout=3s")  # within which the others have to log in
        watcher, sized = self.paho("admin"), mqtt_scram.sized
        watcher.subscribe("door/#")
        method = packet(0, b"\x15" + sized(b"SCRAM-SHA-256"))[1:]
        stranger = self.tcp(self.broker.ports["mqtt"])
        stranger.sendall(packet(0x10, b"\0\4MQTT\5\x26\0\0" + method + sized(b"stranger") + b"\0" + sized(b"door/open") + sized(b"now")))
        self.assertEqual(mqtt_scram.take(stranger)[0], 0xF0)
        self.assertEqual(stranger.recv(1), b"")
        self.paho("admin").publish("door/last", "x", retain=True)
        self.assertEqual(watcher.until("door/last"), [])

    def test_the_first_steps_of_the_documentation(self):
        page = (pathlib.Path(__file__).parents[3] / "docs/secure/first-steps.md").read_text()
        make, serve, *use = re.findall(r"```sh\n(.*?)```", page.split("\n## ")[1], re.S)
        here, ports = self.broker.directory, {"8883": "mqtt", "9093": "kafka", "5671": "amqp", "8443": "http"}
        path = dict(os.environ, PATH=os.path.dirname(os.path.abspath(self.broker.binary)) + ":" + os.environ["PATH"])
        self.assertEqual(run("sh", "-ec", make, cwd=here).returncode, 0)
        TlsCase.start(self, *(re.sub(r"(broker\.|admin\.txt)", rf"{here}/\1", each) for each in re.findall(r"--set '?([^\s']+)", serve)))
        ran = run("sh", "-ec", re.sub("|".join(ports), lambda usual: str(self.ports[ports[usual[0]]]), "".join(use)), cwd=here, env=path)
        self.assertEqual((ran.returncode, ran.stdout.count("21.5"), ran.stdout.count("denied: ")), (0, 2, 1), ran.stdout + ran.stderr)
