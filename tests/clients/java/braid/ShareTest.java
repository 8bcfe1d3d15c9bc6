// Braid, Apache-2.0.
package braid;

import static braid.Broker.at;
import static braid.Broker.await;
import static braid.Broker.bytes;
import static braid.Broker.createTopic;
import static braid.Broker.failure;
import static braid.Broker.fill;
import static braid.Broker.text;
import static braid.Broker.unique;
import static org.apache.kafka.clients.consumer.AcknowledgeType.ACCEPT;
import static org.apache.kafka.clients.consumer.AcknowledgeType.REJECT;
import static org.apache.kafka.clients.consumer.AcknowledgeType.RELEASE;
import static org.apache.kafka.clients.consumer.AcknowledgeType.RENEW;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ShareGroupDescription;
import org.apache.kafka.clients.admin.SharePartitionOffsetInfo;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.Test;

/** Share groups (KIP-932). Apache Kafka 4.3 delivers the same; its start offsets are behind. */
class ShareTest {
  /** A consumer that says of each record what becomes of it, and notes it as "value/delivery". */
  private static final class Worker extends KafkaShareConsumer<byte[], byte[]> {
    Worker(String group, String topic, Object... pairs) {
      super(settings(group, pairs), new ByteArrayDeserializer(), new ByteArrayDeserializer());
      subscribe(List.of(topic));
    }

    private static java.util.Properties settings(String group, Object... pairs) {
      var settings = Broker.properties("group.id", group, "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 100);
      settings.putAll(Broker.properties(pairs));
      return settings;
    }

    List<String> step(Function<ConsumerRecord<byte[], byte[]>, AcknowledgeType> verdict) {
      List<String> got = new ArrayList<>();
      for (var record : poll(Duration.ofMillis(100))) {
        got.add(text(record.value()) + "/" + record.deliveryCount().get());
        acknowledge(record, verdict.apply(record));
      }
      commitSync().values().forEach(error -> assertEquals(Optional.empty(), error));
      return got;
    }

    List<String> take(int count, Function<ConsumerRecord<byte[], byte[]>, AcknowledgeType> verdict) {
      List<String> got = new ArrayList<>();
      await(count + " records", () -> got.addAll(step(verdict)) && got.size() >= count);
      return got;
    }

    List<ConsumerRecord<byte[], byte[]>> hold() {
      List<ConsumerRecord<byte[], byte[]>> held = new ArrayList<>();
      await("a record", () -> {
        poll(Duration.ofMillis(100)).forEach(held::add);
        return !held.isEmpty();
      });
      return held;
    }

    void findsNothing() {
      for (int i = 0; i < 3; ++i) assertEquals(List.of(), step(record -> ACCEPT));
    }
  }

  static String group(String... pairs) throws Exception {
    String group = unique("shared");
    List<AlterConfigOp> changes = new ArrayList<>();
    for (int i = 0; i < pairs.length; i += 2)
      changes.add(new AlterConfigOp(new ConfigEntry("share." + pairs[i], pairs[i + 1]), AlterConfigOp.OpType.SET));
    try (Admin admin = Broker.admin()) {
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
    }
    return group;
  }

  private static SharePartitionOffsetInfo standing(Admin admin, String group, String topic) throws Exception {
    return admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).all().get().get(group).get(at(topic, 0));
  }

  private static ShareGroupDescription described(Admin admin, String group) throws Exception {
    return admin.describeShareGroups(List.of(group)).all().get().get(group);
  }

  @Test
  void membersShareOnePartitionAndEachRecordGoesToOneOfThem() throws Exception {
    String topic = createTopic("work", 1), group = group("auto.offset.reset", "earliest");
    Object[] exactly = {"share.acquire.mode", "record_limit", "max.poll.records", 7};
    try (Worker one = new Worker(group, topic, exactly); Worker other = new Worker(group, topic, exactly);
        var producer = Broker.producer("compression.type", "zstd", "linger.ms", 50); Admin admin = Broker.admin()) {
      for (int i = 0; i < 200; ++i) producer.send(new ProducerRecord<>(topic, bytes("" + i)));
      producer.flush();
      List<ConsumerRecord<byte[], byte[]>> held = one.hold();
      assertEquals(7, held.size());
      List<String> got = other.take(193, record -> ACCEPT);
      assertEquals(IntStream.range(7, 200).mapToObj(i -> i + "/1").toList(), got);
      await("the lag", () -> standing(admin, group, topic).lag().equals(Optional.of(7L)));
      assertEquals(0, standing(admin, group, topic).startOffset());
      ShareGroupDescription is = described(admin, group);
      assertEquals(GroupState.STABLE, is.groupState());
      assertEquals(List.of(Set.of(at(topic, 0)), Set.of(at(topic, 0))),
          is.members().stream().map(member -> member.assignment().topicPartitions()).toList());
      held.forEach(one::acknowledge);
      one.commitSync();
      await("its end", () -> standing(admin, group, topic).startOffset() == 200);
    }
  }

