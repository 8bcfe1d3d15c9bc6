# Braid, Apache-2.0.
"""`security.allow_unauthenticated` lets clients in without a login although other machines can reach the broker."""
import os
import shutil
import subprocess
import unittest

import launch

WARNING = "security.allow_unauthenticated is deprecated"
NOT_AUTHORIZED = 5


class AllowUnauthenticated(unittest.TestCase):
    def publish_without_login(self, *settings):
        """Returns the exit code of mosquitto_pub and the log. The broker has a network namespace of its own."""
        broker = launch.Broker(os.environ["BRAID_BINARY"], ["listeners.mqtt.bind=0.0.0.0", *settings])
        ip = shutil.which("ip", path="/usr/sbin:/usr/bin")
        broker.before_command = ["unshare", "--map-root-user", "--net", "sh", "-c", f'{ip} link set lo up && exec "$@"',
                                 "sh"]
        self.addCleanup(shutil.rmtree, broker.directory)
        self.addCleanup(broker.kill)
        broker.start()
        inside = ["nsenter", f"--target={broker.process.pid}", "--user", "--net", "--preserve-credentials"]
        publish = ["mosquitto_pub", "-p", str(broker.ports["mqtt"]), "-q", "1", "-t", "a", "-m", "b"]
        done = subprocess.run([*inside, *publish], capture_output=True, timeout=60)
        return done.returncode, broker.text()

    def test_it_lets_clients_in_and_the_log_names_its_successor(self):
        code, log = self.publish_without_login("security.allow_unauthenticated=true")
        self.assertEqual(code, 0)
        self.assertRegex(log, f"warning .*{WARNING}.*security.authentication=off")

    def test_without_it_clients_must_log_in(self):
        code, log = self.publish_without_login("security.allow_unauthenticated=false")
        self.assertEqual(code, NOT_AUTHORIZED)
        self.assertNotIn(WARNING, log)

    def test_it_does_not_override_required(self):
        code, log = self.publish_without_login("security.allow_unauthenticated=true",
                                               "security.authentication=required")
        self.assertEqual(code, NOT_AUTHORIZED)
        self.assertRegex(log, f"{WARNING}.*no effect")
