# Braid, Apache-2.0.
#
# `./dev bench cluster`: three nodes of each broker on one core together, and the load on the other. Braid and RabbitMQ
# acknowledge when a majority has synced a message, Kafka when all three have written it, or with flush.messages=1 synced it.
import argparse
import collections
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import bystanders
import clusters

import failover
import laps
import many_queues
import measure
import mqtt_peers
import replicated_mqtt
import round_trips
import wills
from clusters import AllCachingBraidNode, BraidNode, EncryptingKafkaNode, KafkaNode, RabbitNode, ShortLivedKafkaNode, three
from far_nodes import FarNode
from tables import SIDE_BY_SIDE, median, row, side_by_side, table

PAYLOADS = (100, 1024)
KAFKA_SYNCS = "flush.messages=1"
SETTLE_S = 3
REST_S = 8  # Braid begins to free the files of a topic some seconds behind its deletion
# Idempotent, as Java's is by default, and so with five requests under way. Else librdkafka sends one a millisecond for each
# partition whether they are answered or not, and Kafka takes one of a connection at a time.
PRODUCER_ALONE = {"consumers": 0, "idempotent": 1}


def let_disk_rest(directory):
    """Until the files of the load before are gone: what it costs to free them is told by `freeing`."""
    free = -sys.maxsize
    while free + (16 << 20) < (free := shutil.disk_usage(directory).free):
        os.sync()
        time.sleep(REST_S)


def produce(cluster, options, **load):
    let_disk_rest(cluster.directory)
    with laps.load(cluster, **PRODUCER_ALONE, **load) as running:
        running.next(SETTLE_S)
        return median(f"{cluster.kind.name} {load}", [running.next(options.seconds) for _ in range(options.runs)])


def warm_up(cluster, seconds):
    """On both cores, and mostly with small requests: Java compiles what it has done often, however few bytes that moved."""
    for share, load in [(0.4, {"rate": 20000}), (0.2, {"rate": 20000, "topic_config": KAFKA_SYNCS}), (0.1, {"window": 50000}),
                        (0.05, {"window": 50000, "payload": 1024}), (0.25, {"rate": 20000})]:
        with laps.load(cluster, **PRODUCER_ALONE, **{"payload": 100, **load}) as running:
            median(f"warming up {load}", [running.next(max(1, round(seconds * share / 3))) for _ in range(3)])
    cluster.pin()


def compiling_s(cluster):
    """The CPU time that Java's compilers have had."""
    threads = [each for pid in cluster.pids() for each in pathlib.Path(f"/proc/{pid}/task").iterdir()]
    return sum(int((each / "schedstat").read_text().split()[0]) for each in threads if "Compiler" in (each / "comm").read_text()) / 1e9


def beside_kafka(options):
    """As quick as each can, then both at half of what the slower did. Times end at the acknowledgement."""
    with three(BraidNode) as braid:
        ours = {payload: produce(braid, options, payload=payload, window=50000) for payload in PAYLOADS}
    theirs = {}
    with three(EncryptingKafkaNode if options.tls else KafkaNode, f"{clusters.CORE},{clusters.LOAD_CORE}") as kafka:
        warm_up(kafka, options.warm_up)
        before = compiling_s(kafka), measure.usage(kafka.pids())[0]
        for config in ("", KAFKA_SYNCS):
            for payload in PAYLOADS:
                most = produce(kafka, options, payload=payload, topic_config=config, window=50000)
                rate = int(round(min(most.rate, ours[payload].rate) / 2, -3))
                theirs[config, payload] = most, rate, produce(kafka, options, payload=payload, topic_config=config, rate=rate)
        compiling = (compiling_s(kafka) - before[0]) / (measure.usage(kafka.pids())[0] - before[1])
    table(f"produce, acks=all, beside {kafka.version}", *SIDE_BY_SIDE, "the same rate", "p99, ms", "ratio", "CPU for each, us")
    with three(BraidNode) as braid:
        for (config, payload), (most, rate, paced) in theirs.items():
            own = produce(braid, options, payload=payload, rate=rate)
            row(f"{payload} B; Kafka {'syncs' if config else 'does not sync'}", *side_by_side(ours[payload], most), f"{rate:,}",
                f"{own.p99_ms:.1f}, {paced.p99_ms:.1f}", f"{own.p99_ms / paced.p99_ms:.2f}", f"{own.cpu_us:.2f}, {paced.cpu_us:.2f}")
    print(f"\nJava's compilers had {compiling:.0%} of Kafka's CPU time behind the warm-up.")


