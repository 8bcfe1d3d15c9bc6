# Braid, Apache-2.0.
#
# kill -9 of the node that leads most, again and again, while clients with default settings write to six partitions or
# quorum queues. As a program it is one of those clients: NAME ADDRESSES. Each writes to all six in turn, and prints
# for what is acknowledged the partition, when it was sent and when acknowledged, in seconds of the system's clock.
import contextlib
import os
import subprocess
import sys
import threading
import time

import brokers
import clusters

TOPIC, PARTITIONS, BURST, EVERY_S, PIKA_EVERY_S = "failover", 6, 20, 0.1, 0.05
PAYLOAD = bytes(100)


def write_with_librdkafka(addresses):
    from confluent_kafka import Producer
    producer = Producer({"bootstrap.servers": addresses, "log_level": 0})
    while True:
        sent = time.time()
        for partition in range(PARTITIONS):
            for _ in range(BURST - 1):
                producer.produce(TOPIC, PAYLOAD, partition=partition)
            producer.produce(TOPIC, PAYLOAD, partition=partition, on_delivery=lambda error, message, sent=sent:
                             print("failed" if error else message.partition(), sent, time.time(), flush=True))
        while (left := sent + EVERY_S - time.time()) > 0:
            producer.poll(left + 0.001)


def write_with_pika(addresses):
    """With the loop of its documentation: the first of the hosts that takes it. It waits for each confirm."""
    import pika
    hosts = [pika.URLParameters(f"amqp://{address}") for address in addresses.split(",")]
    is_declared = False
    while True:
        with contextlib.suppress(pika.exceptions.AMQPError, OSError), pika.BlockingConnection(hosts) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for queue in range(0 if is_declared else PARTITIONS):
                channel.queue_declare(f"{TOPIC}-{queue}", durable=True, arguments={"x-queue-type": "quorum"})
            is_declared = True
            while True:
                for queue in range(PARTITIONS):
                    sent = time.time()
                    channel.basic_publish("", f"{TOPIC}-{queue}", PAYLOAD, pika.BasicProperties(delivery_mode=2), mandatory=True)
                    print(queue, sent, time.time(), flush=True)
                connection.sleep(PIKA_EVERY_S)
        time.sleep(PIKA_EVERY_S)


JAVA = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{brokers.Kafka.jars}/*",
        brokers.ROOT / "bench/peers/FailoverLoad.java"]
CLIENTS = {"Java": ("kafka", JAVA),
           "librdkafka": ("kafka", [sys.executable, "-B", __file__, "librdkafka"]),
           "pika": ("amqp", [sys.executable, "-B", __file__, "pika"])}


class Writer:
    def __init__(self, command):
        self.process = subprocess.Popen(["taskset", "-c", clusters.LOAD_CORE, *command], stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, text=True)
        self.failed = 0
        self.look_from(0)
        threading.Thread(target=self.follow, daemon=True).start()

    def look_from(self, moment):
        """Only what is sent behind it counts: an answer to anything older may have been on its way."""
        self.look = moment, {}

    def follow(self):
        for line in self.process.stdout:
            partition, sent, acknowledged = line.split()
            moment, firsts = self.look
            if partition == "failed":
                self.failed += 1
            elif float(sent) > moment:
                firsts.setdefault(partition, float(acknowledged))

    def goes_on_at(self):
        """When the last partition had its first acknowledgement."""
        clusters.wait_until(lambda: len(self.look[1]) == PARTITIONS, "writes go on")
        return max(self.look[1].values())

    def end(self):
        self.process.kill()
        self.process.wait()


def kill_again_and_again(kind, kills, rest_s):
    """For each client that the broker serves the seconds of each kill, and how many writes have failed."""
    with clusters.three(kind) as cluster, contextlib.ExitStack() as ending:
        if "kafka" in kind.offsets:
            from confluent_kafka.admin import NewTopic
            admin = cluster.admin()
            admin.create_topics([NewTopic(TOPIC, PARTITIONS, 3)], operation_timeout=60)[TOPIC].result()
            del admin
        writers = {}
        for name, (protocol, command) in CLIENTS.items():
            if protocol in kind.offsets:
                writers[name] = Writer([*command, cluster.addresses(protocol)])
                ending.callback(writers[name].end)
        for writer in writers.values():
            writer.goes_on_at()
        seconds = {name: [] for name in writers}
        for _ in range(kills):
            clusters.wait_until(cluster.leader_when_whole, "the cluster is whole", every_s=1)
            time.sleep(rest_s)
            while not (victim := cluster.leader_when_whole()):
                time.sleep(1)
            killed_at = time.time()
            cluster.kill(victim)
            for writer in writers.values():
                writer.look_from(time.time())
            for name, writer in writers.items():
                seconds[name].append(writer.goes_on_at() - killed_at)
            print(kind.name, victim, *(f"{name} {each[-1]:.2f} s" for name, each in seconds.items()),
                  f"load average {os.getloadavg()[0]:.1f}", sep=", ", file=sys.stderr)
            cluster.start(victim)
        return {name: (seconds[name], writer.failed) for name, writer in writers.items()}


if __name__ == "__main__":
    {"librdkafka": write_with_librdkafka, "pika": write_with_pika}[sys.argv[1]](sys.argv[2])
