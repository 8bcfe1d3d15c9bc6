// Braid, Apache-2.0.
package braid;

import static braid.Broker.bytes;
import static braid.Broker.text;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.OutputStream;
import java.io.PrintStream;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import kafka.Kafka;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.connect.mirror.MirrorMaker;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Who comes from Apache Kafka brings topics and groups along with MirrorMaker 2: here from a broker of Apache Kafka, and back. */
@Tag("framework")
class MirrorTest {
  private static final String THEIRS = "orders", OURS = "kafka.orders", RETURNS = "returns";

  @TempDir Path directory;

  @Test
  void topicsAndTheirGroupsComeFromApacheKafkaAndGoBackThoughMirrorMakerAndBrokerAreKilled() throws Exception {
    int port = freePort(), controller = freePort();
    String address = "127.0.0.1:" + port;
    String settings = Program.file(directory, "kafka", Map.of("process.roles", "broker,controller", "node.id", 1,
        "controller.quorum.voters", "1@127.0.0.1:" + controller, "controller.listener.names", "CONTROLLER", "listeners",
        "PLAINTEXT://" + address + ",CONTROLLER://127.0.0.1:" + controller, "log.dirs", directory.resolve("logs"),
        "offsets.topic.replication.factor", 1, "offsets.topic.num.partitions", 1,
        "group.initial.rebalance.delay.ms", 0));
    assertEquals(0, StorageTool.execute(
        new String[] {"format", "--cluster-id", Uuid.randomUuid().toString(), "--config", settings},
        new PrintStream(OutputStream.nullOutputStream())));
    try (Program source = new Program(Kafka.class, settings);
        Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
      admin.createTopics(List.of(new NewTopic(THEIRS, 1, (short) 1))).all().get();
      send(address, THEIRS, 0, 1000);
      try (Admin ours = Broker.admin()) {
        ours.createTopics(List.of(new NewTopic(RETURNS, 1, (short) 1))).all().get();
        send(Broker.BOOTSTRAP, RETURNS, 0, 1000);
        ours.alterConsumerGroupOffsets("refunds", Map.of(Broker.at(RETURNS, 0), new OffsetAndMetadata(1000))).all().get();
      }
      admin.alterConsumerGroupOffsets("billing", Map.of(Broker.at(THEIRS, 0), new OffsetAndMetadata(1000))).all().get();
      try (Program mirror = new Program(MirrorMaker.class, Program.file(directory, "mirror", mirrorSettings(address)))) {
        try (Admin ours = Broker.admin()) {
          Broker.await("the topic has come", () -> ours.listTopics().names().get().contains(OURS));
        }
        awaitRecords(Broker.BOOTSTRAP, OURS, 1000);
        Broker.await("the other has gone back", () -> admin.listTopics().names().get().contains("braid." + RETURNS));
        awaitRecords(address, "braid." + RETURNS, 1000);
        awaitPlace(admin, "refunds", "braid." + RETURNS);
        mirror.kill();
        send(address, THEIRS, 1000, 2000);
        mirror.start();
        awaitRecords(Broker.BOOTSTRAP, OURS, 2000);
        Broker.order("crash");
        send(address, THEIRS, 2000, 3000);
        send(Broker.BOOTSTRAP, RETURNS, 1000, 2000);
        awaitRecords(Broker.BOOTSTRAP, OURS, 3000);
        awaitRecords(address, "braid." + RETURNS, 2000);
        try (Admin ours = Broker.admin()) {
          awaitPlace(ours, "billing", OURS);
        }
        mirror.kill();  // their orderly ends take many seconds, and nothing is asked behind them
      }
      source.kill();
    }
  }

  private static void awaitPlace(Admin admin, String group, String topic) {
    Broker.await("the place of " + group + " has come along", () -> {
      OffsetAndMetadata place =
          admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(Broker.at(topic, 0));
      return place != null && place.offset() > 0;
    });
  }

  private static Map<String, Object> mirrorSettings(String address) {
    Map<String, Object> settings = new HashMap<>(Map.of("clusters", "kafka,braid", "kafka.bootstrap.servers", address,
        "braid.bootstrap.servers", Broker.BOOTSTRAP, "kafka->braid.enabled", true, "kafka->braid.topics", THEIRS,
        "braid->kafka.enabled", true, "braid->kafka.topics", RETURNS, "plugin.discovery", "service_load", "offset.lag.max", 0));
    settings.putAll(Map.of("sync.group.offsets.enabled", true, "sync.group.offsets.interval.seconds", 1,
        "emit.checkpoints.interval.seconds", 1, "offset.flush.interval.ms", 200, "session.timeout.ms", 6000,
        "heartbeat.interval.ms", 500, "scheduled.rebalance.max.delay.ms", 0));
    for (String topic : List.of("replication.factor", "offset-syncs.topic.replication.factor",
        "checkpoints.topic.replication.factor", "heartbeats.topic.replication.factor",
        "config.storage.replication.factor", "offset.storage.replication.factor", "status.storage.replication.factor"))
      settings.put(topic, 1);
    return settings;
  }

  private static int freePort() throws Exception {
    try (ServerSocket free = new ServerSocket(0)) {
      return free.getLocalPort();
    }
  }

  private static void send(String address, String topic, int from, int to) throws Exception {
    try (KafkaProducer<byte[], byte[]> producer = Broker.producer("bootstrap.servers", address)) {
      List<Future<?>> sent = new ArrayList<>();
      for (int i = from; i < to; ++i) {
        ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, bytes("k" + i % 10), bytes("" + i));
        record.headers().add("number", bytes("" + i));
        sent.add(producer.send(record));
      }
      for (Future<?> one : sent) one.get();
    }
  }

  /** Each record at least once, the first times in order. */
  private static void awaitRecords(String address, String topic, int count) {
    List<String> expected =
        IntStream.range(0, count).mapToObj(i -> "k" + i % 10 + "=" + i + " number " + i).toList();
    Broker.await(count + " records have come", () -> {
      List<String> records = Broker.readAll(topic, "bootstrap.servers", address).stream()
          .map(record -> text(record.key()) + "=" + text(record.value())
          + " number " + text(record.headers().lastHeader("number").value())).distinct().toList();
      if (records.size() < count) return false;
      assertEquals(expected, records);
      return true;
    });
  }
}