def read_backlog(cluster, topic, count=500_000):
    """Its oldest messages: how many a second, and the brokers' CPU for each."""
    began, cpu_s = time.monotonic(), measure.usage(cluster.pids())[0]
    subprocess.run(["kcat", "-C", "-q", "-b", cluster.addresses("kafka"), "-t", topic, "-c", str(count), "-f", "",
                    "-X", "queued.min.messages=1000000", "-X", "queued.max.messages.kbytes=1000000"], check=True, timeout=300)
    return count / (time.monotonic() - began), (measure.usage(cluster.pids())[0] - cpu_s) * 1e6 / count


def page_cache(options):
    """What it saves to give synced pages back, and what it costs a reader that comes late. New clusters, in turns."""
    found = collections.defaultdict(list)
    for kind in (AllCachingBraidNode, BraidNode) * options.runs:
        with three(kind) as braid:
            for consumers, what in ((1, "written and read"), (0, "written")):
                with laps.load(braid, idempotent=1, consumers=consumers, payload=1024, window=20000) as running:
                    running.next(SETTLE_S)
                    found[what, kind].append(running.next(options.seconds)[:2])
                    if not consumers:
                        clusters.wait_until(lambda: running.window(1, len(running.all)).rate * len(running.all) > 800_000, "a backlog")
                        running.process.kill()
                        found["a backlog read", kind].append(read_backlog(braid, running.topic))
                let_disk_rest(braid.directory)
    table("1 KiB, acks=all", "synced pages", "messages a second", "CPU for each, us")
    for (what, kind), runs in sorted(found.items(), key=lambda it: it[0][0]):
        rate, cpu_us = map(statistics.median, zip(*runs))
        row(what, "go" if kind is BraidNode else "stay", f"{rate:,.0f} ({min(runs)[0]:,.0f} to {max(runs)[0]:,.0f})", f"{cpu_us:.2f}")


def scrubbing(options):
    """New clusters in turns. All three nodes scrub without a pause, or none does; most of the log has left their caches."""
    found = collections.defaultdict(list)
    for interval in ("0s", "1s") * options.runs:
        further = {"storage.scrub_interval": interval, "storage.tail_cache_bytes": "8MiB"}
        with three(type("Scrubbing", (BraidNode,), {"further": further})) as braid:
            with laps.load(braid, **PRODUCER_ALONE, payload=1024, rate=10000) as running:
                running.next(15)
                found[interval].append(running.next(options.seconds))
    table("1 KiB, 10,000 a second; storage.scrub_interval", "p99, ms", "CPU for each, us")
    for interval, windows in found.items():
        middle = median(interval, windows)
        row(interval, f"{middle.p99_ms:.1f}", f"{middle.cpu_us:.1f}")


def freeing(options):
    """Each load's topic is deleted, and its files go while the next one is timed."""
    table("1 KiB, 20,000 a second, behind the deletion of a topic", "p99, ms", "of the worst second")
    with three(BraidNode) as braid:
        for run in range(options.runs + 1):
            with laps.load(braid, **PRODUCER_ALONE, payload=1024, rate=20000) as running:
                running.next(1)
                seconds = [running.next(1) for _ in range(15)]
                whole = running.window(len(running.all) - len(seconds), len(running.all))
            row(str(run or "nothing to free yet"), f"{whole.p99_ms:.0f}", f"{max(each.p99_ms for each in seconds):.0f}")


