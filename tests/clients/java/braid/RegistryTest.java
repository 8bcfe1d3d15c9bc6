// Braid, Apache-2.0.
package braid;

import static braid.Broker.at;
import static braid.Broker.bytes;
import static braid.Broker.createTopic;
import static braid.Broker.text;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;

/**
 * A topic as schema registries use theirs: one partition, compacted, and read from the beginning by each of them. To know
 * that it has seen everything, one writes a marker and reads until it comes back.
 */
class RegistryTest {
  private static final byte[] MARKER = bytes("marker");

  /** What one process of a registry knows. */
  private static final class Registry implements AutoCloseable {
    final String topic;
    final Map<String, String> schemas = new HashMap<>();
    final KafkaProducer<byte[], byte[]> producer =
        Broker.producer("acks", "all", "enable.idempotence", false, "retries", 100);
    final KafkaConsumer<byte[], byte[]> consumer = Broker.consumer("enable.auto.commit", false);
    long next = 0, read = 0;

    Registry(String topic) throws Exception {
      this.topic = topic;
      consumer.assign(List.of(at(topic, 0)));
      consumer.seekToBeginning(List.of(at(topic, 0)));
      catchUp();
    }

    void catchUp() throws Exception {
      readTo(write(MARKER, null));
    }

    void put(String schema, String definition) throws Exception {
      readTo(write(bytes(schema), definition == null ? null : bytes(definition)));
    }

    private long write(byte[] key, byte[] value) throws Exception {
      return producer.send(new ProducerRecord<>(topic, 0, key, value)).get().offset();
    }

    private void readTo(long offset) {
      Broker.await("the record that was written comes back", () -> {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          ++read;
          next = record.offset() + 1;
          String key = text(record.key());
          if (record.value() == null) schemas.remove(key);
          else schemas.put(key, text(record.value()));
        }
        return next > offset;
      });
    }

    @Override
    public void close() {
      producer.close();
      consumer.close();
    }
  }

  @Test
  void everyRegistryReadsTheSameSchemasFromTheBeginning() throws Exception {
    String topic = createTopic("schemas", 1, "cleanup.policy", "compact", "delete.retention.ms", "0", "segment.ms", "1");
    Map<String, String> expected = new HashMap<>();
    try (Registry first = new Registry(topic)) {
      for (int i = 0; i < 300; ++i) {
        String schema = "subject-" + i % 20, definition = i % 50 == 49 ? null : "{\"version\":" + i + "}";
        first.put(schema, definition);
        if (definition == null) expected.remove(schema);
        else expected.put(schema, definition);
        if (i % 100 == 50) Broker.order(i > 100 ? "crash" : "restart");
      }
      assertEquals(expected, first.schemas);
      Broker.await("the log is compacted", () -> {
        try (Registry another = new Registry(topic)) {
          assertEquals(expected, another.schemas);
          return another.read < 60;
        }
      });
      first.catchUp();
      assertEquals(expected, first.schemas);
    }
    Broker.await("it stays short", () -> Broker.readAll(topic).size() < 60);
  }
}
