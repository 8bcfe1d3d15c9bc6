# Braid, Apache-2.0.
#
# What a broker with nothing to do takes of its machine.
import os
import pathlib
import re
import subprocess
import time
import unittest

from command_case import BINARY, CommandCase
from tls_case import OPTIMIZED

LOOPS = 2


class Idle(CommandCase):
    def serve(self, name):
        """The process, and the seconds until it was ready."""
        settings = [f"storage.path={self.here / name}", f"node.loops={LOOPS}", *(f"listeners.{each}.port=0" for each in ("mqtt", "kafka", "amqp", "http"))]
        began = time.monotonic()
        process = self.enterContext(subprocess.Popen([BINARY, "serve", *(f"--set={each}" for each in settings)], stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertTrue(any("; ready" in line for line in process.stderr))
        return process, time.monotonic() - began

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
    def test_it_rests_in_under_25_mib_and_wakes_for_its_measurements_only(self):
        own = pathlib.Path(f"/proc/{self.serve('data')[0].pid}")
        figure = lambda name, status: int(re.search(rf"(?m)^{name}:\s+(\d+)", status.read_text())[1])
        wakes = lambda: sum(figure("voluntary_ctxt_switches", each) for each in own.glob("task/*/status"))
        cpu_s = lambda: sum(int(each.read_text().split()[0]) for each in own.glob("task/*/schedstat")) / 1e9
        time.sleep(1.5)
        before, seconds = (wakes(), cpu_s()), 4
        time.sleep(seconds)
        woken, busy, resident_mib = (wakes() - before[0]) / seconds, (cpu_s() - before[1]) / seconds, figure("VmRSS", own / "status") / 1024
        print(f"idle: {resident_mib:.1f} MiB, {woken:.1f} wake-ups a second, {busy:.2%} of a core")
        self.assertLess(resident_mib, 25)
        # Two for each loop's report (the timer wheel deals its slot out first), three for measuring disk and heap. Some
        # room for retention, the disk's reserve and waits for locks, but not for a tick of 100 ms.
        self.assertLessEqual(woken, 2 * LOOPS + 3 + 5)
        self.assertLess(busy, 0.005)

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
