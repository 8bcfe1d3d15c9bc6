// Braid, Apache-2.0.
package braid;

import static braid.Broker.createTopic;
import static braid.Broker.fill;
import static braid.Broker.unique;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.tools.VerifiableConsumer;
import org.apache.kafka.tools.VerifiableProducer;
import org.junit.jupiter.api.Test;

/** The commands that operators type: Apache Kafka's own, each called as its script calls it. */
class ToolsTest {
  private record Result(int code, String output) {
    Result says(String expected) {
      assertTrue(output.contains(expected), "'" + expected + "' is not in:\n" + output);
      return this;
    }

    Result silentAbout(String unexpected) {
      assertTrue(!output.contains(unexpected), "'" + unexpected + "' is in:\n" + output);
      return this;
    }

    Result ok() {
      assertEquals(0, code, output);
      return this;
    }
  }

  /** How a command ends: the exit code, thrown from where it would have ended the process. */
  private static final class Ended extends RuntimeException {
    final int code;

    Ended(int code) {
      super("exit " + code, null, false, false);
      this.code = code;
    }
  }

  /** Runs the command's main() in this process, with its output kept. */
  private static Result run(String tool, String... arguments) throws Exception {
    List<String> all = new ArrayList<>(List.of("--bootstrap-server", Broker.BOOTSTRAP));
    all.addAll(List.of(arguments));
    PrintStream out = System.out, err = System.err;
    ByteArrayOutputStream kept = new ByteArrayOutputStream();
    PrintStream both = new PrintStream(kept, true, StandardCharsets.UTF_8);
    // Some commands catch what ends them and end again: the first time counts.
    Ended[] first = {null};
    Exit.Procedure end = (code, message) -> {
      if (first[0] == null) first[0] = new Ended(code);
      throw first[0];
    };
    Exit.setExitProcedure(end);
    Exit.setHaltProcedure(end);
    System.setOut(both);
    System.setErr(both);
    try {
      Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) all.toArray(String[]::new));
    } catch (java.lang.reflect.InvocationTargetException error) {
      if (!(error.getCause() instanceof Ended)) throw error;
    } finally {
      System.setOut(out);
      System.setErr(err);
      Exit.resetExitProcedure();
      Exit.resetHaltProcedure();
    }
    return new Result(first[0] == null ? 0 : first[0].code, kept.toString(StandardCharsets.UTF_8));
  }

  private static Result topics(String... arguments) throws Exception {
    return run("org.apache.kafka.tools.TopicCommand", arguments);
  }

  private static Result groups(String... arguments) throws Exception {
    return run("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", arguments);
  }

  private static Result configs(String... arguments) throws Exception {
    return run("kafka.admin.ConfigCommand", arguments);
  }

  @Test
  void kafkaTopics() throws Exception {
    String name = unique("kafka-topics");
    topics("--create", "--topic", name, "--partitions", "2", "--config", "retention.ms=60000")
        .ok().says("Created topic " + name);
    topics("--list").ok().says(name);
    topics("--describe", "--topic", name).ok().says("PartitionCount: 2").says("ReplicationFactor: 1")
        .says("retention.ms=60000").says("Partition: 1");
    topics("--alter", "--topic", name, "--partitions", "3").ok();
    topics("--describe", "--topic", name).ok().says("PartitionCount: 3");
    topics("--describe", "--under-replicated-partitions").ok().silentAbout(name);
    topics("--delete", "--topic", name).ok();
    topics("--list").ok().silentAbout(name);
    assertEquals(1, topics("--create", "--topic", "no good name").code());
    assertEquals(1, topics("--describe", "--topic", unique("nowhere")).code());
  }

  @Test
  void kafkaConfigs() throws Exception {
    String name = createTopic("kafka-configs", 1);
    configs("--alter", "--entity-type", "topics", "--entity-name", name, "--add-config",
        "retention.ms=70000,max.message.bytes=9999").ok().says("Completed updating config");
    configs("--describe", "--entity-type", "topics", "--entity-name", name).ok()
        .says("retention.ms=70000").says("max.message.bytes=9999").says("DYNAMIC_TOPIC_CONFIG");
    configs("--alter", "--entity-type", "topics", "--entity-name", name, "--delete-config", "retention.ms").ok();
    configs("--describe", "--entity-type", "topics", "--entity-name", name).ok().silentAbout("retention.ms=70000");
    configs("--describe", "--entity-type", "topics", "--entity-name", name, "--all").ok()
        .says("cleanup.policy=delete").says("DEFAULT_CONFIG");
    configs("--describe", "--entity-type", "brokers", "--entity-name", "" + nodeId(), "--all").ok().says("node.id=");
    configs("--alter", "--entity-type", "clients", "--entity-name", name, "--add-config", "producer_byte_rate=1024")
        .ok();
    configs("--describe", "--entity-type", "clients", "--entity-name", name).ok().says("producer_byte_rate=1024");
    assertEquals(1, configs("--alter", "--entity-type", "topics", "--entity-name", name, "--add-config",
        "no.such.setting=1").code());
  }

  @Test
  void kafkaConfigsOfGroupsAndAddresses() throws Exception {
    String group = unique("g");
    configs("--alter", "--entity-type", "groups", "--entity-name", group, "--add-config",
        "consumer.session.timeout.ms=50000,share.auto.offset.reset=by_duration:PT1H").ok();
    configs("--describe", "--entity-type", "groups").ok().says(group).says("consumer.session.timeout.ms=50000")
        .says("DYNAMIC_GROUP_CONFIG").silentAbout("share.isolation.level");
    configs("--describe", "--entity-type", "groups", "--entity-name", group, "--all").ok()
        .says("share.isolation.level=read_uncommitted");
    configs("--alter", "--entity-type", "groups", "--entity-name", group, "--delete-config", "consumer.session.timeout.ms").ok();
    configs("--describe", "--entity-type", "groups", "--entity-name", group).ok().says("PT1H").silentAbout("50000");
    assertEquals(1, configs("--alter", "--entity-type", "groups", "--entity-name", group, "--add-config",
        "share.isolation.level=none").code());
    configs("--alter", "--entity-type", "ips", "--entity-name", "192.0.2.1", "--add-config", "connection_creation_rate=7").ok();
    configs("--describe", "--entity-type", "ips", "--entity-name", "192.0.2.1").ok().says("connection_creation_rate=7");
  }

  @Test
  void kafkaClientMetricsSubscribesAndAProducerPushes() throws Exception {
    String tool = "org.apache.kafka.tools.ClientMetricsCommand", name = unique("watched"), topic = createTopic("watched", 1);
    run(tool, "--alter", "--name", name, "--metrics", "org.apache.kafka.producer.record.", "--interval", "100", "--match",
        "client_id=" + name + ",client_software_name=apache-kafka-java").ok();
    run(tool, "--list").ok().says(name);
    run(tool, "--describe", "--name", name).ok().says("interval.ms=100");
    try (var producer = Broker.producer("client.id", name)) {
      for (int i = 0; i < 7; ++i) producer.send(new ProducerRecord<>(topic, Broker.bytes("x"))).get();
      String sample = "braid_kafka_client_count_total{client_id=\"" + name + "\",client_instance_id=\""
          + producer.clientInstanceId(Duration.ofSeconds(30)) + "\",name=\"org.apache.kafka.producer.record.send.total\"";
      Broker.await(sample, () -> metrics().lines().anyMatch(line -> line.startsWith(sample) && line.endsWith(" 7")));
    }
    run(tool, "--delete", "--name", name).ok();
    run(tool, "--list").ok().silentAbout(name);
  }

  private static String metrics() throws Exception {
    try (var page = URI.create("http://" + Broker.HOST + ":" + System.getenv("BRAID_HTTP") + "/metrics").toURL().openStream()) {
      return Broker.text(page.readAllBytes());
    }
  }

  @Test
  void kafkaAcls() throws Exception {
    String tool = "org.apache.kafka.tools.AclCommand", topic = unique("guarded"), group = unique("g"), user = "User:" + unique("u");
    run(tool, "--add", "--allow-principal", user, "--consumer", "--topic", topic, "--group", group).ok();
    run(tool, "--add", "--deny-principal", user, "--deny-host", "192.0.2.1", "--operation", "Write", "--topic", topic,
        "--resource-pattern-type", "prefixed").ok();
    run(tool, "--list", "--principal", user).ok().says("name=" + group).says("name=" + topic + ", patternType=PREFIXED")
        .says("host=*, operation=READ, permissionType=ALLOW").says("host=192.0.2.1, operation=WRITE, permissionType=DENY");
    run(tool, "--remove", "--force", "--topic", topic, "--resource-pattern-type", "any").ok();
    run(tool, "--list", "--principal", user).ok().says(group).silentAbout(topic);
    run(tool, "--remove", "--force", "--group", group).ok();
  }

  @Test
  void kafkaFeaturesAndMetadataQuorum() throws Exception {
    String features = "org.apache.kafka.tools.FeatureCommand", quorum = "org.apache.kafka.tools.MetadataQuorumCommand";
    run(features, "describe").ok().says("transaction.version").says("FinalizedVersionLevel: 2");
    run(features, "upgrade", "--feature", "transaction.version=2").ok();
    assertEquals(1, run(features, "disable", "--feature", "group.version").says("cannot be changed").code());
    run(quorum, "describe", "--status").ok().says("LeaderId:").says("\"id\": " + nodeId());
    run(quorum, "describe", "--replication", "--human-readable").ok().says("Leader");
  }

  /** What Kafka's own system tests produce and consume with. They stay until the process ends, so each has its own. */
  @Test
  void verifiableProducerAndConsumer() throws Exception {
    String topic = createTopic("verified", 1);
    new Result(0, new Program(VerifiableProducer.class, "--bootstrap-server", Broker.BOOTSTRAP, "--topic", topic,
        "--max-messages", "100").outputAtEnd()).says("\"sent\":100,\"acked\":100");
    new Result(0, new Program(VerifiableConsumer.class, "--bootstrap-server", Broker.BOOTSTRAP, "--topic", topic, "--group-id",
        unique("g"), "--group-protocol", "consumer", "--max-messages", "100").outputAtEnd())
        .says("partitions_assigned").says("\"maxOffset\":99").says("\"offset\":100}],\"success\":true").says("shutdown_complete");
  }

  private static int nodeId() throws Exception {
    try (var admin = Broker.admin()) {
      return admin.describeCluster().controller().get().id();
    }
  }

  @Test
  void kafkaConsumerGroups() throws Exception {
    String topic = createTopic("kafka-consumer-groups", 1), group = unique("g");
    fill(topic, 1, 0, 10);
    try (var consumer = Broker.consumer("group.id", group)) {
      consumer.subscribe(List.of(topic));
      int[] count = {0};
      Broker.await("ten records", () -> (count[0] += consumer.poll(java.time.Duration.ofMillis(50)).count()) >= 10);
      consumer.commitSync();
      groups("--list").ok().says(group);
      groups("--describe", "--group", group).ok().says(topic).says(group);
      groups("--describe", "--group", group, "--state").ok().says("Stable");
      groups("--describe", "--group", group, "--members").ok().says("consumer-" + group);
    }
    groups("--list", "--state").ok().says(group);
    reset(topic, group, "3", "--to-offset", "3");
    reset(topic, group, "5", "--shift-by", "2");
    reset(topic, group, "0", "--to-earliest");
    reset(topic, group, "10", "--to-latest");
    reset(topic, group, "0", "--to-datetime", "2020-01-01T00:00:00.000");
    groups("--delete-offsets", "--group", group, "--topic", topic).ok().says("Successful");
    groups("--delete", "--group", group).ok().says("successful");
    groups("--list").ok().silentAbout(group);
  }

  /** Monitors read what groups have committed from the topic itself; so does Kafka's console consumer. */
  @Test
  void kafkaConsoleConsumerFormatsCommittedOffsetsAndGroups() throws Exception {
    String topic = createTopic("formatted", 1), group = unique("g");
    fill(topic, 1, 0, 10);
    try (var consumer = Broker.consumer("group.id", group, "client.id", "somebody")) {
      consumer.subscribe(List.of(topic));
      int[] count = {0};
      Broker.await("ten records", () -> (count[0] += consumer.poll(java.time.Duration.ofMillis(50)).count()) >= 10);
      consumer.commitSync();
      offsetsTopic("OffsetsMessageFormatter", "\"group\":\"" + group + "\",\"topic\":\"" + topic + "\",\"partition\":0")
          .says("\"offset\":10,").says("\"topicId\":\"" + topicId(topic) + "\"").silentAbout("\"protocolType\"");
      offsetsTopic("GroupMetadataMessageFormatter", "\"group\":\"" + group + "\"")
          .says("\"protocolType\":\"consumer\",\"generation\":1,\"protocol\":\"range\"")
          .says("\"clientId\":\"somebody\"").silentAbout("\"commitTimestamp\"");
    }
    // A tombstone has a key only.
    groups("--delete", "--group", group).ok();
    offsetsTopic("OffsetsMessageFormatter", "\"topic\":\"" + topic + "\",\"partition\":0}},\"value\":null");
    offsetsTopic("GroupMetadataMessageFormatter", "\"group\":\"" + group + "\"}},\"value\":null");
  }

  private static Result offsetsTopic(String formatter, String expected) {
    return consumed("__consumer_offsets", formatter, expected);
  }

  /** The console consumer ends after a silence, and on a busy machine there may be one before it has joined. */
  private static Result consumed(String topic, String formatter, String expected) {
    Result[] last = {null};
    Broker.await(expected + " in " + topic, () -> {
      last[0] = run("org.apache.kafka.tools.consumer.ConsoleConsumer", "--topic", topic, "--from-beginning",
          "--formatter", "org.apache.kafka.tools.consumer." + formatter, "--timeout-ms", "1500");
      return last[0].output().contains(expected);
    });
    return last[0];
  }

  private static String topicId(String topic) throws Exception {
    try (var admin = Broker.admin()) {
      return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).topicId().toString();
    }
  }

  private static void reset(String topic, String group, String expected, String... to) throws Exception {
    List<String> arguments =
        new ArrayList<>(List.of("--reset-offsets", "--group", group, "--topic", topic, "--execute"));
    arguments.addAll(List.of(to));
    groups(arguments.toArray(String[]::new)).ok();
    try (var admin = Broker.admin()) {
      var offsets = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
      assertEquals(expected, Long.toString(offsets.get(Broker.at(topic, 0)).offset()));
    }
  }

  @Test
  void kafkaShareGroups() throws Exception {
    String topic = Broker.createTopic("shared", 1), group = Broker.unique("shares");
    String tool = "org.apache.kafka.tools.consumer.group.ShareGroupCommand";
    Broker.fill(topic, 1, 0, 5);
    run(tool, "--reset-offsets", "--group", group, "--topic", topic, "--to-earliest", "--execute").ok().says(topic);
    run(tool, "--list").ok().says(group);
    run(tool, "--describe", "--group", group, "--state").ok().says("Empty");
    String offsets = run(tool, "--describe", "--group", group).ok().output();
    assertTrue(offsets.matches("(?s).*" + topic + " +0 +0 +5\\s.*"), offsets);
    run(tool, "--delete-offsets", "--group", group, "--topic", topic).ok().says("Successful");
    run(tool, "--delete", "--group", group).ok().says("successful");
    run(tool, "--list").ok().silentAbout(group);
  }

  @Test
  void kafkaGetOffsetsDeleteRecordsAndLogDirs() throws Exception {
    String topic = createTopic("kafka-tools", 1);
    fill(topic, 1, 0, 10);
    run("org.apache.kafka.tools.GetOffsetShell", "--topic", topic, "--time", "latest").ok().says(topic + ":0:10");
    run("org.apache.kafka.tools.GetOffsetShell", "--topic", topic, "--time", "earliest").ok().says(topic + ":0:0");
    Path file = Files.createTempFile("delete", ".json");
    try {
      Files.writeString(file, "{\"partitions\": [{\"topic\": \"" + topic
          + "\", \"partition\": 0, \"offset\": 4}], \"version\": 1}");
      run("org.apache.kafka.tools.DeleteRecordsCommand", "--offset-json-file", file.toString()).ok()
          .says("low_watermark: 4");
    } finally {
      Files.delete(file);
    }
    run("org.apache.kafka.tools.GetOffsetShell", "--topic", topic, "--time", "earliest").ok().says(topic + ":0:4");
    run("org.apache.kafka.tools.LogDirsCommand", "--describe", "--topic-list", topic).ok().says(topic);
    run("org.apache.kafka.tools.GroupsCommand", "--list").ok();
  }

  /** It takes back throttles that nobody has set, of topics and of brokers. */
  @Test
  void kafkaReassignPartitions() throws Exception {
    String topic = createTopic("reassigned", 1);
    Path file = Files.createTempFile("reassign", ".json");
    try {
      Files.writeString(file, "{\"partitions\": [{\"topic\": \"" + topic
          + "\", \"partition\": 0, \"replicas\": [" + nodeId() + "]}], \"version\": 1}");
      String tool = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
      run(tool, "--reassignment-json-file", file.toString(), "--execute").ok().says("Successfully started");
      run(tool, "--list").ok().says("No partition reassignments found");
      run(tool, "--reassignment-json-file", file.toString(), "--verify").ok()
          .says("Reassignment of partition " + topic + "-0 is completed").says("throttles on topic");
    } finally {
      Files.delete(file);
    }
  }

  @Test
  void transactionsAreListedDescribedAndAbortedAndTheirLogIsKafkas() throws Exception {
    String tool = "org.apache.kafka.tools.TransactionsCommand", topic = createTopic("hanging", 1), id = unique("stuck");
    try (var producer = TransactionTest.producer(id, 60000)) {
      TransactionTest.begin(producer, topic, "never");
      fill(topic, 1, 0, 1);
      run(tool, "list").ok().says(id).says("Ongoing");
      run(tool, "describe", "--transactional-id", id).ok().says(topic + "-0");
      run(tool, "find-hanging", "--topic", topic, "--max-transaction-timeout", "0").ok().silentAbout(topic);
      consumed("__transaction_state", "TransactionLogMessageFormatter", topic).says(id);
      assertEquals(List.of(), TransactionTest.committed(topic));
      run(tool, "abort", "--topic", topic, "--partition", "0", "--start-offset", "0").ok();
      assertEquals(List.of("0"), TransactionTest.committed(topic));
    }
  }
}
