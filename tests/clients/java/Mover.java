// Braid, Apache-2.0.
//
// A transactional producer and a member of a consumer group, which python/mirror_move_test.py moves between clusters.
// Each runs against one cluster until its input ends.
//
//   Mover produce ADDRESS FIRST   prints the number after each committed transaction's last record
//   Mover consume ADDRESS         prints each record's value
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Mover {
  static final int PARTITIONS = 4, RECORDS_PER_TRANSACTION = 20;

  public static void main(String[] arguments) throws Exception {
    Future<?> over = Executors.newSingleThreadExecutor().submit(() -> System.in.read());
    if (arguments[0].equals("produce")) produce(arguments[1], Integer.parseInt(arguments[2]), over);
    else consume(arguments[1], over);
    System.exit(0);
  }

  static void produce(String address, int next, Future<?> over) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", address, "transactional.id", "mover",
        "max.block.ms", 180000, "transaction.timeout.ms", 180000, "reconnect.backoff.max.ms", 200);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      for (int turn = 0; !over.isDone(); ++turn, Thread.sleep(10)) {
        boolean commits = turn % 5 != 4;
        producer.beginTransaction();
        try {
          for (int number = next; number < next + RECORDS_PER_TRANSACTION; ++number)
            producer.send(new ProducerRecord<>("orders", number % PARTITIONS, null, commits ? "" + number : "-1"));
          producer.flush();
          if (commits) producer.commitTransaction();
        } catch (KafkaException failure) {
          commits = false;
        }
        if (!commits) producer.abortTransaction();
        else System.out.println(next += RECORDS_PER_TRANSACTION);
      }
    }
  }

  static void consume(String address, Future<?> over) {
    Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", "movers", "enable.auto.commit", false,
        "auto.offset.reset", "earliest", "isolation.level", "read_committed", "reconnect.backoff.max.ms", 200);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      // This process goes on where it was after a rebalance. Only its start depends on the group's offsets.
      Map<TopicPartition, OffsetAndMetadata> read = new HashMap<>();
      consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
          for (TopicPartition each : partitions) if (read.containsKey(each)) consumer.seek(each, read.get(each).offset());
        }
      });
      for (boolean isCommitted = false; !over.isDone() || !isCommitted;) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          System.out.println(record.value());
          read.put(new TopicPartition("orders", record.partition()), new OffsetAndMetadata(record.offset() + 1));
        }
        try {
          consumer.commitSync(read);
          isCommitted = true;
        } catch (KafkaException failure) {
          isCommitted = false;
        }
      }
    }
  }
}