def tell(braid, *words):
    return subprocess.run([BraidNode.binary, *words, "--broker", f"127.0.0.1:{braid.ports[0]}"], check=True, capture_output=True).stdout


def shards_led(braid):
    return [node["leads"] for node in json.loads(tell(braid, "node", "list", "-o", "json"))["nodes"]]


def window_and_shares(braid, options, **load):
    """And each node's part of the CPU."""
    with laps.load(braid, **{**PRODUCER_ALONE, **load}) as running:
        running.next(1)
        before = [measure.usage([pid])[0] for pid in braid.pids()]
        window = running.next(options.seconds)
        used = [measure.usage([pid])[0] - then for pid, then in zip(braid.pids(), before)]
    return window, [each / sum(used) for each in used]


def spread(options):
    """The same three nodes with and without, in turns. On one core it can only cost; it is to take work off the busiest node."""
    found = collections.defaultdict(list)
    with three(BraidNode) as braid:
        for is_spread in (True, False) * (options.runs + 1):
            tell(braid, "settings", "set", "cluster.spread_leaders", str(is_spread).lower())
            clusters.wait_until(lambda: all(shards_led(braid)) == is_spread, "leaders have moved")
            for consumers in (0, 1):
                window, shares = window_and_shares(braid, options, consumers=consumers, payload=100, window=50000)
                found[consumers, is_spread].append((window.rate, window.cpu_us, window.cpu_us * max(shares)))
    table("100 B, acks=all", "leaders", "messages a second", "CPU for each, us", "of that at the busiest node")
    for (consumers, is_spread), windows in sorted(found.items()):
        rate, cpu_us, busiest_us = map(statistics.median, zip(*windows[1:]))  # the first has warmed it up
        row("read too" if consumers else "written", "spread" if is_spread else "one", f"{rate:,.0f}", f"{cpu_us:.2f}", f"{busiest_us:.2f}")


def apart(options):
    """Six nodes in turns: with all replicas on three of them, and with a share on each."""
    found = collections.defaultdict(list)
    with three(BraidNode) as braid:
        braid.grow(), braid.grow(), braid.grow()
        kept = lambda: sorted(node["keeps"] for node in json.loads(tell(braid, "node", "list", "-o", "json"))["nodes"])
        written = lambda: [int(pathlib.Path(f"/proc/{pid}/io").read_text().split("write_bytes:")[1].split()[0]) for pid in braid.pids()]
        for is_apart in (True, False) * (options.runs + 1):
            tell(braid, "settings", "set", f"cluster.spread_replicas={str(is_apart).lower()}")
            wanted = [128] * 6 if is_apart else [0] * 3 + [256] * 3
            is_placed = lambda: all(abs(its - due) <= 2 * is_apart for its, due in zip(kept(), wanted))
            clusters.wait_until(lambda: is_placed() and sum(led >= 16 for led in shards_led(braid)) == (6 if is_apart else 3),
                                "replicas and leaders have moved")
            before = written()
            window, shares = window_and_shares(braid, options, partitions=30, payload=1024, window=20000)
            on_disks = [now - then for now, then in zip(written(), before)]
            found[is_apart].append((window.rate, window.cpu_us, window.cpu_us * max(shares), max(on_disks) / sum(on_disks)))
    table("1 KiB, six nodes", "written a second", "CPU for each, us", "of that at the busiest node", "of all bytes on the busiest disk")
    for is_apart, windows in sorted(found.items()):
        rate, cpu_us, busiest_us, on_disk = map(statistics.median, zip(*windows[1:]))
        row("replicas spread" if is_apart else "three voters", f"{rate:,.0f}", f"{cpu_us:.2f}", f"{busiest_us:.2f}", f"{on_disk:.0%}")


