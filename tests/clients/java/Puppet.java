// Braid, Apache-2.0.
//
// Java's transactional producer, one step for each line of its input, for python/cluster_transactions_test.py. It answers
// each with a line.
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

@SuppressWarnings("removal")
public class Puppet {
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "transactional.id", "puppet",
        "transaction.timeout.ms", 300_000, "reconnect.backoff.max.ms", 200, "retry.backoff.max.ms", 200);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.partitionsFor("in");
      System.out.println("ready");
      for (var input = new Scanner(System.in); input.hasNext(); System.out.println("done")) {
        switch (input.next()) {
          case "init" -> producer.initTransactions();
          case "begin" -> producer.beginTransaction();
          case "send" -> producer.send(new ProducerRecord<>(input.next(), input.next())).get();
          case "offset" -> producer.sendOffsetsToTransaction(
              Map.of(new TopicPartition("in", 0), new OffsetAndMetadata(input.nextLong())), new ConsumerGroupMetadata("g"));
          case "commit" -> producer.commitTransaction();
          default -> producer.abortTransaction();
        }
      }
    }
  }
}
