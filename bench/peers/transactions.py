# Braid, Apache-2.0.
#
# `./dev bench transactions`: each broker on one core and TransactionLoad.java on the other. Neither broker waits for a
# sync, for the coordinator's log neither: that is Kafka's default.
import argparse
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import run

CASES = [(50, 1), (50, 100), (1, 1), (1, 100), (1, 10_000)]  # producers, and records of 100 bytes in a transaction


def measure(broker, warm_up_s):
    """For each case commits a second, and the shares of their cores that broker and load took."""
    print(broker.prepare(), file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="braid-transactions-") as directory:
        try:
            broker.start(pathlib.Path(directory), run.PORTS["kafka"], "kafka", "os", "0")
            load = subprocess.run(["taskset", "-c", "1", "java", "-Xmx2G", "-XX:+UseSerialGC", "-cp", f"{brokers.Kafka.jars}/*",
                                   brokers.ROOT / "bench/peers/TransactionLoad.java", str(run.PORTS["kafka"]), str(broker.process.pid),
                                   str(warm_up_s), *(f"{producers}x{records}" for producers, records in CASES)],
                                  check=True, stdout=subprocess.PIPE, text=True)
        finally:
            broker.stop()
    return [tuple(map(float, line.split())) for line in load.stdout.splitlines()]


def main():
    parser = argparse.ArgumentParser(prog="./dev bench transactions")
    parser.add_argument("--warm-up", type=int, default=40, metavar="SECONDS", help="before the first case (default 40)")
    warm_up_s = parser.parse_args().warm_up
    kafka, braid = brokers.Kafka(), brokers.Braid()
    braid.more = ("kafka.transaction_durability=os",)
    theirs, ours = measure(kafka, warm_up_s), measure(braid, warm_up_s)
    print("| producers | records in each | Braid: commits a second (broker's core, load's) | Kafka | ratio |\n|---|---|---|---|---|")
    for (producers, records), *sides in zip(CASES, ours, theirs):
        cells = [f"{commits:,.0f} ({broker:.0%}, {load:.0%})" for commits, broker, load in sides]
        print(f"| {producers} | {records:,} | {' | '.join(cells)} | {sides[0][0] / sides[1][0]:.1f}x |")


if __name__ == "__main__":
    main()
