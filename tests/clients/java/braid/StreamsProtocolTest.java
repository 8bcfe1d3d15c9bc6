// Braid, Apache-2.0.
package braid;

import static braid.Broker.await;
import static braid.Broker.bytes;
import static braid.Broker.text;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.state.Stores;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Kafka Streams with `group.protocol=streams` (KIP-1071): the broker makes its topics and hands out its tasks. */
@Tag("framework")
class StreamsProtocolTest {
  private final String name = unique("app"), from = unique("in"), to = unique("out");

  /** Counts the records of each value; "poison" ends the application. */
  private KafkaStreams start(String protocol, int port, Object... pairs) throws Exception {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(from)
        .peek((key, value) -> assertTrue(!value.equals("poison")))
        .groupBy((key, value) -> value, Grouped.as("by-value"))
        .count(Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled())
        .toStream().mapValues(count -> "" + count).to(to);
    String texts = Serdes.StringSerde.class.getName();
    var settings = Broker.properties("application.id", name, "state.dir", Files.createTempDirectory("streams"),
        "default.key.serde", texts, "default.value.serde", texts, "commit.interval.ms", 100, "group.protocol", protocol,
        "application.server", "localhost:" + port);
    settings.putAll(Broker.properties(pairs));
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.SHUTDOWN_APPLICATION);
    streams.start();
    return streams;
  }

  private static void leave(KafkaStreams streams) {
    streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
  }

  /** Sends each of ten values once more, and waits until each is counted so often. */
  private void countTo(int count) throws Exception {
    try (var producer = Broker.producer()) {
      for (int i = 0; i < 10; ++i) producer.send(new ProducerRecord<>(from, i % 4, null, bytes("v" + i)));
    }
    await("all are at " + count, () -> {
      Map<String, String> counts = new HashMap<>();
      Broker.readAll(to, "isolation.level", "read_committed").forEach(record -> counts.put(text(record.key()), text(record.value())));
      return counts.size() == 10 && Set.copyOf(counts.values()).equals(Set.of("" + count));
    });
  }

  private static Set<TaskId> tasks(KafkaStreams streams, boolean active) {
    return streams.metadataForLocalThreads().stream().map(thread -> active ? thread.activeTasks() : thread.standbyTasks())
        .flatMap(Collection::stream).map(task -> task.taskId()).collect(Collectors.toSet());
  }

  private StreamsGroupDescription described(Admin admin) throws Exception {
    return admin.describeStreamsGroups(List.of(name)).all().get().get(name);
  }

  private void createTopics(Admin admin) throws Exception {
    admin.createTopics(List.of(new NewTopic(from, 4, (short) 1), new NewTopic(to, 1, (short) 1))).all().get();
  }

  @Test
  void twoProcessesShareTasksAndStandbysAndGoOnWhenTheBrokerIsKilled() throws Exception {
    Object[] settings = {"processing.guarantee", "exactly_once_v2", "num.stream.threads", 2};
    try (Admin admin = Broker.admin()) {
      createTopics(admin);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), List.of(
          new AlterConfigOp(new ConfigEntry("streams.num.standby.replicas", "1"), AlterConfigOp.OpType.SET)))).all().get();
      try (KafkaStreams first = start("streams", 1, settings)) {
        countTo(1);
        try (KafkaStreams second = start("streams", 2, settings)) {
          await("each has half, and stands by for the other's state", () -> tasks(first, true).size() == 4
              && tasks(second, true).size() == 4 && tasks(first, false).size() + tasks(second, false).size() == 4
              && tasks(first, true).containsAll(tasks(second, false)) && tasks(second, true).containsAll(tasks(first, false)));
          await("both know where each key is", () -> IntStream.range(0, 10).mapToObj(i -> "v" + i).allMatch(key -> {
            KeyQueryMetadata at = first.queryMetadataForKey("counts", key, new StringSerializer());
            return at != null && at.standbyHosts().size() == 1 && at.equals(second.queryMetadataForKey("counts", key, new StringSerializer()))
                && at.partition() == Utils.toPositive(Utils.murmur2(bytes(key))) % 4
                && tasks(at.activeHost().port() == 1 ? first : second, true).contains(new TaskId(1, at.partition()));
          }));
          countTo(2);
          Broker.order("crash");
          countTo(3);
          await("a stable group", () -> {
            StreamsGroupDescription is = described(admin);
            return List.of(GroupState.STABLE, 4, 2).equals(List.of(is.groupState(), is.members().size(), is.subtopologies().size()));
          });
          leave(second);
        }
        countTo(4);
        await("the first has all", () -> tasks(first, true).size() == 8 && tasks(first, false).isEmpty());
      }
      String changelog = name + "-counts-changelog";
      assertEquals(4, admin.describeTopics(List.of(changelog)).allTopicNames().get().get(changelog).partitions().size());
      assertEquals("compact", admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, changelog)))
          .all().get().values().iterator().next().get("cleanup.policy").value());
    }
  }

  @Test
  void anApplicationChangesItsProtocolBetweenRunsAndEndsAsAWholeWhenOneAsksForIt() throws Exception {
    try (Admin admin = Broker.admin()) {
      createTopics(admin);
      int count = 0;
      for (String protocol : List.of("classic", "streams", "classic"))
        try (KafkaStreams streams = start(protocol, 1, "processing.guarantee", "exactly_once_v2")) {
          countTo(++count);
          assertEquals(protocol.equals("streams"),
              admin.listGroups(ListGroupsOptions.forStreamsGroups()).all().get().stream().anyMatch(each -> each.groupId().equals(name)));
          leave(streams);
        }
      try (KafkaStreams one = start("streams", 1); KafkaStreams other = start("streams", 2); var producer = Broker.producer()) {
        await("both are at work", () -> tasks(one, true).size() == 4 && tasks(other, true).size() == 4);
        producer.send(new ProducerRecord<>(from, bytes("poison"))).get();
        await("both have ended", () -> one.state() == KafkaStreams.State.ERROR && other.state() == KafkaStreams.State.ERROR);
      }
    }
  }
}
