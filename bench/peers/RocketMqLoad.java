// Braid, Apache-2.0.
//
// An asynchronous producer and a push consumer in a closed loop. For each line of input, it prints how many messages the
// consumer has received. The arguments are the name server, a topic, the bytes of a message, and the messages of a batch.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

public class RocketMqLoad {
  static final int WINDOW = 2048;

  public static void main(String[] arguments) throws Exception {
    String server = arguments[0], topic = arguments[1];
    byte[] body = new byte[Integer.parseInt(arguments[2])];
    new Random(1).nextBytes(body);
    int batch = Integer.parseInt(arguments[3]);
    Semaphore window = new Semaphore(WINDOW);
    AtomicLong received = new AtomicLong(), failed = new AtomicLong();

    DefaultMQProducer producer = new DefaultMQProducer(topic);
    producer.setNamesrvAddr(server);
    producer.setSendMsgTimeout(30_000);
    producer.start();
    producer.send(new Message(topic, body));
    while (!hasRoute(producer, topic)) Thread.sleep(100);
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(topic);
    consumer.setNamesrvAddr(server);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(1);
    consumer.setConsumeMessageBatchMaxSize(32);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      received.addAndGet(messages.size());
      window.release(messages.size());
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();

    SendCallback callback = new SendCallback() {
      @Override
      public void onSuccess(SendResult result) {}

      @Override
      public void onException(Throwable failure) {
        failed.addAndGet(batch);
        window.release(batch);
      }
    };
    new Thread(() -> {
      try {
        while (true) {
          window.acquire(batch);
          List<Message> messages = Stream.generate(() -> new Message(topic, "tag", body)).limit(batch).toList();
          if (batch == 1) producer.send(messages.get(0), callback);
          else producer.send(messages, callback);
        }
      } catch (Exception failure) {
        failure.printStackTrace();
        Runtime.getRuntime().halt(1);
      }
    }).start();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    while (in.readLine() != null) System.out.println(received.get() + " " + failed.get());
    Runtime.getRuntime().halt(0);
  }

  static boolean hasRoute(DefaultMQProducer producer, String topic) {
    try {
      return !producer.fetchPublishMessageQueues(topic).isEmpty();
    } catch (Exception missing) {
      return false;
    }
  }
}
