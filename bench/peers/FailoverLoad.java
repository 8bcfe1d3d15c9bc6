// Braid, Apache-2.0.
//
// Kafka's own producer, with default settings, as one of the clients that failover.py describes. Argument: the brokers.
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class FailoverLoad {
  private static final int PARTITIONS = 6, BURST = 20, EVERY_MS = 100;

  public static void main(String[] arguments) throws Exception {
    var bytes = new ByteArraySerializer();
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", arguments[0]), bytes, bytes);
    while (true) {
      long sent = System.currentTimeMillis();
      for (int partition = 0; partition < PARTITIONS; ++partition) {
        var record = new ProducerRecord<byte[], byte[]>("failover", partition, null, new byte[100]);
        for (int i = 1; i < BURST; ++i) producer.send(record);
        producer.send(record, (written, error) -> System.out.println(
            (error == null ? written.partition() : "failed") + " " + sent / 1e3 + " " + System.currentTimeMillis() / 1e3));
      }
      Thread.sleep(EVERY_MS);
    }
  }
}