def confirm(cluster, options, payload, **more):
    port = cluster.ports_of("amqp")[0]
    events = measure.generate(brokers.BUILD / "bench/peers/bench_amqp_load",
                              {"port": port, "persistent": 1, "quorum": 1, "payload": payload, "window": 1000, "warmup": 2,
                               "seconds": options.seconds, **more}, clusters.LOAD_CORE, cluster.pids())
    # What is left in it would be counted as the next run's.
    for queue in range(more.get("topics", 1)):
        subprocess.run(["amqp-delete-queue", "--server=127.0.0.1", f"--port={port}", "-q", f"bench-{queue}"], check=True,
                       stdout=subprocess.DEVNULL)
    return laps.window_of(events)


def beside_rabbitmq(options):
    everywhere = {"nodes": 3, "publishers": 6, "subscribers": 6, "topics": 6, "window": 200}
    loads = [(f"{payload} B, {title}", payload, more) for payload in PAYLOADS
             for title, more in (("one queue, clients on one node", {}), ("six queues, clients on all nodes", everywhere))]
    sides = []
    for kind in (BraidNode, RabbitNode):
        with three(kind) as cluster:
            sides.append([median(f"{kind.name} {title}", [confirm(cluster, options, payload, **more) for _ in range(options.runs)])
                          for title, payload, more in loads])
    table(f"quorum queues, beside {cluster.version}", *SIDE_BY_SIDE)
    for (title, _, _), ours, theirs in zip(loads, *sides):
        row(title, *side_by_side(ours, theirs))


def beside_rocketmq(options):
    subprocess.run([brokers.ROOT / "bench/rocketmq.sh", "--nodes", "3"], check=True)


def amqp_round_trips(options):
    sides = []
    for kind in (BraidNode, RabbitNode):
        with three(kind) as cluster:
            sides.append(round_trips.measure_all(cluster.ports_of("amqp"), options.seconds))
    table("one at a time", "Braid, ms", "RabbitMQ, ms")
    for title, ours, theirs in zip(("RPC", "RPC with a new reply queue", "confirmed fan-out to 100 queues"), *sides):
        row(title, f"{ours:.2f}", f"{theirs:.2f}")


def fan_out(options):
    """New nodes for each window, since the queues stay bound. With --before the two programs take turns."""
    kinds = [BraidNode] + [type("Before", (BraidNode,), {"binary": options.before})] * bool(options.before)
    table("through a fanout exchange, confirms and acks", "program", "deliveries a second", "CPU for each, us")
    for queues, payload, window in (10, 100, 1000), (10, 10_000, 100), (200, 1024, 100), (200, 100_000, 4):
        windows = {kind: [] for kind in kinds}
        for kind in kinds * options.runs:
            with three(kind) as cluster:
                windows[kind].append(confirm(cluster, options, payload, fan=queues, subscribers=queues, window=window))
        for kind, name in zip(kinds, ("this", "before")):
            middle = median(name, windows[kind])
            row(f"{payload} B to {queues} queues", name, f"{middle.rate:,.0f}", f"{middle.cpu_us:.2f}")


def kills(options):
    table(f"kill -9, {options.kills} times", "client", "seconds until writes go on: median", "worst", "failed writes")
    for kind in (BraidNode, ShortLivedKafkaNode, RabbitNode):
        if options.broker in (None, kind.name):
            for client, (seconds, failed) in failover.kill_again_and_again(kind, options.kills, options.rest).items():
                row(kind.name, client, f"{statistics.median(seconds):.2f}", f"{max(seconds):.2f}", str(failed))


def write_to_each(cluster, topic, partitions, payload=100):
    from confluent_kafka import Producer
    producer = Producer({"bootstrap.servers": cluster.addresses("kafka")})
    for partition in range(partitions):
        producer.produce(topic, bytes(payload), partition=partition)
    if producer.flush(300):
        raise measure.Failed("not every partition has its message")


