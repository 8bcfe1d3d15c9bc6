// Braid, Apache-2.0.
//
// Azure's Service Bus client for Java, for the transactions that the one for JavaScript does not have.
import static org.junit.jupiter.api.Assertions.*;

import com.azure.messaging.servicebus.*;
import com.azure.messaging.servicebus.models.CompleteOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.*;

@Timeout(120)
class ServiceBusTest {
  final ServiceBusClientBuilder builder = new ServiceBusClientBuilder().connectionString("Endpoint="
      + Broker.URL.replace("amqp:", "sb:") + ";SharedAccessKeyName=any;SharedAccessKey=any;UseDevelopmentEmulator=true");

  static ServiceBusReceivedMessage next(ServiceBusReceiverClient receiver) {
    return receiver.receiveMessages(1, Duration.ofMillis(Broker.PATIENCE_MS)).iterator().next();
  }

  @Test
  void aTransactionSendsAndCompletesAllOrNothing() {
    String queue = Broker.unique("queue");
    try (ServiceBusSenderClient sender = builder.sender().queueName(queue).buildClient();
        ServiceBusReceiverClient receiver = builder.receiver().queueName(queue).maxAutoLockRenewDuration(Duration.ZERO).buildClient()) {
      ServiceBusTransactionContext undone = sender.createTransaction();
      sender.sendMessage(new ServiceBusMessage("undone"), undone);
      sender.rollbackTransaction(undone);
      sender.sendMessage(new ServiceBusMessage("first"));
      ServiceBusReceivedMessage first = next(receiver);
      ServiceBusTransactionContext done = sender.createTransaction();
      sender.sendMessage(new ServiceBusMessage("committed"), done);
      receiver.complete(first, new CompleteOptions().setTransactionContext(done));
      sender.sendMessage(new ServiceBusMessage("outside"));
      sender.commitTransaction(done);
      assertEquals(List.of("first", "outside", "committed"),
          List.of(first, next(receiver), next(receiver)).stream().map(each -> each.getBody().toString()).toList());
    }
    try (ServiceBusReceiverClient receiver = builder.receiver().queueName(queue).maxAutoLockRenewDuration(Duration.ZERO).buildClient()) {
      assertEquals("outside", next(receiver).getBody().toString());
    }
  }
}
