// Braid, Apache-2.0.
//
// The one client here whose TLS is not OpenSSL's. It holds every address that it is told against the certificate.
package braid;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Random;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.junit.jupiter.api.Test;

class TlsTest {
  @Test
  void bothVersionsCarryRecordsAndTheClusterIsWhereItWasDialled() throws Exception {
    String dialled = Broker.HOST + ":" + System.getenv("BRAID_KAFKA_TLS");
    for (String version : List.of("TLSv1.2", "TLSv1.3")) {
      Object[] tls = {"bootstrap.servers", dialled, "security.protocol", "SSL", "ssl.enabled.protocols", version,
          "ssl.truststore.type", "PEM", "ssl.truststore.location", System.getenv("BRAID_CA")};
      try (Admin admin = Admin.create(Broker.properties(tls))) {
        Node node = admin.describeCluster().nodes().get().iterator().next();
        assertEquals(dialled, node.host() + ":" + node.port());
      }
      String topic = Broker.createTopic("tls", 1);
      byte[] value = new byte[500_000];
      new Random(1).nextBytes(value);
      try (var producer = Broker.producer(tls)) {
        producer.send(new ProducerRecord<>(topic, value)).get();
      }
      assertArrayEquals(value, Broker.readAll(topic, tls).get(0).value());
    }
  }
}