  @Test
  void whatIsReleasedComesAgainUpToTheLimitAndWhatIsRejectedDoesNot() throws Exception {
    String topic = createTopic("verdicts", 1), group = group("auto.offset.reset", "earliest", "delivery.count.limit", "3");
    fill(topic, 1, 0, 3);
    try (Worker worker = new Worker(group, topic); Admin admin = Broker.admin()) {
      List<String> got = worker.take(5, record -> List.of(ACCEPT, RELEASE, REJECT).get((int) record.offset()));
      assertEquals(List.of("0/1", "1/1", "1/2", "1/3", "2/1"), got.stream().sorted().toList());
      worker.findsNothing();
      assertEquals(3, standing(admin, group, topic).startOffset());
    }
  }

  @Test
  void aLockRunsOutUnlessItIsRenewed() throws Exception {
    String topic = createTopic("slow", 1), group = group("auto.offset.reset", "earliest", "record.lock.duration.ms", "2000");
    fill(topic, 1, 0, 1);
    try (Worker slow = new Worker(group, topic); Worker other = new Worker(group, topic)) {
      var record = slow.hold().get(0);
      assertEquals(Optional.of(2000), slow.acquisitionLockTimeoutMs());
      for (long until = System.nanoTime() + 3_000_000_000L; System.nanoTime() < until; record = slow.hold().get(0)) {
        slow.acknowledge(record, RENEW);
        slow.commitSync().values().forEach(error -> assertEquals(Optional.empty(), error));
        assertEquals(0, other.poll(Duration.ofMillis(200)).count());
      }
      assertEquals(Optional.of((short) 2), other.hold().get(0).deliveryCount());
      slow.acknowledge(record, ACCEPT);
      assertInstanceOf(InvalidRecordStateException.class, slow.commitSync().values().iterator().next().orElse(null));
    }
  }

  @Test
  void whoLeavesGivesBackWhatItHolds() throws Exception {
    String topic = createTopic("left", 1), group = group("auto.offset.reset", "earliest");
    fill(topic, 1, 0, 1);
    try (Worker leaves = new Worker(group, topic)) {
      leaves.hold();
    }
    try (Worker next = new Worker(group, topic)) {
      long began = System.nanoTime();
      assertEquals(List.of("0/2"), next.take(1, record -> ACCEPT));
      assertTrue(System.nanoTime() - began < 20_000_000_000L, "it has waited for the lock");
    }
  }

  @Test
  void aGroupBeginsAtTheEndOrWhereItsSettingSaysAndFollowsTheStartOfTheLog() throws Exception {
    String topic = createTopic("begin", 1), latest = unique("shared");
    try (var producer = Broker.producer(); Admin admin = Broker.admin()) {
      for (int hours = 3; hours >= 0; --hours)
        producer.send(new ProducerRecord<>(topic, 0, System.currentTimeMillis() - hours * 3_600_000L, null, bytes(hours + "h"))).get();
      try (Worker worker = new Worker(group("auto.offset.reset", "by_duration:PT90M"), topic)) {
        assertEquals(List.of("1h/1", "0h/1"), worker.take(2, record -> ACCEPT));
      }
      try (Worker worker = new Worker(latest, topic)) {
        await("it has begun", () -> worker.step(record -> ACCEPT).isEmpty() && standing(admin, latest, topic) != null);
        assertEquals(4, standing(admin, latest, topic).startOffset());
      }
      fill(topic, 1, 4, 8);
      admin.deleteRecords(Map.of(at(topic, 0), RecordsToDelete.beforeOffset(6))).all().get();
      try (Worker worker = new Worker(latest, topic)) {
        assertEquals(List.of("6/1", "7/1"), worker.take(2, record -> ACCEPT));
      }
    }
  }

