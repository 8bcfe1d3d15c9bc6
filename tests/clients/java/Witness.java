// Braid, Apache-2.0.
//
// Java's clients with their default settings, while python/cluster_load.py does harm to the nodes: an idempotent
// producer, a transactional one, and a group that reads both. It prints a line for each step until its input
// ends; then it fails unless the group has read each record once and in order, and none that was aborted.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Witness {
  public static void main(String[] arguments) throws Exception {
    long pause = Long.parseLong(arguments[1]);
    var threads = Executors.newCachedThreadPool(work -> { var it = new Thread(work); it.setDaemon(true); return it; });
    Future<?> over = threads.submit(() -> System.in.read());
    Future<List<String>> plain = threads.submit(() -> {
      List<String> sent = new ArrayList<>();
      try (var producer = producer(Map.of("bootstrap.servers", arguments[0]))) {
        List<Future<?>> answers = new ArrayList<>();
        for (; !over.isDone(); Thread.sleep(pause)) {
          sent.add("" + sent.size());
          answers.add(producer.send(new ProducerRecord<>("plain", sent.get(sent.size() - 1)), (place, error) -> System.out.println("sends")));
        }
        for (Future<?> answer : answers) answer.get();
      }
      return sent;
    });
    Future<List<String>> whole = threads.submit(() -> {
      List<String> committed = new ArrayList<>();
      try (var producer = producer(Map.of("bootstrap.servers", arguments[0], "transactional.id", "witness"))) {
        producer.initTransactions();
        for (int i = 0; !over.isDone(); ++i, Thread.sleep(2 * pause)) {
          producer.beginTransaction();
          for (String topic : List.of("left", "right")) producer.send(new ProducerRecord<>(topic, "" + i)).get();
          if (i % 3 == 0) producer.abortTransaction(); else producer.commitTransaction();
          if (i % 3 != 0) committed.add("" + i);
          System.out.println("commits");
        }
      }
      return committed;
    });

    Map<String, List<String>> read = Map.of("plain", new ArrayList<>(), "left", new ArrayList<>(), "right", new ArrayList<>());
    Map<String, Object> group = Map.of("bootstrap.servers", arguments[0], "group.id", "witness", "auto.offset.reset", "earliest",
        "isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(read.keySet());
      for (int rounds = 900; rounds > 0; ) {
        var records = consumer.poll(Duration.ofMillis(100));
        records.forEach(record -> read.get(record.topic()).add(record.value()));
        if (!records.isEmpty()) System.out.println("reads");
        if (whole.isDone() && !over.isDone()) whole.get();
        if (!plain.isDone() || !whole.isDone()) continue;
        if (read.equals(Map.of("plain", plain.get(), "left", whole.get(), "right", whole.get()))) return;
        --rounds;
      }
    }
    throw new AssertionError("read " + read + ", but sent " + plain.get() + " and committed " + whole.get());
  }

  static KafkaProducer<String, String> producer(Map<String, Object> settings) {
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }
}