def idle(options):
    count = 10000
    table(f"idle with {count:,} partitions", "of a core: leader of shard 0, others", "KiB for each partition: leader of shard 0, others")
    with three(BraidNode) as cluster:
        def usage():
            return [measure.usage([pid]) for pid in cluster.pids()]

        def report(title, rest_s):
            time.sleep(rest_s)
            began = usage()
            time.sleep(30)
            now = usage()
            leader = cluster.leader_when_whole()
            order = sorted(range(3), key=lambda node: cluster.ports[node] != leader)
            row(title, ", ".join(f"{(now[node][0] - began[node][0]) / 30:.2%}" for node in order),
                ", ".join(f"{(now[node][1] - empty[1]) / count:.2f}" for node, empty in zip(order, without)))

        # The program's pages for writing are 3 MB, whatever the number of partitions.
        tell(cluster, "topic", "create", "first", "--partitions", "6")
        time.sleep(5)
        write_to_each(cluster, "first", 6)
        without = usage()  # the first leads shard 0
        tell(cluster, "topic", "create", "wide", "--partitions", str(count))
        report("empty", 5)
        write_to_each(cluster, "wide", count)
        report("a message in each", 140)  # a partition rests after two minutes at the latest


def catch_up(options):
    """Times are from when a message was due to its consumer."""
    os.sync()  # what the build has left unwritten would make the first figure worse, and so the ratio better
    with three(BraidNode) as cluster, laps.load(cluster, payload=1024, rate=options.rate, linger_ms=5, in_flight=5) as running:
        running.next(10)
        before = running.next(60)
        away = cluster.ports[-1]
        cluster.kill(away)
        left_at = time.monotonic()
        two = running.next(options.away)
        back_at, first = time.monotonic(), len(running.all)
        cluster.start(away)
        clusters.wait_until(cluster.leader_when_whole, "it has caught up", 2 * options.away + 60)
        whole_at = time.monotonic()
        during = running.since(first)
        moving, afterwards = running.next(15), running.next(30)  # it gets its share of leaders some seconds later
    table("load of 1 KiB, a second", "away, s", "caught up in, s", "times the load's rate", "p99, ms: before", "while away",
          "meanwhile", "while leaders move", "afterwards", "meanwhile to before")
    row(f"{during.rate:,.0f}", f"{back_at - left_at:.0f}", f"{whole_at - back_at:.1f}", f"{(whole_at - left_at) / (whole_at - back_at):.1f}",
        *(f"{each.p99_ms:.1f}" for each in (before, two, during, moving, afterwards)), f"{during.p99_ms / before.p99_ms:.2f}")


def many_partitions(options):
    """New clusters, and with --before the two programs in turns. Nobody writes meanwhile."""
    count, payload, found = 5000, 10_000, collections.defaultdict(list)
    programs = {"this": BraidNode.binary, **({"before": options.before} if options.before else {})}
    for name in list(programs) * options.runs:
        with three(type("Far", (FarNode,), {"binary": programs[name]})) as cluster:
            away = cluster.ports[-1]
            tell(cluster, "topic", "create", "wide", "--partitions", str(count))
            write_to_each(cluster, "wide", count, payload)  # more than the history, from which no copy is needed
            for round_trip_ms in (0, 50):
                cluster.kill(away)
                for node in cluster.nodes.values():
                    node.relay.round_trip_s = round_trip_ms / 1000
                shutil.rmtree(cluster.directory / str(away) / "data")
                time.sleep(REST_S)  # the others take its shards
                began = time.monotonic()
                cluster.start(away)
                clusters.wait_until(cluster.leader_when_whole, "it has caught up")
                found[round_trip_ms, name].append(time.monotonic() - began)
                journal = (cluster.directory / str(away)).glob("data/journal/*/*.journal")
                if sum(file.stat().st_size for file in journal) < count * payload:
                    raise measure.Failed("the cluster is called healthy, and the node lacks messages")
        for node in cluster.nodes.values():
            node.relay.close()
    table(f"an emptied node gets {count:,} partitions of one message: round trip, ms", "program", "s")
    for (round_trip_ms, name), seconds in sorted(found.items()):
        row(str(round_trip_ms), name, f"{statistics.median(seconds):.1f} ({min(seconds):.1f} to {max(seconds):.1f})")


