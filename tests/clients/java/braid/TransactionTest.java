// Braid, Apache-2.0.
package braid;

import static braid.Broker.at;
import static braid.Broker.bytes;
import static braid.Broker.createTopic;
import static braid.Broker.fill;
import static braid.Broker.text;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.junit.jupiter.api.Test;

/** Transactions as the Java client has them, which is in the second generation of their protocol (KIP-890). */
class TransactionTest {
  static KafkaProducer<byte[], byte[]> producer(String id, int timeoutMs) {
    KafkaProducer<byte[], byte[]> producer = Broker.producer("transactional.id", id, "transaction.timeout.ms", timeoutMs);
    producer.initTransactions();
    return producer;
  }

  static void begin(KafkaProducer<byte[], byte[]> producer, String topic, String value) throws Exception {
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(topic, bytes(value))).get();
  }

  static List<String> committed(String topic) {
    return Broker.readAll(topic, "isolation.level", "read_committed").stream().map(record -> text(record.value())).toList();
  }

  private static TransactionDescription describe(Admin admin, String id) throws Exception {
    return admin.describeTransactions(List.of(id)).description(id).get();
  }

  @Test
  void whatIsCommittedIsReadAndEachEndBeginsAnEpoch() throws Exception {
    String topic = createTopic("atomic", 1), id = unique("id");
    try (KafkaProducer<byte[], byte[]> producer = producer(id, 60000); Admin admin = Broker.admin()) {
      begin(producer, topic, "aborted");
      producer.abortTransaction();
      begin(producer, topic, "first");
      producer.commitTransaction();
      begin(producer, topic, "second");
      assertEquals(List.of("first"), committed(topic));
      assertEquals(3, Broker.readAll(topic).size());
      TransactionDescription open = describe(admin, id);
      assertEquals(List.of(TransactionState.ONGOING, 2, Set.of(at(topic, 0))),
          List.of(open.state(), open.producerEpoch(), open.topicPartitions()));
      producer.commitTransaction();
      Broker.await("the markers", () -> describe(admin, id).state() == TransactionState.COMPLETE_COMMIT);
      assertEquals(List.of("first", "second"), committed(topic));
    }
  }

  @Test
  void aNewProducerFencesTheOldOne() throws Exception {
    String topic = createTopic("fenced", 1), id = unique("id");
    try (KafkaProducer<byte[], byte[]> old = producer(id, 60000)) {
      begin(old, topic, "old");
      try (KafkaProducer<byte[], byte[]> next = producer(id, 60000)) {
        begin(next, topic, "new");
        next.commitTransaction();
      }
      assertThrows(ProducerFencedException.class, old::commitTransaction);
    }
    Broker.await("the new one's record", () -> committed(topic).equals(List.of("new")));
  }

  @Test
  void aProducerWhoseTimeWasUpAbortsAndGoesOn() throws Exception {
    String topic = createTopic("late", 1), id = unique("id");
    try (KafkaProducer<byte[], byte[]> producer = producer(id, 2000); Admin admin = Broker.admin()) {
      begin(producer, topic, "late");
      Broker.await("the abort", () -> describe(admin, id).state() == TransactionState.COMPLETE_ABORT);
      assertEquals(Optional.of(InvalidProducerEpochException.class),
          Broker.failure(producer.send(new ProducerRecord<>(topic, bytes("later")))));
      producer.abortTransaction();
      begin(producer, topic, "in time");
      producer.commitTransaction();
    }
    Broker.await("the last record", () -> committed(topic).equals(List.of("in time")));
  }

  @Test
  void recordsAreCopiedOnceThoughCopiersGiveUpAndTheBrokerIsKilledInTheirTransactions() throws Exception {
    String from = createTopic("copy-from", 1), to = createTopic("copy-to", 1), name = unique("copier");
    fill(from, 1, 0, 400);
    for (int life = 0; life < 4; ++life) {
      boolean last = life == 3;
      try (KafkaProducer<byte[], byte[]> producer = producer(name, 60000);
          KafkaConsumer<byte[], byte[]> consumer = ConsumerProtocolTest.consumer(name, life % 2 == 0,
              "isolation.level", "read_committed", "max.poll.records", 25)) {
        consumer.subscribe(List.of(from));
        for (int round = 0; round < 3 || (last && consumer.position(at(from, 0)) < 400);) {
          ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMillis(100));
          if (records.isEmpty()) continue;
          producer.beginTransaction();
          records.forEach(record -> producer.send(new ProducerRecord<>(to, record.value())));
          producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
          producer.flush();
          if (++round == 2) Broker.order("crash");
          if (round < 3 || last) producer.commitTransaction();
        }
        if (!last) producer.close(Duration.ZERO);
      }
    }
    Broker.await("all records", () -> committed(to).size() >= 400);
    assertEquals(IntStream.range(0, 400).mapToObj(Integer::toString).toList(), committed(to));
    try (Admin admin = Broker.admin()) {
      Broker.await("the last offset", () -> {
        Map<?, org.apache.kafka.clients.consumer.OffsetAndMetadata> offsets =
            admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
        return offsets.get(at(from, 0)).offset() == 400;
      });
    }
  }
}
