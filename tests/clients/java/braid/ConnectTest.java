// Braid, Apache-2.0.
package braid;

import static braid.Broker.createTopic;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kafka Connect, distributed: what it is to do and how far it has come is in three compacted topics, so a worker that is
 * killed goes on where it was.
 */
@Tag("framework")
class ConnectTest {
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  @TempDir Path directory;
  private String address;

  @Test
  void linesOfOneFileReachTheOtherThoughWorkerAndBrokerAreKilled() throws Exception {
    String topic = createTopic("lines", 1), name = unique("connect");
    Path from = directory.resolve("from"), to = directory.resolve("to");
    Files.createFile(from);
    int port;
    try (ServerSocket free = new ServerSocket(0)) {
      port = free.getLocalPort();
    }
    address = "http://127.0.0.1:" + port + "/connectors/";
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", Broker.BOOTSTRAP, "group.id", name,
        "listeners", "http://127.0.0.1:" + port, "plugin.discovery", "service_load", "offset.flush.interval.ms", 200,
        "session.timeout.ms", 6000, "heartbeat.interval.ms", 500, "scheduled.rebalance.max.delay.ms", 0));
    // After a death the sink gets its partition back at once.
    settings.put("consumer.group.instance.id", name);
    for (String converter : List.of("key.converter", "value.converter"))
      settings.put(converter, "org.apache.kafka.connect.storage.StringConverter");
    for (String storage : List.of("config", "offset", "status")) {
      settings.put(storage + ".storage.topic", name + "-" + storage);
      settings.put(storage + ".storage.replication.factor", 1);
    }
    try (Program worker = new Program(ConnectDistributed.class, Program.file(directory, "worker", settings))) {
      configure("source", "FileStreamSource", "topic", topic, from);
      configure("sink", "FileStreamSink", "topics", topic, to);
      append(from, 0, 1000);
      awaitLines(to, 1000);
      worker.kill();
      append(from, 1000, 2000);
      worker.start();
      awaitLines(to, 2000);
      Broker.order("crash");
      append(from, 2000, 3000);
      awaitLines(to, 3000);
      // It did not begin again with the first line each time.
      assertTrue(Broker.readAll(topic).size() < 5000);
    }
  }

  private void configure(String name, String type, String topicKey, String topic, Path file) {
    String body = "{\"connector.class\":\"org.apache.kafka.connect.file." + type + "Connector\",\"tasks.max\":\"1\",\""
        + topicKey + "\":\"" + topic + "\",\"file\":\"" + file + "\"}";
    HttpRequest request = HttpRequest.newBuilder(URI.create(address + name + "/config"))
        .header("Content-Type", "application/json").PUT(HttpRequest.BodyPublishers.ofString(body)).build();
    Broker.await("the worker takes the connector " + name, () -> {
      try {
        // 200 when an attempt before has taken effect without saying so.
        return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).statusCode() / 100 == 2;
      } catch (java.io.IOException notYet) {
        return false;
      }
    });
  }

  private static void append(Path file, int from, int to) throws Exception {
    Files.write(file, IntStream.range(from, to).mapToObj(Integer::toString).toList(), StandardOpenOption.APPEND);
  }

  /** Each line at least once, and the first times in order. */
  private static void awaitLines(Path file, int count) {
    List<String> expected = IntStream.range(0, count).mapToObj(Integer::toString).toList();
    Broker.await(count + " lines have come", () -> {
      if (!Files.exists(file)) return false;
      List<String> lines = Files.readAllLines(file).stream().distinct().toList();
      if (lines.size() < count) return false;
      assertEquals(expected, lines);
      return true;
    });
  }
}
