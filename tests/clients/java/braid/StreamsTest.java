// Braid, Apache-2.0.
package braid;

import static braid.Broker.bytes;
import static braid.Broker.createTopic;
import static braid.Broker.fill;
import static braid.Broker.text;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Applications of Kafka Streams create topics of their own, with settings that every such topic has. */
class StreamsTest {
  @Test
  void anApplicationThatRepartitionsStartsAndSeesEveryRecord() throws Exception {
    String from = createTopic("streams-in", 2), to = createTopic("streams-out", 1);
    fill(from, 2, 0, 100);
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(from).selectKey((key, value) -> value)
        .repartition(Repartitioned.<String, String>as("by-value").withNumberOfPartitions(3)).to(to);
    Path state = Files.createTempDirectory("streams");
    Properties settings = Broker.properties("application.id", unique("app"), "state.dir", state, "auto.offset.reset",
        "earliest", "default.key.serde", Serdes.StringSerde.class.getName(), "default.value.serde",
        Serdes.StringSerde.class.getName(), "commit.interval.ms", 100, "replication.factor", 1);
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    try {
      streams.start();
      Set<String> values = new TreeSet<>();
      Broker.await("every record has come through", () -> {
        Broker.readAll(to).forEach(record -> values.add(text(record.key()) + "=" + text(record.value())));
        return values.size() == 100;
      });
      assertEquals(KafkaStreams.State.RUNNING, streams.state());
    } finally {
      streams.close();
      streams.cleanUp();
      Files.deleteIfExists(state);
    }
  }

  @Test
  @Tag("framework")
  void anApplicationFindsItsStateAgainWhenItAndTheBrokerWereKilled() throws Exception {
    String from = createTopic("state-in", 2), to = createTopic("state-out", 1);
    Path state = Files.createTempDirectory("streams");
    String name = unique("largest");
    try (Program application = new Program(LargestOfEach.class, name, from, to, state.toString())) {
      send(from, 0, 2000);
      awaitLargest(to, 1900);
      application.kill();
      send(from, 2000, 4000);
      application.start();
      awaitLargest(to, 3900);
      Broker.order("crash");
      send(from, 4000, 5000);
      awaitLargest(to, 4900);
      application.kill();
      Broker.order("crash");
      application.start();
      // These are smaller than what the state has, but for one name.
      send(from, 100, 300);
      try (KafkaProducer<byte[], byte[]> producer = Broker.producer()) {
        producer.send(new ProducerRecord<>(from, bytes("n0=9999"))).get();
      }
      Broker.await("the last record has come through", () -> "n0=9999".equals(newest(to).get("n0")));
      Map<String, String> result = newest(to);
      for (int i = 1; i < 100; ++i) assertEquals("n" + i + "=" + (4900 + i), result.get("n" + i));
      assertEquals(100, result.size());
    }
    try (Admin admin = Broker.admin()) {
      String changelog = name + "-largest-changelog";
      assertEquals("compact", admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, changelog)))
          .all().get().values().iterator().next().get("cleanup.policy").value());
    }
  }

  @Test
  @Tag("framework")
  void withExactlyOnceEachRecordIsCountedOnceThoughApplicationAndBrokerAreKilledAtWork() throws Exception {
    String from = createTopic("count-in", 2), to = createTopic("count-out", 1);
    String state = Files.createTempDirectory("streams").toString();
    try (Program application = new Program(CountOfEach.class, unique("counts"), from, to, state); Admin admin = Broker.admin()) {
      Map<TopicPartition, OffsetSpec> latest = Map.of(Broker.at(to, 0), OffsetSpec.latest());
      Callable<Long> written = () -> admin.listOffsets(latest).partitionResult(Broker.at(to, 0)).get().offset();
      for (int round = 0; round < 3; ++round) {
        long before = written.call();
        send(from, 0, 20000);
        Broker.await("it is at work", () -> written.call() > before + 100);
        if (round != 1) application.kill();
        if (round != 0) Broker.order("crash");
        if (round != 1) application.start();
      }
      Broker.await("all are counted", () -> TransactionTest.committed(to).size() >= 60000);
    }
    Map<String, Integer> counts = new HashMap<>();
    for (String value : TransactionTest.committed(to)) {
      String name = value.substring(0, value.indexOf('='));
      assertEquals(name + "=" + counts.merge(name, 1, Integer::sum), value);
    }
    assertEquals(Set.of(600), Set.copyOf(counts.values()));
  }

  /** Numbers from "from" to below "to", for a hundred names in turn. */
  private static void send(String topic, int from, int to) throws Exception {
    try (KafkaProducer<byte[], byte[]> producer = Broker.producer()) {
      List<Future<?>> sent = new ArrayList<>();
      for (int i = from; i < to; ++i) sent.add(producer.send(new ProducerRecord<>(topic, bytes("n" + i % 100 + "=" + i))));
      for (Future<?> one : sent) one.get();
    }
  }

  private static Map<String, String> newest(String topic) {
    Map<String, String> values = new HashMap<>();
    Broker.readAll(topic).forEach(record -> values.put(text(record.key()), text(record.value())));
    return values;
  }

  private static void awaitLargest(String topic, int least) {
    Broker.await("all names are at " + least, () -> {
      Map<String, String> values = newest(topic);
      return values.size() == 100 && values.entrySet().stream().allMatch(
          one -> Integer.parseInt(one.getValue().substring(one.getKey().length() + 1)) >= least);
    });
  }
}
