# Braid, Apache-2.0.
"""Measures RocketMQ's Java client on Braid and on RocketMQ. The broker has one core, and the client another."""

import argparse
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

import brokers

import launch
from namespaces import enter_isolated_network
from rocketmq_reference import ReferenceBroker

CLIENT_CORE, BROKER_CORE = (("taskset", "-c", str(choose(os.sched_getaffinity(0)))) for choose in (min, max))
BODY_BYTES, BATCHES = 1024, (1, 32)
# Both acknowledge a message after it is synced. The longer waits keep RocketMQ from rejecting sends under load.
REFERENCE_SETTINGS = ("flushDiskType=SYNC_FLUSH", "waitTimeMillsInSendQueue=30000", "osPageCacheBusyTimeOutMills=30000")


def cpu_s(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(options: argparse.Namespace, server: str, pid: int, batch: int) -> str:
    with (
        tempfile.TemporaryDirectory() as home,
        subprocess.Popen(
            [
                *CLIENT_CORE,
                "java",
                "-Xmx1g",
                "-XX:+UseSerialGC",
                "-Djava.net.preferIPv4Stack=true",
                f"-Duser.home={home}",
                "-Drocketmq.serialize.type=" + options.headers,
                "-cp",
                f"{options.jars}/*",
                pathlib.Path(__file__).with_name("RocketMqLoad.java"),
                server,
                f"load{batch}",
                str(BODY_BYTES),
                str(batch),
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as client,
    ):

        def sample() -> list[float]:
            assert client.stdin and client.stdout
            print(file=client.stdin, flush=True)
            return [*map(float, client.stdout.readline().split()), time.monotonic(), cpu_s(pid), cpu_s(client.pid)]

        sample()
        time.sleep(options.warm)
        before = sample()
        time.sleep(options.seconds)
        received, failed, seconds, broker_s, client_s = (
            end - start for start, end in zip(before, sample(), strict=True)
        )
    return (
        f"batches of {batch}: {received / seconds:,.0f} messages a second, {broker_s / received * 1e6:.1f} us of the "
        f"broker's CPU for each; broker {broker_s / seconds:.0%} busy, client {client_s / seconds:.0%}; "
        f"{failed:.0f} failed"
    )


def start_braid(stack: contextlib.ExitStack, binary: str) -> tuple[str, int]:
    broker = launch.Broker(binary, ["node.loops=1", "listeners.rocketmq.port=9876"])
    broker.before_command = list(BROKER_CORE)
    stack.callback(shutil.rmtree, broker.directory)
    broker.start()
    stack.callback(broker.kill)
    return "127.0.0.1:9876", broker.process.pid


def start_reference(stack: contextlib.ExitStack, jars: pathlib.Path) -> tuple[str, int]:
    broker = stack.enter_context(ReferenceBroker(jars, *REFERENCE_SETTINGS, before_command=BROKER_CORE))
    return broker.server, broker.process.pid


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=str(brokers.BUILD / "braid"))
    parser.add_argument("--jars", type=pathlib.Path, default=brokers.ROOT / "build/clients/rocketmq/java5")
    parser.add_argument("--headers", choices=("JSON", "ROCKETMQ"), default="JSON")
    parser.add_argument("--only", choices=("Braid", "RocketMQ"))
    parser.add_argument("--warm", type=float, default=30, help="seconds for Java's compiler")
    parser.add_argument("--seconds", type=float, default=10)
    options = parser.parse_args()
    enter_isolated_network()
    for name in [options.only] if options.only else ["Braid", "RocketMQ"]:
        with contextlib.ExitStack() as stack:
            server, pid = (
                start_braid(stack, options.binary) if name == "Braid" else start_reference(stack, options.jars)
            )
            for batch in BATCHES:
                print(f"{name}, {measure(options, server, pid, batch)}", flush=True)


if __name__ == "__main__":
    main()
