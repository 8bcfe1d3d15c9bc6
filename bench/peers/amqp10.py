# Braid, Apache-2.0.
#
# `./dev bench amqp10`: each broker on one core; on the other a sender and a receiver of AMQP 1.0 at one durable queue.
# Messages are durable and unsettled in both directions. A library would fill its core long before Braid does, so the
# load is frames that Proton has encoded once. It stops at WINDOW messages that are not accepted or not received.
import argparse
import os
import pathlib
import select
import struct
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "tests/clients/python")]
import brokers
import measure
import pika
import run
from amqp10_wire import CODES, Wire, composite, decoded, flow, frame, opening, receiver, sender, transfer
from proton import Message

WINDOW, WIDE = 4000, 1 << 30


class Peer:
    """A connection with one link, which reads without waiting."""

    def __init__(self, port, attach):
        wire = Wire(("127.0.0.1", port), opening(window=WIDE) + attach)
        self.socket, self.rest = wire.socket, b""

    def read(self):
        """How many transfers have come, and the other frames."""
        data, at, transfers, others = self.rest + self.socket.recv(1 << 20), 0, 0, []
        assert len(data) > len(self.rest), "the broker has ended the connection"
        while at + 8 <= len(data):
            size = 8 if data.startswith(b"AMQP", at) else int.from_bytes(data[at:at + 4], "big")
            if at + size > len(data):
                break
            if size > 8 and data[at + 10] == CODES["transfer"]:
                transfers += 1
            elif size > 8:
                others.append(decoded(data[at + 8:at + size]))
            at += size
        self.rest = data[at:]
        return transfers, others


def load(port, address, payload_bytes, seconds, cpu_s):
    """Messages a second and the broker's CPU seconds for each, behind a warm-up of a third of the time."""
    writer, reader = Peer(port, sender(0, address)), Peer(port, receiver(0, address) + flow(0, 0, 2 * WINDOW, window=WIDE))
    before, behind = transfer(0, 0x7abbccdd, Message(bytes(payload_bytes), inferred=True, durable=True).encode()).split(
        b"\x7a\xbb\xcc\xdd")
    sent = accepted = received = granted_at = credit_to = window_to = 0
    marks, edges = [], [time.monotonic() + seconds / 3, time.monotonic() + seconds * 4 / 3]
    while len(marks) < 2:
        upto = min(credit_to, window_to, min(accepted, received) + WINDOW)
        if upto - sent >= WINDOW // 8 or min(accepted, received) == sent:
            writer.socket.sendall(b"".join([before + struct.pack(">I", n) + behind for n in range(sent, upto)]))
            sent = max(sent, upto)
        ready = select.select([writer.socket, reader.socket], [], [], 1)[0]
        for name, fields, _ in writer.read()[1] if writer.socket in ready else ():
            if name == "disposition":
                assert fields[4].descriptor == CODES["accepted"], fields
                accepted += (fields[2] or fields[1]) - fields[1] + 1
            elif name == "flow":
                window_to = (fields[0] or 0) + fields[1]
                credit_to = credit_to if fields[4] is None else (fields[5] or 0) + fields[6]
        if reader.socket in ready and (count := reader.read()[0]):
            answer = frame("disposition", True, received, received + count - 1, True, composite("accepted"))
            received += count
            if received - granted_at >= WINDOW:
                answer, granted_at = answer + flow(0, received, 2 * WINDOW, seen=received, window=WIDE), received
            reader.socket.sendall(answer)
        if time.monotonic() >= edges[len(marks)]:
            marks.append((time.monotonic(), min(accepted, received), cpu_s()))
    for peer in writer, reader:
        peer.socket.close()
    took_s, messages, used_s = (end - begin for begin, end in zip(*marks))
    return messages / took_s, used_s / messages


def measure_broker(broker, prefix, sizes, seconds):
    print(broker.prepare(), file=sys.stderr)
    port, figures = run.PORTS["amqp"], []
    with tempfile.TemporaryDirectory(prefix="braid-amqp10-") as directory:
        try:
            broker.start(pathlib.Path(directory), port, "amqp", "sync", "0")
            for size in sizes:
                with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port, connection_attempts=30)) as old:
                    old.channel().queue_declare(f"bench{size}", durable=True)
                figures.append(load(port, f"{prefix}bench{size}", size, seconds, lambda: measure.usage(broker.roots())[0]))
        finally:
            broker.stop()
    return figures


def main():
    parser = argparse.ArgumentParser(prog="./dev bench amqp10")
    parser.add_argument("--seconds", type=int, default=9, help="of each measurement (default 9)")
    parser.add_argument("--braid", type=pathlib.Path, default=brokers.Braid.binary, help="another binary")
    options = parser.parse_args()
    os.sched_setaffinity(0, {1})
    braid, rabbitmq, sizes = brokers.Braid(), brokers.RabbitMQ(), (100, 1000)
    braid.binary = options.braid
    ours = measure_broker(braid, "/queues/", sizes, options.seconds)
    theirs = measure_broker(rabbitmq, "/queues/", sizes, options.seconds)
    print(f"\n| payload | Braid: messages a second, CPU for each | {rabbitmq.prepare()} | messages | CPU |\n|---|---|---|---|---|")
    for size, *sides in zip(sizes, ours, theirs):
        cells = " | ".join(f"{rate:,.0f}, {cpu_s * 1e6:.1f} µs" for rate, cpu_s in sides)
        print(f"| {size} B | {cells} | {sides[0][0] / sides[1][0]:.0f}x | 1/{sides[1][1] / sides[0][1]:.0f} |")


if __name__ == "__main__":
    main()
