# Braid, Apache-2.0.
#
# `./dev bench transactions`: each broker on one core and a load on the other. Neither broker waits for a sync, for the
# coordinator's log neither: that is Kafka's default. Kafka's Java producer fills its core before Braid does, so there is
# a light load too, which shows what the brokers can.
import argparse
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import brokers
import run

HERE = brokers.ROOT / "bench/peers"
LIGHT = brokers.BUILD / "bench/peers/transaction_load"
CASES = [(50, 1), (50, 100), (1, 1), (1, 100)]  # producers, and records of 100 bytes in a transaction
# The command of each load, and its cases. The light one has one batch for a transaction, and ends as it began:
# on one core Kafka still gets faster after a minute.
LOADS = {
    "java": (["java", "-Xmx2G", "-XX:+UseSerialGC", "-cp", f"{brokers.Kafka.jars}/*", HERE / "TransactionLoad.java"],
             [*CASES, (1, 10_000)]),
    "light": ([LIGHT], [*CASES, *CASES[:2]]),
}


def measure(broker, command, cases, warm_up_s):
    """For each case commits a second, and the shares of their cores that broker and load took."""
    print(broker.prepare(), file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="braid-transactions-") as directory:
        try:
            broker.start(pathlib.Path(directory), run.PORTS["kafka"], "kafka", "os", "0")
            load = subprocess.run(["taskset", "-c", "1", *command, str(run.PORTS["kafka"]), str(broker.process.pid),
                                   str(warm_up_s), *(f"{producers}x{records}" for producers, records in cases)],
                                  check=True, stdout=subprocess.PIPE, text=True)
        finally:
            broker.stop()
    return [tuple(map(float, line.split())) for line in load.stdout.splitlines()]


def main():
    parser = argparse.ArgumentParser(prog="./dev bench transactions")
    parser.add_argument("--warm-up", type=int, default=60, metavar="SECONDS", help="before the first case (default 60)")
    parser.add_argument("--load", choices=LOADS, default="light", help="who commits (default light)")
    options = parser.parse_args()
    command, cases = LOADS[options.load]
    if options.load == "light":
        subprocess.run(["go", "build", "-o", LIGHT, HERE / "transaction_load.go"], check=True)
    kafka, braid = brokers.Kafka(), brokers.Braid()
    braid.more = ("kafka.transaction_durability=os",)
    theirs, ours = (measure(broker, command, cases, options.warm_up) for broker in (kafka, braid))
    print("| producers | records in each | Braid: commits a second (broker's core, load's) | Kafka | ratio |\n|---|---|---|---|---|")
    for (producers, records), *sides in zip(cases, ours, theirs):
        cells = [f"{commits:,.0f} ({broker:.0%}, {load:.0%})" for commits, broker, load in sides]
        print(f"| {producers} | {records:,} | {' | '.join(cells)} | {sides[0][0] / sides[1][0]:.1f}x |")


if __name__ == "__main__":
    main()