def many_wills(options):
    table("51,000 retained wills, and the leader of shard 0 killed", "s until a device is let in", "CPU of the two others, s")
    for has_session in (False, True):
        runs = []
        for _ in range(options.runs):
            with three(BraidNode) as braid:
                runs.append(wills.behind_kill(braid, 51_000, has_session))
        row("of stored sessions" if has_session else "without sessions", *(f"{statistics.median(each):.1f}" for each in zip(*runs)))


def queues_after_kill(options):
    table("100,000 queues; their shards are", "killed", "s until all serve again")
    for is_spread, kills_data_node in (False, True), (True, True), (True, False):
        runs = []
        for _ in range(options.runs):
            further = {"cluster.spread_leaders": str(is_spread).lower()}
            with three(type("Leading", (BraidNode,), {"further": further})) as braid:
                runs.append(many_queues.after_kill(braid, 100_000, kills_data_node))
        row("spread" if is_spread else "on one node", "the leader of shard 0" if kills_data_node else "another node",
            f"{statistics.median(runs):.1f} ({min(runs):.1f} to {max(runs):.1f})")


def bystanders_after_kill(options):
    table("killed; the longest pause in ms of", "a clean MQTT session", "a persistent one", "a queue")
    for kills_data_node in True, False:
        runs = []
        for _ in range(options.runs):
            with three(BraidNode) as braid:
                runs.append(bystanders.after_kill(braid, kills_data_node))
        row("the leader of shard 0" if kills_data_node else "another node", *(f"{1000 * max(each):.0f}" for each in zip(*runs)))


PARTS = {"kafka": beside_kafka, "cache": page_cache, "freeing": freeing, "spread": spread, "apart": apart,
         "amqp": beside_rabbitmq, "fan": fan_out, "kills": kills, "wills": many_wills, "idle": idle, "away": catch_up,
         "scrubbing": scrubbing, "wide": many_partitions, "rpc": amqp_round_trips, "queues": queues_after_kill,
         "bystanders": bystanders_after_kill, "mqtt": replicated_mqtt.compare, "rocketmq": beside_rocketmq}


def main():
    parser = argparse.ArgumentParser(prog="./dev bench cluster")
    parser.add_argument("--only", choices=PARTS)
    parser.add_argument("--seconds", type=int, default=3, help="kafka, amqp, mqtt: of a window (default 3)")
    parser.add_argument("--runs", type=int, default=3, help="kafka, amqp, mqtt: windows for each median (default 3)")
    parser.add_argument("--warm-up", type=int, default=450, metavar="SECONDS", help="kafka (default 450)")
    parser.add_argument("--tls", action="store_true", help="kafka: its nodes encrypt what they replicate, as Braid's always do")
    parser.add_argument("--before", metavar="PROGRAM", help="fan, wide: another build of Braid, to put beside this one")
    parser.add_argument("--peer-binary", action="append", default=[], type=mqtt_peers.add_program, metavar="NAME=PROGRAM",
                        help="mqtt: another build of nats or rmqtt")
    parser.add_argument("--plot", type=pathlib.Path, default=brokers.ROOT / "build/replicated-mqtt.svg", help="mqtt")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--rest", type=int, default=15, metavar="SECONDS", help="kills: a cluster is whole so long before each (default 15)")
    parser.add_argument("--broker", choices=["braid", "kafka", "rabbitmq"], help="kills: only this one")
    parser.add_argument("--away", type=int, default=600, metavar="SECONDS", help="away (default 600)")
    parser.add_argument("--rate", type=int, default=5000, help="away: messages a second (default 5000)")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the brokers are in sessions of their own, and have to be ended
    os.sched_setaffinity(0, {int(clusters.LOAD_CORE)})
    for name, part in PARTS.items():
        if options.only in (None, name):
            part(options)


if __name__ == "__main__":
    main()
