// Braid, Apache-2.0.
//
// An application with RocketMQ's starter for Spring Boot. It sends in each way that the template has, and prints what its
// listener receives.
package example;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Component;

@SpringBootApplication
public class SpringApp {
  static final BlockingQueue<String> received = new LinkedBlockingQueue<>();

  @Component
  @RocketMQMessageListener(topic = "orders", selectorExpression = "paid", consumerGroup = "shipping")
  static class Shipping implements RocketMQListener<String> {
    private boolean hasFailed;

    @Override
    public synchronized void onMessage(String order) {
      if (order.equals("retried") && !hasFailed) {
        hasFailed = true;
        throw new IllegalStateException("This attempt fails on purpose.");
      }
      received.add(order);
    }
  }

  @RocketMQTransactionListener
  static class Payments implements RocketMQLocalTransactionListener {
    @Override
    public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object argument) {
      return RocketMQLocalTransactionState.UNKNOWN;
    }

    @Override
    public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
      return RocketMQLocalTransactionState.COMMIT;
    }
  }

  static Message<String> message(String text) {
    return MessageBuilder.withPayload(text).build();
  }

  public static void main(String[] arguments) throws Exception {
    RocketMQTemplate template = SpringApplication.run(SpringApp.class, arguments).getBean(RocketMQTemplate.class);
    template.syncSend("orders:open", "filtered");
    template.convertAndSend("orders:paid", "plain");
    template.syncSend("orders:paid", "retried");
    template.syncSendOrderly("orders:paid", "orderly", "customer-7");
    template.sendOneWay("orders:paid", "oneway");
    template.syncSend("orders:paid", List.of(message("first"), message("second")));
    template.syncSendDelayTimeMills("orders:paid", "timer", 500);
    template.sendMessageInTransaction("orders:paid", message("transaction"), null);
    Set<String> all = new TreeSet<>();
    for (String next; all.size() < 8 && (next = received.poll(60, TimeUnit.SECONDS)) != null; ) all.add(next);
    System.out.println("received " + all);
    Runtime.getRuntime().halt(0);
  }
}
