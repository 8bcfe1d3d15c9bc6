# Braid, Apache-2.0.
#
# A load of Kafka's protocol that goes on while things are done to the brokers. It tells of each second, and windows are
# made of those.
import collections
import contextlib
import json
import subprocess
import threading
import uuid

import brokers
import clusters
import measure

Window = collections.namedtuple("Window", "rate cpu_us p99_ms load_share")  # the brokers' CPU for each message


def window_of(events):
    """Makes a window of the events of a generator that has run to its end."""
    result, cpu_s = events["result"], events["end"]["broker_cpu_s"] - events["begin"]["broker_cpu_s"]
    if not result["delivered"]:
        raise measure.Failed("no message was delivered")
    return Window(result["delivered"] / result["seconds"], cpu_s * 1e6 / result["delivered"], result["p99_us"] / 1000,
                  result["client_cpu_s"] / result["seconds"])


class Laps:
    def __init__(self, process, topic, pids):
        self.process, self.topic, self.all = process, topic, []
        threading.Thread(target=self.follow, args=(pids,), daemon=True).start()

    def follow(self, pids):
        for line in self.process.stdout:
            if (event := json.loads(line))["event"] == "lap":
                self.all.append(dict(event, broker_cpu_s=measure.usage(pids)[0]))

    def since(self, first):
        """From the lap of that number on, to the end of the one that is under way."""
        return self.window(first, len(self.all) + 1)

    def next(self, seconds):
        return self.window(len(self.all) or 1, (len(self.all) or 1) + seconds)

    def window(self, first, end):
        clusters.wait_until(lambda: len(self.all) >= end or self.process.poll() is not None, "the load goes on",
                            end - first + 120, 0.1)
        if self.process.poll() is not None or self.all[end - 1]["failed"]:
            raise measure.Failed("the load has ended, or messages were refused")
        steps = sorted(step for lap in self.all[first:end] for step in lap["histogram_ns"])
        count = above = sum(each for _, each in steps)
        if not count:
            return Window(0, *[float("inf")] * 2, 0)
        p99_ns = next(ns for ns, each in steps if (above := above - each) <= count / 100)
        ns, broker_s, client_s = (self.all[end - 1][name] - self.all[first - 1][name]
                                  for name in ("at_ns", "broker_cpu_s", "client_cpu_s"))
        return Window(count * 1e9 / ns, broker_s * 1e6 / count, p99_ns / 1e6, client_s * 1e9 / ns)


@contextlib.contextmanager
def load(cluster, **arguments):
    """On a new topic of six partitions, which is deleted afterwards: what it left unwritten would slow the next one."""
    topic = uuid.uuid4().hex
    arguments = {"port": cluster.ports_of("kafka")[0], "topic": topic, "partitions": 6, "laps": 1,
                 "seconds": 86400, **arguments}
    command = ["taskset", "-c", clusters.LOAD_CORE, brokers.BUILD / "bench/peers/bench_kafka_load",
               *(word for name, value in arguments.items() for word in (f"--{name.replace('_', '-')}", str(value)))]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    try:
        yield Laps(process, topic, cluster.pids())
    finally:
        process.kill()
        process.wait()
    admin = cluster.admin()
    admin.delete_topics([topic], operation_timeout=60)[topic].result()
