// Braid, Apache-2.0.
//
// Producers with default settings commit one transaction after the other, each to a partition of its own. Arguments: port,
// the broker's process, seconds of warm-up, and cases as PRODUCERSxRECORDS. For each case a line: commits a second (the
// median of three windows), and the shares of a core that the broker and this process took.
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class TransactionLoad {
  private static final int SETTLE_S = 4, WINDOW_S = 2;

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    String address = "127.0.0.1:" + arguments[0];
    ProcessHandle broker = ProcessHandle.of(Long.parseLong(arguments[1])).orElseThrow();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
      admin.createTopics(List.of(new NewTopic("bench", 50, (short) 1))).all().get();
    }
    for (int i = 3; i < arguments.length; ++i) {
      int[] sizes = Arrays.stream(arguments[i].split("x")).mapToInt(Integer::parseInt).toArray();
      measure(address, broker, sizes[0], sizes[1], i == 3 ? Integer.parseInt(arguments[2]) : SETTLE_S);
    }
  }

  private static void measure(String address, ProcessHandle broker, int producers, int records, int warmUpS) throws Exception {
    LongAdder commits = new LongAdder();
    AtomicBoolean over = new AtomicBoolean();
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < producers; ++i) {
      int partition = i;
      threads.add(new Thread(() -> {
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", address, "transactional.id", "bench-" + partition),
            new ByteArraySerializer(), new ByteArraySerializer())) {
          producer.initTransactions();
          for (byte[] value = new byte[100]; !over.get(); commits.increment()) {
            producer.beginTransaction();
            for (int n = 0; n < records; ++n) producer.send(new ProducerRecord<>("bench", partition, null, value));
            producer.commitTransaction();
          }
        }
      }));
      threads.get(i).start();
    }
    Thread.sleep(1000L * warmUpS);
    double[] rates = new double[3];
    double brokerS = cpuS(broker), ownS = cpuS(ProcessHandle.current()), allS = 0;
    for (int window = 0; window < rates.length; ++window) {
      long before = commits.sum(), began = System.nanoTime();
      Thread.sleep(1000L * WINDOW_S);
      double seconds = (System.nanoTime() - began) / 1e9;
      rates[window] = (commits.sum() - before) / seconds;
      allS += seconds;
    }
    Arrays.sort(rates);
    System.out.println(rates[1] + " " + (cpuS(broker) - brokerS) / allS + " " + (cpuS(ProcessHandle.current()) - ownS) / allS);
    over.set(true);
    for (Thread thread : threads) thread.join();
  }

  private static double cpuS(ProcessHandle process) {
    return process.info().totalCpuDuration().orElseThrow().toMillis() / 1000.0;
  }
}
