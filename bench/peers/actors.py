# Braid, Apache-2.0.
#
# `./dev bench actors`: counters work through a backlog of clicks on a broker that has one core. The time runs from the
# first commit to the last. Each commit is synced.
import argparse
import os
import pathlib
import re
import shutil
import time
import urllib.request

import confluent_kafka

import launch

BUILD = pathlib.Path(__file__).resolve().parents[2] / "build/release"
SCRIPT = """
local Counter = braid.actor("Counter", {topic = "clicks"})
function Counter:record(click) self.state.clicks = (self.state.clicks or 0) + 1 %s end
function Counter:relayed() self.state.relayed = (self.state.relayed or 0) + 1 end
"""
LIBRARY = f"extensions.counters.file={BUILD}/examples/counters.so"
# The settings of each case, and the messages that a click causes.
CASES = {
    "C++": ([LIBRARY], 1),
    "C++, with a send for each record": ([LIBRARY, "extensions.counters.relays=true"], 2),
    "Lua": (["extensions.counters.lua=" + SCRIPT % ""], 1),
    "Lua, with a send for each record": (
        ["extensions.counters.lua=" + SCRIPT % 'self:send("Counter", click.value, "relayed")'],
        2,
    ),
}


def request(broker: launch.Broker, path: str, body: bytes | None = None) -> str:
    url = f"http://{broker.host}:{broker.ports['http']}{path}"
    with urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})) as answer:
        return str(answer.read().decode())


def total(broker: launch.Broker, metric: str) -> int:
    return sum(map(int, re.findall(rf"^braid_{metric}(?:{{.*}})? (\d+)", request(broker, "/metrics"), re.M)))


def store_clicks(broker: launch.Broker, clicks: int, keys: int) -> None:
    request(broker, "/api/v1/topics", b'{"name": "clicks", "partitions": 4}')
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": f"{broker.host}:{broker.ports['kafka']}",
            "partitioner": "murmur2",
            "queue.buffering.max.messages": clicks,
            "linger.ms": 50,
        }
    )
    for number in range(clicks):
        producer.produce("clicks", str((number * 31 + 7) % keys), str(number * 7919 % keys))
    producer.flush()


def measure(settings: list[str], messages_of_click: int, clicks: int, keys: int) -> float:
    """Returns the messages a second."""
    broker = launch.Broker(str(BUILD / "braid"), ["node.loops=1"])
    try:
        broker.start()
        store_clicks(broker, clicks, keys)
        broker.stop()
        broker.settings += settings
        everywhere = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {min(everywhere)})
        broker.launch()
        os.sched_setaffinity(0, {max(everywhere)})
        broker.wait_until(broker.is_ready)
        samples: list[tuple[float, int]] = []
        while not samples or samples[-1][1] < clicks * messages_of_click:
            time.sleep(0.05)
            if handled := total(broker, "extension_counters_actor_messages_total"):
                samples.append((time.monotonic(), handled))
        os.sched_setaffinity(0, everywhere)
        return (samples[-1][1] - samples[0][1]) / (samples[-1][0] - samples[0][0])
    finally:
        broker.stop()
        shutil.rmtree(broker.directory)


def measure_unloaded(keys: int) -> float:
    """Returns the resident bytes of an actor that has state and is not loaded."""
    broker = launch.Broker(str(BUILD / "braid"), ["node.loops=1", LIBRARY])

    def resident_after_restart() -> int:
        broker.stop()
        broker.start()
        broker.wait_until(lambda: request(broker, "/metrics").count("counters_actors_active{") == 4)
        status = pathlib.Path(f"/proc/{broker.process.pid}/status").read_text()
        return 1024 * int(re.findall(r"RssAnon:\s*(\d+)", status)[0])

    try:
        broker.start()
        before = resident_after_restart()
        store_clicks(broker, keys, keys)
        while total(broker, "extension_counters_actor_messages_total") < keys:
            time.sleep(0.1)
        return (resident_after_restart() - before) / keys
    finally:
        broker.stop()
        shutil.rmtree(broker.directory)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench actors")
    parser.add_argument("--clicks", type=int, default=2_000_000)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--only", choices=CASES, help="run only this case")
    options = parser.parse_args()
    print("| actors | messages a second |\n|---|---|")
    for name, (settings, messages) in CASES.items():
        if options.only in (None, name):
            print(f"| {name} | {measure(settings, messages, options.clicks, options.keys):,.0f} |", flush=True)
    if not options.only:
        print(f"An unloaded actor takes {measure_unloaded(10 * options.keys):.0f} bytes.")


if __name__ == "__main__":
    main()
