// Braid, Apache-2.0.
//
// Java's clients with their default settings, while python/cluster_load.py does harm to the nodes: an idempotent
// producer, a transactional one, and a group that reads both. It prints a line for each step until its input
// ends. It fails unless the group finds each record at one offset and in order, and none that was aborted.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Witness {
  public static void main(String[] arguments) throws Exception {
    long pause = Long.parseLong(arguments[1]);
    var threads = Executors.newCachedThreadPool(work -> { var it = new Thread(work); it.setDaemon(true); return it; });
    Future<?> over = threads.submit(() -> System.in.read());
    Future<Integer> plain = threads.submit(() -> {
      int sent = 0;
      try (var producer = producer(Map.of("bootstrap.servers", arguments[0]))) {
        List<Future<?>> answers = new ArrayList<>();
        for (; !over.isDone(); Thread.sleep(pause))
          answers.add(producer.send(new ProducerRecord<>("plain", "" + sent++), (place, error) -> System.out.println("sends")));
        for (Future<?> answer : answers) answer.get();
      }
      return sent;
    });
    Future<Integer> whole = threads.submit(() -> {
      int committed = 0;
      try (var producer = producer(Map.of("bootstrap.servers", arguments[0], "transactional.id", "witness"))) {
        producer.initTransactions();
        for (int i = 0; !over.isDone(); ++i, Thread.sleep(2 * pause)) {
          producer.beginTransaction();
          for (String topic : List.of("left", "right")) producer.send(new ProducerRecord<>(topic, "" + i)).get();
          if (i % 3 == 0) producer.abortTransaction(); else producer.commitTransaction();
          if (i % 3 != 0) ++committed;
          System.out.println("commits");
        }
      }
      return committed;
    });

    Map<String, TreeMap<Long, String>> read = Map.of("plain", new TreeMap<>(), "left", new TreeMap<>(), "right", new TreeMap<>());
    Set<String> mayRepeat = new HashSet<>();
    Map<String, Object> group = Map.of("bootstrap.servers", arguments[0], "group.id", "witness", "auto.offset.reset", "earliest",
        "isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer())) {
      // A client that has found no node forgets its metadata, joins anew, and goes on from its last commit.
      consumer.subscribe(read.keySet(), new ConsumerRebalanceListener() {
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) { mayRepeat.addAll(read.keySet()); }
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
      });
      for (int rounds = 900; rounds > 0; ) {
        var records = consumer.poll(Duration.ofMillis(100));
        for (var record : records) {
          var before = read.get(record.topic());
          if (mayRepeat.contains(record.topic()) && record.value().equals(before.get(record.offset()))) continue;
          int due = record.topic().equals("plain") ? before.size() : before.size() * 3 / 2 + 1;
          if (!record.value().equals("" + due)) throw new AssertionError(due + " is due, and there comes " + record);
          before.put(record.offset(), record.value());
          mayRepeat.remove(record.topic());
        }
        if (!records.isEmpty()) System.out.println("reads");
        if (whole.isDone() && !over.isDone()) whole.get();
        if (!plain.isDone() || !whole.isDone()) continue;
        var counts = Stream.of("plain", "left", "right").map(topic -> read.get(topic).size()).toList();
        var all = List.of(plain.get(), whole.get(), whole.get());
        if (counts.equals(all)) return;
        if (--rounds == 0) throw new AssertionError("of " + all + " records the group has read " + counts);
      }
    }
  }

  static KafkaProducer<String, String> producer(Map<String, Object> settings) {
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }
}
