# Braid, Apache-2.0.
"""Runs the comparisons with other brokers, and writes docs/reference/performance.md with its plots.

The page is written after each section. A section that is not measured again stays as it is, with its own commit.
"""

import argparse
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
import time
import typing

import brokers
import report

PAGE = brokers.ROOT / "docs/reference/performance.md"
PLOTS = PAGE.with_suffix("")
INTRODUCTION = """\
# Performance

`./dev bench report` writes this page. [Benchmarks](benchmarks.md) explains the method, and has the measurements of
single features. FlashMQ has no package, so its rows need `--peer-binary flashmq=PROGRAM`.

All nodes of a broker share one core, and the load has the other. The machine is virtual and the runs are short, so
treat differences of less than a third as noise. A range in brackets shows the slowest and the fastest run. A † means
that the load's core was over 90% busy, so the client was the limit.
"""


class Section(typing.NamedTuple):
    title: str
    text: str
    command: str  # It follows `./dev bench`.
    plots: tuple[str, ...] = ()  # These are files of `./dev bench peers`, or the one that the option --plot names.


def one_node(title: str, text: str, workloads: str, *plots: str, repeats: int = 3) -> Section:
    return Section(title, text, f"peers --seconds 2 --repeats {repeats} --only {workloads}", plots)


SECTIONS = {
    "mqtt": one_node(
        "MQTT on one node",
        "Messages have 64 bytes. The rows with NATS compare its JetStream with MQTT into a Braid topic.",
        "*mqtt-pairs-qos1 *mqtt-fanout200-qos0 *mqtt-shared10-qos1 nats",
        "throughput",
        "latency-mqtt-pairs-qos1",
    ),
    "kafka": one_node(
        "Kafka on one node",
        "One librdkafka producer and one consumer run for 15 s before each window. Kafka's JVM gets faster for some "
        "minutes more, which [the rows for three nodes](#kafka-on-three-nodes) wait for.",
        "*kafka-acks-all-*",
        "throughput",
        repeats=2,
    ),
    "amqp": one_node(
        "AMQP 0-9-1 on one node",
        "One publisher and one consumer for each queue, with up to 1,000 messages in flight. **Durability differs in "
        "the persistent rows:** Braid syncs before it confirms, and RabbitMQ's classic queues do not.",
        "amqp-transient amqp-persistent-16 amqp-persistent-1k amqp-fanout10-persistent amqp-rate5000",
        "throughput",
        repeats=2,
    ),
    "amqp10": Section(
        "AMQP 1.0 on one node",
        "One sender and one receiver use a durable queue, with durable and unsettled messages. **Durability differs:** "
        "Braid syncs before it accepts a message, and RabbitMQ's classic queue does not.",
        "amqp10",
    ),
    "rocketmq": Section(
        "RocketMQ on one node",
        "RocketMQ's Java client sends and consumes. Both brokers sync before they acknowledge.",
        "rocketmq --warm 20 --seconds 8",
    ),
    "across": one_node(
        "Across protocols", "The peer is Mosquitto, a bridge and Apache Kafka.", "across", "throughput", repeats=1
    ),
    "idle": one_node("Idle cost", "", "*idle-* mqtt-wildcards", repeats=1),
    "instructions": Section(
        "Instructions",
        "Callgrind counts them over all threads, without the kernel's. It slows the broker down, which changes how "
        "much the broker batches, most of all in a fan-out. Use a row to compare revisions, and not to predict CPU "
        "time.",
        "peers --only none --instructions",
    ),
    "startup": Section(
        "From the start to the first acknowledgement",
        "The time ends when each partition has acknowledged a Kafka record. The data is not in the page cache. The "
        "object store is a local directory, and that time includes `braid restore --store`.",
        "startup",
    ),
    "cluster-kafka": Section(
        "Kafka on three nodes",
        "One idempotent librdkafka producer writes to six partitions, and nobody reads. Braid acknowledges when a "
        "majority has synced, and Kafka when all three have written or, where it says so, synced. Only Braid's nodes "
        "use TLS between them.",
        "cluster --only kafka",
    ),
    "cluster-amqp": Section(
        "Quorum queues on three nodes",
        "Both brokers confirm when a majority has synced. With clients on all nodes, each queue has its publisher on "
        "one node and its consumer on another.",
        "cluster --only amqp",
    ),
    "cluster-mqtt": Section(
        "Persistent MQTT sessions on three nodes",
        "Publishers use QoS 1 on all nodes, and each has its subscriber on another node. Braid acknowledges when a "
        "majority has synced the message in the subscriber's session.",
        "cluster --only mqtt",
        ("throughput",),
    ),
    "cluster-rocketmq": Section(
        "RocketMQ on three nodes",
        "RocketMQ has a master and two slaves. It acknowledges when the master has synced and one slave has received "
        "a message, which is less than Braid's two synced copies.",
        "rocketmq --nodes 3 --warm 20 --seconds 8",
    ),
    "failover": Section(
        "Failover",
        "The node that leads most partitions is killed with SIGKILL, after the cluster has been whole for 15 s. The "
        "time ends when each of six partitions or quorum queues has acknowledged a message that was sent after the "
        "kill. The clients have their default settings. Java and librdkafka each write 1,200 messages a second. pika "
        "waits for each confirm, and uses the first node that answers. Nine of Kafka's seconds are its "
        "`broker.session.timeout.ms`.",
        "cluster --only kills --kills 7",
    ),
    "soak": Section(
        "One hour under all protocols",
        "Three nodes and their clients share both cores. Clients of each protocol come and go all the time, and topics "
        "keep two minutes. Each figure is the median of one value for each minute. Level means that the last third is "
        "at most 10% above the middle one for memory, and 50% for p99.",
        "soak",
        ("minutes",),
    ),
}


