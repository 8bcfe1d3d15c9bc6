# Braid, Apache-2.0.
#
# What a broker with nothing to do takes of its machine.
import os
import pathlib
import re
import subprocess
import time
import unittest

from confluent_kafka import Producer

from broker import broker_memory, eventually
from command_case import BINARY, CommandCase
from tls_case import OPTIMIZED

LOOPS = 2


def sleep_until(fraction):
    """Of a second of the clock by which the broker has its rounds."""
    time.sleep((fraction - time.monotonic()) % 1)


class Idle(CommandCase):
    def serve(self, name, *more):
        """The process, and the seconds until it was ready."""
        settings = [f"storage.path={self.here / name}", f"node.loops={LOOPS}", *(f"listeners.{each}.port=0" for each in ("mqtt", "kafka", "amqp", "http")), *more]
        began = time.monotonic()
        process = self.enterContext(subprocess.Popen([BINARY, "serve", *(f"--set={each}" for each in settings)], stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertTrue(any("; ready" in line for line in process.stderr))
        return process, time.monotonic() - began

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_help_loads_little(self):
        """Nearly all of its time goes into these two, which are the same on a slow machine."""
        process = self.enterContext(subprocess.Popen([BINARY, "--help"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env={**os.environ, "LD_DEBUG": "statistics"}))
        symbols = int(re.search(r"number of relocations: (\d+)", process.stderr.read())[1])
        self.assertLess(symbols, 19_000, "a library that few need is loaded by its first use: model/shared_library.hpp")
        self.assertLess(os.wait4(process.pid, 0)[2].ru_minflt, 1200)

    @unittest.skipUnless(OPTIMIZED and os.environ.get("BRAID_LONG"), "it depends on the machine: ./dev test long idle")
    def test_help_takes_less_than_20_ms(self):
        def cpu_s():
            usage = os.wait4(subprocess.Popen([BINARY, "--help"], stdout=subprocess.DEVNULL).pid, 0)[2]
            return usage.ru_utime + usage.ru_stime

        # A virtual core has two thirds of its speed for seconds on end, while its host's other guests work.
        times = sorted(cpu_s() for _ in range(2000))
        print(f"--help: {times[0] * 1000:.1f} ms at best, {times[1000] * 1000:.1f} in the median")
        self.assertLess(times[0], 0.020)

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_it_starts_in_under_60_ms(self):
        times = []
        while len(times) < 30 and min(times, default=1) >= 0.06:  # other tests may have the cores
            process, seconds = self.serve(f"data-{len(times)}")
            process.kill()
            times.append(seconds)
        print(f"start: {min(times) * 1000:.0f} ms")
        self.assertLess(min(times), 0.06)

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_it_rests_in_little_memory_and_wakes_for_its_measurements_only(self):
        # What is done regularly is due each second here, and the start is half way between two rounds.
        often = ["storage.retention_check_interval=1s", "storage.checkpoint_interval=1s", "mqtt.sys_interval=1s", "kafka.transactional_id_expiration=4s"]
        sleep_until(0.45)
        own = pathlib.Path(f"/proc/{self.serve('data', *often)[0].pid}")
        figure = lambda name, status: int(re.search(rf"(?m)^{name}:\s+(\d+)", status.read_text())[1])
        wakes = lambda: sum(figure("voluntary_ctxt_switches", each) for each in own.glob("task/*/status"))

        def wakes_between_two_rounds():
            sleep_until(0.25)
            before = wakes()
            sleep_until(0.97)
            return wakes() - before

        # On a busy machine a round may last, and this test be late. A tick of its own would be there in every second.
        self.assertTrue(any(wakes_between_two_rounds() == 0 for _ in range(30)), "it wakes between its rounds")
        # The program's code is left out, because it is twice as large without optimization. A package's has 6 MiB.
        code_kib = int(re.search(r"(?s) r-xp .*?\nRss: +(\d+)", (own / "smaps").read_text())[1])
        resident_mib = (figure("VmRSS", own / "status") - code_kib) / 1024
        print(f"idle: {resident_mib:.1f} MiB, and {code_kib / 1024:.1f} MiB of code")
        self.assertLess(resident_mib, 25 - 6)

    @unittest.skipUnless(OPTIMIZED, "measured in an optimized build")
    def test_what_large_answers_have_needed_goes_back_when_it_rests(self):
        """They are written on the pool's threads, each of which has a heap of its own; 2 MB for one of these."""
        self.start()
        self.sh("braid topic create wide --partitions 10000")
        heap_kib = lambda: broker_memory(self.broker.process.pid) >> 10
        client = self.kafka(Producer)
        before = heap_kib()
        for _ in range(12):
            self.assertEqual(len(client.list_topics("wide", timeout=60).topics["wide"].partitions), 10000)
        # One may stay: it was being written while the others went back. All eight threads' are 15 MB.
        eventually(lambda: heap_kib() - before < 5000, lambda: f"{heap_kib() - before} KiB are given back")

    @unittest.skipUnless(os.getuid() == 0 and subprocess.run(["unshare", "--mount", "true"]).returncode == 0, "it needs mounts of its own")
    def test_its_memory_budget_is_half_of_what_its_control_group_allows(self):
        groups = pathlib.Path("/proc/self/cgroup").read_text()
        for mark, file in (("0::/", "memory.max"), (":memory:/", "memory/memory.limit_in_bytes")):
            if mark in groups:
                limit = self.here / mark.strip(":/") / file
                limit.parent.mkdir(parents=True)
                limit.write_text(f"{300 << 20}\n")
                self.ask(self.new_broker())
                # Only this broker sees that directory in place of the system's.
                self.broker.before_command = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"', self.here / mark.strip(":/")]
                self.broker.start()
                self.assertIn(f"braid_memory_budget_bytes {150 << 20}\n", self.sh("curl -s $BRAID_BROKER/metrics"))