  @Test
  void aGroupThatReadsCommittedGetsNothingOfOpenOrAbortedTransactions() throws Exception {
    String topic = createTopic("committed", 1), group = group("auto.offset.reset", "earliest", "isolation.level", "read_committed");
    try (var producer = Broker.producer("transactional.id", unique("id")); Worker worker = new Worker(group, topic);
        Worker any = new Worker(group("auto.offset.reset", "earliest"), topic)) {
      producer.initTransactions();
      for (String value : List.of("first", "aborted", "open")) {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, bytes(value))).get();
        if (value.equals("first")) producer.commitTransaction();
        if (value.equals("aborted")) producer.abortTransaction();
      }
      assertEquals(List.of("first/1", "aborted/1", "open/1"), any.take(3, record -> ACCEPT));
      assertEquals(List.of("first/1"), worker.take(1, record -> ACCEPT));
      worker.findsNothing();
      producer.commitTransaction();
      assertEquals(List.of("open/1"), worker.take(1, record -> ACCEPT));
    }
  }

  @Test
  void whatWasSettledAndHowOftenTheRestWasDeliveredOutliveACrash() throws Exception {
    String topic = createTopic("kept", 1), group = group("auto.offset.reset", "earliest");
    try (var producer = Broker.producer("linger.ms", 1000)) {
      for (int i = 0; i < 6; ++i) producer.send(new ProducerRecord<>(topic, bytes("" + i)));
    }
    try (Worker worker = new Worker(group, topic, "share.acquire.mode", "record_limit"); Admin admin = Broker.admin()) {
      assertEquals(6, worker.take(6, record -> record.offset() % 3 == 1 ? RELEASE : ACCEPT).size());
      String member = described(admin, group).members().iterator().next().consumerId();
      Broker.order("crash");
      assertEquals(List.of("1/2", "4/2"), worker.take(2, record -> ACCEPT));
      worker.findsNothing();
      assertEquals(member, described(admin, group).members().iterator().next().consumerId());
    }
  }

  @Test
  void anAdministratorMovesAndDeletesAGroupWithoutMembers() throws Exception {
    String topic = createTopic("moved", 1), group = group("auto.offset.reset", "earliest");
    fill(topic, 1, 0, 5);
    try (Admin admin = Broker.admin()) {
      try (Worker worker = new Worker(group, topic)) {
        worker.take(5, record -> ACCEPT);
        Optional<Class<?>> occupied = Optional.of(GroupNotEmptyException.class);
        assertEquals(occupied, failure(admin.alterShareGroupOffsets(group, Map.of(at(topic, 0), 3L)).all()));
        assertEquals(occupied, failure(admin.deleteShareGroupOffsets(group, Set.of(topic)).all()));
        assertEquals(occupied, failure(admin.deleteShareGroups(List.of(group)).all()));
        assertTrue(admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream().anyMatch(each -> each.groupId().equals(group)));
      }
      await("nobody is there", () -> described(admin, group).groupState() == GroupState.EMPTY);
      admin.alterShareGroupOffsets(group, Map.of(at(topic, 0), 3L)).all().get();
      try (Worker worker = new Worker(group, topic)) {
        assertEquals(List.of("3/1", "4/1"), worker.take(2, record -> ACCEPT));
      }
      await("nobody is there", () -> described(admin, group).groupState() == GroupState.EMPTY);
      admin.deleteShareGroupOffsets(group, Set.of(topic)).all().get();
      assertEquals(null, standing(admin, group, topic));
      try (Worker worker = new Worker(group, topic)) {
        assertEquals(5, worker.take(5, record -> ACCEPT).size());
      }
      await("nobody is there", () -> described(admin, group).groupState() == GroupState.EMPTY);
      admin.deleteShareGroups(List.of(group)).all().get();
      assertEquals(Optional.of(GroupIdNotFoundException.class), failure(admin.describeShareGroups(List.of(group)).all()));
    }
  }

  @Test
  void aNameIsOfAShareGroupOrOfAnotherKind() throws Exception {
    String topic = createTopic("kinds", 1), shared = group("auto.offset.reset", "earliest"), plain = unique("plain");
    fill(topic, 1, 0, 1);
    var offsets = Map.of(at(topic, 0), new OffsetAndMetadata(1));
    try (Admin admin = Broker.admin(); Worker worker = new Worker(shared, topic);
        var consumer = ConsumerProtocolTest.consumer(shared, false)) {
      worker.take(1, record -> ACCEPT);
      consumer.subscribe(List.of(topic));
      assertThrows(GroupIdNotFoundException.class, () -> await("its error", () -> consumer.poll(Duration.ofMillis(50)) == null));
      assertEquals(Optional.of(GroupIdNotFoundException.class), failure(admin.alterConsumerGroupOffsets(shared, offsets).all()));
      assertEquals(Map.of(), admin.listConsumerGroupOffsets(shared).partitionsToOffsetAndMetadata().get());
      admin.alterConsumerGroupOffsets(plain, offsets).all().get();
      try (Worker stranger = new Worker(plain, topic)) {
        assertThrows(GroupIdNotFoundException.class, stranger::hold);
      }
    }
  }
}