def wrap(text: str) -> str:
    return textwrap.fill(text, 120, break_on_hyphens=False, break_long_words=False)


def commit() -> str:
    def git(*words: str) -> str:
        return subprocess.check_output(["git", "-C", brokers.ROOT, *words], text=True).strip()

    is_changed = git("status", "--porcelain", "--", ".", ":!docs", ":!*.md")
    return git("rev-parse", "--short=8", "HEAD") + (" with uncommitted changes" if is_changed else "")


def run(name: str, section: Section, programs: list[str]) -> str:
    """Returns the section's results in Markdown, and puts its plots in their place."""
    script, *words = section.command.split()
    folder = brokers.ROOT / "build/report" / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    if script == "peers":
        words += ["--output", str(folder), *(f"--peer-binary={it}" for it in programs)]
    elif section.plots:
        words += ["--plot", str(folder / f"{section.plots[0]}.svg")]
    lines = ["\n"]
    with subprocess.Popen([brokers.ROOT / f"bench/{script}.sh", *words], stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            lines.append(line)
    # What the script builds is printed before its results, which begin with an empty line.
    results = (folder / "summary.md").read_text() if script == "peers" else "".join(lines).partition("\n\n")[2]
    # A soak that is not level ends with 1, and still belongs in the report.
    if "|---" not in results or (process.returncode != 0 and script != "soak"):
        raise RuntimeError(f"./dev bench {section.command} has failed")
    PLOTS.mkdir(exist_ok=True)
    for plot in section.plots:
        shutil.copy(folder / f"{plot}.svg", PLOTS / f"{name}-{plot}.svg")
    return results


def render(name: str, results: str, revision: str) -> str:
    section = SECTIONS[name]
    paragraphs = [
        f"## {section.title}",
        wrap(section.text),
        results.strip(),
        *(f"![{section.title}: {plot}]({PLOTS.name}/{name}-{plot}.svg)" for plot in section.plots),
        f"```sh\n{shlex.join(['./dev', 'bench', *section.command.split()])}\n```",
        wrap(f"Measured at {revision} on {time.strftime('%Y-%m-%d')}, on {report.machine()}."),
    ]
    return "\n\n".join(filter(None, paragraphs)) + "\n"


def replace_section(page: pathlib.Path, text: str) -> None:
    parts = re.split(r"\n(?=## )", page.read_text())[1:] if page.exists() else []
    by_title = {part.partition("\n")[0].removeprefix("## "): part for part in (*parts, text)}
    page.write_text(
        "\n".join([INTRODUCTION, *(by_title[it.title] for it in SECTIONS.values() if it.title in by_title)])
    )


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench report", description=__doc__)
    parser.add_argument("--only", nargs="+", choices=SECTIONS, default=list(SECTIONS), help="default: all sections")
    parser.add_argument(
        "--peer-binary", action="append", default=[], metavar="NAME=PROGRAM", help="as for ./dev bench peers"
    )
    options = parser.parse_args()
    failures = []
    for name in options.only:
        revision = commit()
        try:
            replace_section(PAGE, render(name, run(name, SECTIONS[name], options.peer_binary), revision))
        except (RuntimeError, FileNotFoundError) as failure:
            failures.append(f"report: the section {name} is unchanged: {failure}")
    print("\n".join([*failures, f"report: {PAGE}"]), file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
