// Braid, Apache-2.0.
package braid;

import static braid.Broker.createTopic;
import static braid.Broker.fill;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidRegularExpression;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.Test;

/** Groups of KIP-848: `group.protocol=consumer`. */
class ConsumerProtocolTest implements ConsumerRebalanceListener {
  private final List<TopicPartition> revoked = new ArrayList<>(), lost = new ArrayList<>();
  private int read;

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    revoked.addAll(partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    lost.addAll(partitions);
  }

  static KafkaConsumer<byte[], byte[]> consumer(String group, boolean classic, Object... pairs) {
    Properties settings = Broker.properties(pairs);
    settings.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
    settings.putIfAbsent("fetch.max.wait.ms", "" + Broker.FETCH_WAIT_MS);
    settings.putAll(classic ? Map.of("heartbeat.interval.ms", "200") : Map.of("group.protocol", "consumer"));
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /** Polls until each has so many partitions; at no time do two have the same. */
  private void awaitShares(List<KafkaConsumer<byte[], byte[]>> consumers, Integer... shares) {
    Broker.await("shares of " + List.of(shares), () -> {
      for (var consumer : consumers) {
        read += consumer.poll(Duration.ofMillis(20)).count();
        for (var other : consumers) assertTrue(other == consumer || Collections.disjoint(consumer.assignment(), other.assignment()));
      }
      return consumers.stream().map(each -> each.assignment().size()).toList().equals(List.of(shares));
    });
  }

  private void awaitGroup(Admin admin, String group, GroupType type, List<KafkaConsumer<byte[], byte[]>> consumers) {
    Broker.await("a stable group of type " + type, () -> {
      consumers.forEach(each -> read += each.poll(Duration.ofMillis(20)).count());
      ConsumerGroupDescription is = admin.describeConsumerGroups(List.of(group)).all().get().get(group);
      return is.type() == type && is.groupState() == GroupState.STABLE && is.members().size() == consumers.size();
    });
  }

  @Test
  void membersShareTheTopicGiveUpOnlyWhatMovesAndGoOnWhenTheBrokerIsKilled() throws Exception {
    String topic = createTopic("shared", 4), group = unique("group");
    fill(topic, 4, 0, 100);
    try (var first = consumer(group, false); var second = consumer(group, false); Admin admin = Broker.admin()) {
      first.subscribe(List.of(topic), this);
      Broker.await("all records", () -> (read += first.poll(Duration.ofMillis(20)).count()) == 100);
      first.commitSync();
      second.subscribe(List.of(topic), this);
      awaitShares(List.of(first, second), 2, 2);
      Broker.order("crash");
      admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(6))).all().get();
      awaitShares(List.of(first, second), 3, 3);
      fill(topic, 4, 100, 200);
      Broker.await("the new records", () -> {
        awaitShares(List.of(first, second), 3, 3);
        return read >= 200;
      });
      awaitGroup(admin, group, GroupType.CONSUMER, List.of(first, second));
      assertEquals(List.of(200, 2, 0), List.of(read, revoked.size(), lost.size()));
      second.unsubscribe();
      awaitShares(List.of(first), 6);
    }
  }

  @Test
  void aPatternFindsTopicsThatComeLaterAndRangeKeepsTheirPartitionsTogether() throws Exception {
    String prefix = unique("pattern"), group = unique("group");
    createTopic(prefix, 2);
    try (var first = consumer(group, false, "group.remote.assignor", "range"); var second = consumer(group, false);
        var wrong = consumer(group, false)) {
      for (var each : List.of(first, second)) each.subscribe(new SubscriptionPattern(prefix + "-.*"));
      awaitShares(List.of(first, second), 1, 1);
      createTopic(prefix, 2);
      awaitShares(List.of(first, second), 2, 2);
      assertEquals(1, first.assignment().stream().map(TopicPartition::partition).collect(Collectors.toSet()).size());
      wrong.subscribe(new SubscriptionPattern("(a"));
      assertThrows(InvalidRegularExpression.class, () -> awaitShares(List.of(wrong), 1));
    }
  }

  @Test
  void aStaticMemberComesBackToItsPartitionsAndNobodyNotices() throws Exception {
    String topic = createTopic("static", 4), group = unique("group");
    try (var other = consumer(group, false)) {
      Set<TopicPartition> had;
      try (var before = consumer(group, false, "group.instance.id", "pod")) {
        before.subscribe(List.of(topic));
        awaitShares(List.of(before), 4);
        other.subscribe(List.of(topic), this);
        awaitShares(List.of(before, other), 2, 2);
        had = before.assignment();
      }
      try (var after = consumer(group, false, "group.instance.id", "pod")) {
        after.subscribe(List.of(topic));
        awaitShares(List.of(after, other), 2, 2);
        assertEquals(had, after.assignment());
        assertEquals(List.of(), revoked);
      }
    }
  }

  @Test
  void aGroupGoesFromTheClassicProtocolToTheNewOneAndBackWhileItRuns() throws Exception {
    for (String assignor : List.of("org.apache.kafka.clients.consumer.RangeAssignor", CooperativeStickyAssignor.class.getName())) {
      lost.clear();  // a consumer that is closed may say so of what it had
      String topic = createTopic("rolling", 6), group = unique("group");
      try (var classic = consumer(group, true, "partition.assignment.strategy", assignor);
          var later = consumer(group, true, "partition.assignment.strategy", assignor); var modern = consumer(group, false);
          Admin admin = Broker.admin()) {
        classic.subscribe(List.of(topic), this);
        awaitShares(List.of(classic), 6);
        awaitGroup(admin, group, GroupType.CLASSIC, List.of(classic));
        modern.subscribe(List.of(topic), this);
        awaitShares(List.of(classic, modern), 3, 3);
        later.subscribe(List.of(topic), this);
        awaitShares(List.of(classic, later, modern), 2, 2, 2);
        awaitGroup(admin, group, GroupType.CONSUMER, List.of(classic, later, modern));
        classic.commitSync();
        modern.unsubscribe();
        awaitGroup(admin, group, GroupType.CLASSIC, List.of(classic, later));
        awaitShares(List.of(classic, later), 3, 3);
        assertEquals(List.of(), lost);
      }
    }
  }
}
