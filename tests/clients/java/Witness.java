// Braid, Apache-2.0.
//
// Java's clients with their default settings, while python/cluster_load.py does harm to the nodes: an idempotent
// producer, a transactional one, and a group that reads both. It prints a line for each step until its input
// ends. It fails unless the group finds each record at one offset and in order, and none that was aborted.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Witness {
  public static void main(String[] arguments) throws Exception {
    long pause = Long.parseLong(arguments[1]);
    int partitions = Integer.parseInt(arguments[2]);
    var threads = Executors.newCachedThreadPool(work -> { var it = new Thread(work); it.setDaemon(true); return it; });
    Future<?> over = threads.submit(() -> System.in.read());
    Future<Integer> plain = threads.submit(() -> {
      int sent = 0;
      try (var producer = producer(Map.of("bootstrap.servers", arguments[0]))) {
        List<Future<?>> answers = new ArrayList<>();
        for (; !over.isDone(); Thread.sleep(pause)) {
          int number = sent++;
          answers.add(producer.send(new ProducerRecord<>("plain", number % partitions, null, "" + number),
              (place, error) -> System.out.println("sends " + number)));
        }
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
          System.out.println("commits " + i);
        }
      }
      return committed;
    });

    var topics = List.of("plain", "left", "right");
    Map<TopicPartition, Map<Long, String>> read = new HashMap<>();
    Map<String, Integer> counted = new HashMap<>();
    Set<TopicPartition> mayRepeat = new HashSet<>();
    Map<String, Object> group = Map.of("bootstrap.servers", arguments[0], "group.id", "witness", "auto.offset.reset", "earliest",
        "isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer())) {
      // A client that has found no node forgets its metadata, joins anew, and goes on from its last commit.
      consumer.subscribe(topics, new ConsumerRebalanceListener() {
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) { mayRepeat.addAll(read.keySet()); }
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
      });
      for (int rounds = 900; rounds > 0; ) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          var place = new TopicPartition(record.topic(), record.partition());
          var before = read.computeIfAbsent(place, any -> new HashMap<>());
          if (mayRepeat.contains(place) && record.value().equals(before.get(record.offset()))) continue;
          int due = record.topic().equals("plain") ? before.size() * partitions + record.partition() : before.size() * 3 / 2 + 1;
          if (!record.value().equals("" + due)) throw new AssertionError(due + " is due, and there comes " + record);
          before.put(record.offset(), record.value());
          mayRepeat.remove(place);
          counted.merge(record.topic(), 1, Integer::sum);
          if (record.topic().equals("plain")) System.out.println("reads " + due);
        }
        if (whole.isDone() && !over.isDone()) whole.get();
        if (!plain.isDone() || !whole.isDone()) continue;
        var counts = topics.stream().map(topic -> counted.getOrDefault(topic, 0)).toList();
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
