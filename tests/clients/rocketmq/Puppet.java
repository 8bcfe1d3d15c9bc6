// Braid, Apache-2.0.
//
// RocketMQ's Java clients and mqadmin under the control of a test. It reads one JSON command from each line, and prints
// one answer. It compiles against versions 4.9 and 5. A body is a text with one character for each byte.
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.MessageQueueSelector;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.tools.command.MQAdminStartup;

public class Puppet {
  static class Outgoing {
    String topic, body;
    int flag, queue = -1;
    Map<String, String> properties = Map.of();
  }

  static class Command {
    String action, id, server, group, accessKey, secretKey, mode, topic, filter = "*", from, time, codec;
    boolean tls, sql, broadcast, isQuick;
    int queue, maxRetries = -1, count = 32;
    long offset;
    List<Outgoing> messages;
    List<String> words;
  }

  static final Map<String, Object> clients = new HashMap<>();
  /** What each consumer has received, and which messages each producer was asked about. */
  static final Map<String, ConcurrentLinkedQueue<Object>> received = new ConcurrentHashMap<>();

  public static void main(String[] arguments) throws Exception {
    Gson gson = new Gson();
    PrintStream answers = new PrintStream(System.out, true, UTF_8);
    System.setOut(System.err);
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      try {
        answers.println(gson.toJson(Map.of("result", run(gson.fromJson(line, Command.class)))));
      } catch (Exception failure) {
        String text = "";
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) text += cause + "\n";
        answers.println(gson.toJson(Map.of("error", text)));
      }
    }
    System.exit(0);
  }

  static Object run(Command command) throws Exception {
    Object client = clients.get(command.id);
    switch (command.action) {
      case "producer" -> clients.put(command.id, producer(command));
      case "push" -> clients.put(command.id, pushConsumer(command));
      case "lite" -> clients.put(command.id, litePullConsumer(command));
      case "puller" -> {
        DefaultMQPullConsumer consumer = configured(new DefaultMQPullConsumer(command.group, hook(command)), command);
        consumer.start();
        clients.put(command.id, consumer);
      }
      case "send" -> {
        return send((TransactionMQProducer) client, command);
      }
      case "pull" -> {
        return pull((DefaultMQPullConsumer) client, command);
      }
      case "received" -> {
        if (client instanceof DefaultLitePullConsumer lite) note(command.id, lite.poll(50));
        return List.copyOf(received.get(command.id));
      }
      case "commit" -> ((DefaultLitePullConsumer) client).commitSync();
      case "stop" -> client.getClass().getMethod("shutdown").invoke(clients.remove(command.id));
      case "mqadmin" -> {
        return mqadmin(command);
      }
      default -> throw new IllegalArgumentException(command.action);
    }
    return true;
  }

  static RPCHook hook(Command command) {
    return command.accessKey == null ? null : new AclClientRPCHook(new SessionCredentials(command.accessKey, command.secretKey));
  }

  static <Client extends ClientConfig> Client configured(Client client, Command command) {
    received.put(command.id, new ConcurrentLinkedQueue<>());
    client.setNamesrvAddr(command.server);
    client.setInstanceName(command.id);
    client.setUseTLS(command.tls);
    if (command.isQuick) {
      client.setPollNameServerInterval(1000);
      client.setHeartbeatBrokerInterval(1000);
      client.setPersistConsumerOffsetInterval(500);
    }
    return client;
  }

  static Map<String, Object> describe(MessageExt it) {
    Map<String, Object> facts = new HashMap<>(Map.of("topic", it.getTopic(), "queue", it.getQueueId(), "offset", it.getQueueOffset(),
        "properties", new HashMap<>(it.getProperties()), "flag", it.getFlag(), "retries", it.getReconsumeTimes(), "id", it.getMsgId(),
        "born", it.getBornTimestamp(), "stored", it.getStoreTimestamp(), "at", System.currentTimeMillis()));
    facts.put("body", it.getBody() == null ? "" : new String(it.getBody(), ISO_8859_1));
    return facts;
  }

  /** Returns false if a message's property "fails" says that this attempt is to fail. */
  static boolean note(String id, List<MessageExt> messages) {
    for (MessageExt each : messages) received.get(id).add(describe(each));
    return messages.stream().noneMatch(it -> it.getReconsumeTimes() < Integer.parseInt(it.getProperties().getOrDefault("fails", "0")));
  }

  /** A message's properties "local" and "check" are the outcomes of its transaction. */
  static TransactionMQProducer producer(Command command) throws Exception {
    TransactionMQProducer producer = configured(new TransactionMQProducer(command.group, hook(command)), command);
    producer.setSendMsgTimeout(15_000);
    if (command.codec != null) {
      Class<?> type = Class.forName("org.apache.rocketmq.common.compression.CompressionType");
      producer.getClass().getMethod("setCompressType", type).invoke(producer, type.getField(command.codec).get(null));
    }
    producer.setTransactionListener(new TransactionListener() {
      @Override
      public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
        return LocalTransactionState.valueOf(message.getProperty("local"));
      }

      @Override
      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        note(command.id, List.of(message));
        return LocalTransactionState.valueOf(message.getProperty("check"));
      }
    });
    producer.start();
    return producer;
  }

  static List<Object> send(TransactionMQProducer producer, Command command) throws Exception {
    MessageQueueSelector selector = (queues, message, index) -> queues.get((Integer) index);
    List<Message> batch = new ArrayList<>();
    List<CompletableFuture<SendResult>> results = new ArrayList<>();
    for (Outgoing each : command.messages) {
      Message message = new Message(each.topic, each.body.getBytes(ISO_8859_1));
      message.setFlag(each.flag);
      each.properties.forEach((name, value) -> MessageAccessor.putProperty(message, name, value));
      CompletableFuture<SendResult> result = new CompletableFuture<>();
      switch (command.mode) {
        case "batch" -> batch.add(message);
        case "oneway" -> producer.sendOneway(message);
        case "transaction" -> result.complete(producer.sendMessageInTransaction(message, null));
        case "async" -> producer.send(message, callback(result));
        default -> result.complete(each.queue < 0 ? producer.send(message) : producer.send(message, selector, each.queue));
      }
      if (!List.of("batch", "oneway").contains(command.mode)) results.add(result);
    }
    if (!batch.isEmpty()) results.add(CompletableFuture.completedFuture(producer.send(batch)));
    List<Object> answers = new ArrayList<>();
    for (CompletableFuture<SendResult> each : results) {
      SendResult it = each.get();
      answers.add(Map.of("status", it.getSendStatus(), "id", it.getMsgId(), "offset_id", "" + it.getOffsetMsgId(),
          "queue", it.getMessageQueue().getQueueId(), "offset", it.getQueueOffset()));
    }
    return answers;
  }

  static SendCallback callback(CompletableFuture<SendResult> result) {
    return new SendCallback() {
      @Override
      public void onSuccess(SendResult sent) {
        result.complete(sent);
      }

      @Override
      public void onException(Throwable failure) {
        result.completeExceptionally(failure);
      }
    };
  }

  static MessageSelector selector(Command command) {
    return command.sql ? MessageSelector.bySql(command.filter) : MessageSelector.byTag(command.filter);
  }

  static DefaultMQPushConsumer pushConsumer(Command command) throws Exception {
    DefaultMQPushConsumer consumer = configured(new DefaultMQPushConsumer(command.group, hook(command),
        new org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely()), command);
    if (command.broadcast) {
      Class<?> model = consumer.getMessageModel().getClass();  // Its package differs between the versions.
      consumer.getClass().getMethod("setMessageModel", model).invoke(consumer, model.getField("BROADCASTING").get(null));
    }
    if (command.from != null) consumer.setConsumeFromWhere(ConsumeFromWhere.valueOf(command.from));
    if (command.time != null) consumer.setConsumeTimestamp(command.time);
    consumer.setMaxReconsumeTimes(command.maxRetries);
    consumer.setSuspendCurrentQueueTimeMillis(20);
    consumer.setAwaitTerminationMillisWhenShutdown(5000);
    consumer.subscribe(command.topic, selector(command));
    if ("orderly".equals(command.mode)) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) ->
          note(command.id, messages) ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
          note(command.id, messages) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
    }
    consumer.start();
    return consumer;
  }

  static DefaultLitePullConsumer litePullConsumer(Command command) throws Exception {
    DefaultLitePullConsumer consumer = configured(new DefaultLitePullConsumer(command.group, hook(command)), command);
    consumer.setAutoCommit(false);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(command.topic, selector(command));
    consumer.start();
    return consumer;
  }

  static Object pull(DefaultMQPullConsumer consumer, Command command) throws Exception {
    MessageQueue queue = consumer.fetchSubscribeMessageQueues(command.topic).stream()
        .filter(it -> it.getQueueId() == command.queue).findAny().orElseThrow();
    PullResult result = consumer.pull(queue, selector(command), command.offset, command.count);
    List<MessageExt> found = result.getMsgFoundList() == null ? List.of() : result.getMsgFoundList();
    return Map.of("status", result.getPullStatus(), "next", result.getNextBeginOffset(), "min", consumer.minOffset(queue),
        "max", consumer.maxOffset(queue), "messages", found.stream().map(Puppet::describe).toList());
  }

  static String mqadmin(Command command) throws Exception {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream usual = System.err;
    System.setOut(new PrintStream(printed, true, UTF_8));
    System.setErr(System.out);
    try {
      MQAdminStartup.main0(command.words.toArray(String[]::new), hook(command));
    } finally {
      System.setOut(usual);
      System.setErr(usual);
    }
    return printed.toString(UTF_8);
  }
}
