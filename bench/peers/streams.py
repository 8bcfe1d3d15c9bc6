# Braid, Apache-2.0.
"""Measures streams beside Redis Streams and the protocol's reference server. Each server has one core, and syncs."""

import argparse
import contextlib
import os
import pathlib
import re
import resource
import shutil
import socket
import subprocess
import tempfile
import time
import urllib.request
import uuid

import brokers
import measure
from rocketmq import BROKER_CORE, CLIENT_CORE

import launch
from namespaces import enter_isolated_network

PEER_PORT = 4437
REFERENCE = """import { DurableStreamTestServer } from "@durable-streams/server";
await new DurableStreamTestServer({ host: "127.0.0.1", port: %d, dataDir: process.argv[1] }).start();
"""
# Each load is a number of streams, and the tokens a second of each. With 0, a stream writes as fast as it can.
LOADS = ((90, 0), (90, 50), (2000, 50))
# Beyond this the reference server closes files that it is about to sync, and appends fail.
MAX_STREAMS_OF_REFERENCE = 100
MESSAGES_OF_IDLE_STREAM = 3


def start_braid(stack: contextlib.ExitStack, binary: str) -> launch.Broker:
    broker = launch.Broker(binary, ["node.loops=1"])
    broker.before_command = list(BROKER_CORE)
    stack.callback(shutil.rmtree, broker.directory)
    broker.start()
    stack.callback(broker.kill)
    return broker


def start_peer(stack: contextlib.ExitStack, name: str) -> int:
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    command = ["node", "--input-type=module", "--eval", REFERENCE % PEER_PORT, folder]
    if name == "Redis":
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(PEER_PORT), "--dir", folder, "--save", ""]
        command += ["--appendonly", "yes", "--appendfsync", "always"]
    process = stack.enter_context(
        subprocess.Popen(
            [*BROKER_CORE, *command], cwd=brokers.ROOT / "build/clients/streams", stdout=subprocess.DEVNULL
        )
    )
    stack.callback(process.kill)
    while process.poll() is None:
        with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", PEER_PORT)):
            return process.pid
        time.sleep(0.1)
    raise SystemExit(f"{name} has not started")


def measure_live(options: argparse.Namespace, name: str, streams: int, rate: int) -> str:
    with contextlib.ExitStack() as stack:
        if name == "Braid":
            broker = start_braid(stack, options.binary)
            pid, port = broker.process.pid, broker.ports["http"]
        else:
            pid, port = start_peer(stack, name), PEER_PORT
        words = ["redis" if name == "Redis" else "http", port, streams, rate, options.seconds]
        load = stack.enter_context(
            subprocess.Popen([*CLIENT_CORE, options.load, *map(str, words)], stdout=subprocess.PIPE, text=True)
        )
        assert load.stdout
        load.stdout.readline()
        before = [measure.usage([it])[0] for it in (pid, load.pid)]
        figures = load.stdout.readline().split()
        if not figures:
            return "failed"
        server_s, load_s = measure.usage([pid])[0] - before[0], measure.usage([load.pid])[0] - before[1]
    tokens, appends, median_us, p99_us = map(int, figures)
    return (
        f"{tokens / options.seconds:,.0f} tokens a second in {appends / options.seconds:,.0f} appends, median "
        f"{median_us / 1000:.1f} ms, p99 {p99_us / 1000:.1f} ms; server {server_s / options.seconds:.0%} busy, "
        f"load {load_s / options.seconds:.0%}"
    )


def measure_idle(options: argparse.Namespace) -> str:
    keys = [str(uuid.uuid4()) for _ in range(options.idle)]
    with contextlib.ExitStack() as stack:
        broker = start_braid(stack, options.binary)
        records = "".join(f"{key}:token\n" for key in keys) * MESSAGES_OF_IDLE_STREAM
        address = f"127.0.0.1:{broker.ports['kafka']}"
        subprocess.run(
            ["kcat", "-P", "-b", address, "-t", "idle", "-K:", "-Xbatch.num.messages=200"],
            input=records,
            text=True,
            check=True,
        )
        broker.restart(False)

        def resident_bytes() -> int:
            status = pathlib.Path(f"/proc/{broker.process.pid}/status").read_text()
            return 1024 * int(re.findall(r"RssAnon:\s*(\d+)", status)[0])

        def read_s(key: str) -> float:
            began = time.monotonic()
            with urllib.request.urlopen(f"http://127.0.0.1:{broker.ports['http']}/streams/idle/{key}") as answer:
                assert answer.read() == b"token" * MESSAGES_OF_IDLE_STREAM
            return time.monotonic() - began

        before = resident_bytes()
        load_s = read_s(keys[0])
        each = (resident_bytes() - before) / options.idle
        median_s = sorted(map(read_s, keys[:: max(1, options.idle // 101)][:101]))[50]
    return (
        f"{options.idle:,} idle streams of {MESSAGES_OF_IDLE_STREAM} messages: {each:.0f} bytes each; the index loads "
        f"in {load_s:.1f} s; reading one takes {median_s * 1000:.2f} ms"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=os.fspath(brokers.BUILD / "braid"))
    parser.add_argument("--load", default=os.fspath(brokers.BUILD / "bench/peers/bench_stream_load"))
    parser.add_argument("--only", choices=("Braid", "Redis", "Reference"))
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--idle", type=int, default=1_000_000, help="the number of idle streams; 0 skips them")
    options = parser.parse_args()
    enter_isolated_network()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for streams, rate in LOADS:
        for name in [options.only] if options.only else ["Braid", "Redis", "Reference"]:
            if name == "Reference" and streams > MAX_STREAMS_OF_REFERENCE:
                continue
            print(
                f"{name}, {streams} streams at {rate or 'full speed'}: {measure_live(options, name, streams, rate)}",
                flush=True,
            )
    if options.idle:
        print(measure_idle(options))


if __name__ == "__main__":
    main()
