// Braid, Apache-2.0.
//
// Kafka's and RabbitMQ's own clients for ../python/access_table_test.py, which says what to try.
import static java.util.Map.entry;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultConsumer;
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

class AccessTable {
  interface Call<Client> {
    void run(Client client, String name) throws Exception;
  }

  static String ca, password;

  static Map.Entry<String, Call<Properties>> byAdmin(String request, java.util.function.BiFunction<Admin, String, Future<?>> call) {
    return entry(request, (settings, name) -> {
      try (Admin admin = Admin.create(settings)) {
        call.apply(admin, name).get();
      }
    });
  }

  static TopicPartition first(String topic) {
    return new TopicPartition(topic, 0);
  }

  static AclBinding acl(String topic) {
    return new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.PREFIXED),
        new AccessControlEntry("User:nobody", "*", AclOperation.READ, AclPermissionType.ALLOW));
  }

  static final Map<String, Call<Properties>> KAFKA = Map.ofEntries(
      entry("Produce", (settings, name) -> {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
          // Longer than a log-in holds there.
          for (int i = 0; i < 8; ++i, Thread.sleep(400)) producer.send(new ProducerRecord<>(name, "x")).get();
          double again = producer.metrics().entrySet().stream()
              .filter(each -> each.getKey().name().equals("successful-reauthentication-total"))
              .mapToDouble(each -> (double) each.getValue().metricValue()).sum();
          if (again == 0) throw new Exception("it never logged in again");
        }
      }),
      entry("Fetch", (settings, name) -> {
        settings.put("fetch.max.wait.ms", "10");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
          consumer.assign(List.of(first(name)));
          consumer.position(first(name));
          consumer.poll(Duration.ofMillis(200));
        }
      }),
      byAdmin("Metadata", (admin, name) -> admin.describeTopics(List.of(name)).allTopicNames()),
      byAdmin("ListOffsets", (admin, name) -> admin.listOffsets(Map.of(first(name), OffsetSpec.latest())).all()),
      byAdmin("CreateTopics", (admin, name) -> admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all()),
      byAdmin("DeleteTopics", (admin, name) -> admin.deleteTopics(List.of(name)).all()),
      byAdmin("DeleteRecords", (admin, name) -> admin.deleteRecords(Map.of(first(name), RecordsToDelete.beforeOffset(0))).all()),
      byAdmin("CreatePartitions", (admin, name) -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all()),
      byAdmin("DescribeConfigs", (admin, name) -> admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, name))).all()),
      byAdmin("OffsetCommit", (admin, name) -> admin.alterConsumerGroupOffsets(name, Map.of(first(name), new OffsetAndMetadata(0))).all()),
      byAdmin("OffsetDelete", (admin, name) -> admin.deleteConsumerGroupOffsets(name, Set.of(first(name))).all()),
      byAdmin("DescribeGroups", (admin, name) -> admin.describeConsumerGroups(List.of(name)).all()),
      byAdmin("DeleteGroups", (admin, name) -> admin.deleteConsumerGroups(List.of(name)).all()),
      byAdmin("DescribeLogDirs", (admin, name) -> admin.describeLogDirs(List.of(1)).allDescriptions()),
      byAdmin("DescribeClientQuotas", (admin, name) -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities()),
      byAdmin("CreateAcls", (admin, name) -> admin.createAcls(List.of(acl(name))).all()),
      byAdmin("DescribeAcls", (admin, name) -> admin.describeAcls(AclBindingFilter.ANY).values()),
      byAdmin("DeleteAcls", (admin, name) -> admin.deleteAcls(List.of(acl(name).toFilter())).all()),
      byAdmin("DescribeUserScramCredentials", (admin, name) -> admin.describeUserScramCredentials().all()),
      byAdmin("AlterUserScramCredentials", (admin, name) -> admin.alterUserScramCredentials(List.of(
          new UserScramCredentialUpsertion(name, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), password))).all()));

  static final Map<String, Call<Channel>> AMQP = Map.of(
      "exchange.declare", (channel, name) -> channel.exchangeDeclare(name, "direct"),
      "exchange.delete", Channel::exchangeDelete,
      "exchange.bind", (channel, name) -> channel.exchangeBind(name, name, ""),
      "queue.declare", (channel, name) -> channel.queueDeclare(name, true, false, false, null),
      "queue.delete", Channel::queueDelete,
      "queue.bind", (channel, name) -> channel.queueBind(name, name, ""),
      "queue.purge", Channel::queuePurge,
      "basic.get", (channel, name) -> channel.basicGet(name, true),
      "basic.consume", (channel, name) -> channel.basicConsume(name, new DefaultConsumer(channel)),
      "basic.publish", (channel, name) -> channel.basicPublish(name, "", null, new byte[1]));

  static void kafka(String request, String name, String user, boolean tls, int port) throws Exception {
    Properties settings = new Properties();
    settings.putAll(Map.of("bootstrap.servers", "127.0.0.1:" + port, "ssl.truststore.type", "PEM", "ssl.truststore.location", ca,
        "security.protocol", (user.isEmpty() ? "" : "SASL_") + (tls ? "SSL" : "PLAINTEXT"), "sasl.mechanism", "SCRAM-SHA-256",
        "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";"
            .formatted(user, password)));
    if (user.isEmpty()) settings.putAll(Map.of("default.api.timeout.ms", "1500", "request.timeout.ms", "1500"));
    KAFKA.get(request).run(settings, name);
  }

  static void amqp(String request, String name, String user, boolean tls, int port) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setHost("127.0.0.1");
    factory.setPort(port);
    if (!user.isEmpty()) {
      factory.setUsername(user);
      factory.setPassword(password);
    }
    if (tls) {
      KeyStore trusted = KeyStore.getInstance("PKCS12");
      trusted.load(null);
      trusted.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(ca)));
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(trusted);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      factory.useSslProtocol(context);
    }
    try (var connection = factory.newConnection()) {
      Channel channel = connection.createChannel();
      AMQP.get(request).run(channel, name);
      channel.basicQos(1);
    }
  }

  public static void main(String[] arguments) {
    ca = arguments[0];
    password = arguments[1];
    var answers = System.out;
    System.setOut(System.err);
    answers.printf("{\"Kafka\": [\"%s\"], \"AMQP\": [\"%s\"]}%n", String.join("\",\"", KAFKA.keySet()), String.join("\",\"", AMQP.keySet()));
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
      String[] words = lines.nextLine().split("\t");
      try {
        if (words[0].equals("Kafka")) kafka(words[1], words[2], words[3], !words[4].isEmpty(), Integer.parseInt(words[5]));
        else amqp(words[1], words[2], words[3], !words[4].isEmpty(), Integer.parseInt(words[5]));
        answers.println("done");
      } catch (Exception error) {
        String text = (error + " " + error.getCause()).replace('\n', ' ');
        answers.println(text.matches(".*(AuthenticationFailure|Timeout)Exception.*") ? "outside"
            : text.matches(".*(AuthorizationException|reply-code=403).*") ? "denied" : text);
      }
    }
    System.exit(0);
  }
}
