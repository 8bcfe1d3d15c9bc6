// Braid, Apache-2.0.
//
// RabbitMQ's Java client of AMQP 1.0: management, outcomes, credit, filters, and its recovery behind kill -9.
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.*;

import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import com.rabbitmq.qpid.protonj2.client.Client;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.*;

@Timeout(120)
class RabbitmqClientTest {
  final Environment environment = new AmqpEnvironmentBuilder().build();
  final BlockingQueue<Resource.State> states = new LinkedBlockingQueue<>();
  final Connection connection = environment.connectionBuilder().uri(Broker.URL).listeners(change -> states.add(change.currentState()))
      .recovery().backOffDelayPolicy(BackOffDelayPolicy.fixed(Duration.ofMillis(200))).connectionBuilder().build();
  final Management management = connection.management();
  final String queue = Broker.unique("a queue/é"), exchange = Broker.unique("exchange");
  final BlockingQueue<String> came = new LinkedBlockingQueue<>();

  @AfterEach
  void close() {
    environment.close();
  }

  static Publisher.Status publish(Publisher publisher, Message message) throws Exception {
    CompletableFuture<Publisher.Status> status = new CompletableFuture<>();
    publisher.publish(message, context -> status.complete(context.status()));
    return status.get();
  }

  ConsumerBuilder consumer() {
    return connection.consumerBuilder().queue(queue).messageHandler((context, message) -> {
      context.accept();
      came.add(new String(message.body()));
    });
  }

  String next() throws InterruptedException {
    return came.poll(Broker.PATIENCE_MS, MILLISECONDS);
  }

  @Test
  void managementDeclaresBindsCountsAndRemoves() throws Exception {
    management.queue(queue).type(Management.QueueType.QUORUM).maxLength(10).declare();
    assertThrows(AmqpException.class, () -> management.queue(queue).type(Management.QueueType.QUORUM).maxLength(11).declare());
    management.exchange(exchange).type(Management.ExchangeType.HEADERS).declare();
    management.binding().sourceExchange(exchange).destinationQueue(queue).key("a key").argument("kind", "mine").bind();
    Publisher publisher = connection.publisherBuilder().exchange(exchange).build();
    assertEquals(Publisher.Status.ACCEPTED, publish(publisher, publisher.message().property("kind", "mine")));
    assertEquals(Publisher.Status.RELEASED, publish(publisher, publisher.message().property("kind", "other")));
    Management.QueueInfo info = management.queueInfo(queue);
    assertEquals(List.of(queue, Management.QueueType.QUORUM, 1L, 10L),
        List.of(info.name(), info.type(), info.messageCount(), info.arguments().get("x-max-length")));
    assertEquals(1, management.queuePurge(queue).messageCount());
    management.unbind().sourceExchange(exchange).destinationQueue(queue).key("a key").argument("kind", "mine").unbind();
    assertEquals(Publisher.Status.RELEASED, publish(publisher, publisher.message().property("kind", "mine")));
    management.exchangeDelete(exchange);
    management.queueDelete(queue);
    assertThrows(AmqpException.AmqpEntityDoesNotExistException.class, () -> management.queueInfo(queue));
  }

  @Test
  void aConsumerRequeuesDiscardsAndPauses() throws Exception {
    String source = management.queue().exclusive(true).deadLetterExchange("").deadLetterRoutingKey(queue).declare().name();
    management.queue(queue).declare();
    Consumer consumer = connection.consumerBuilder().queue(source).initialCredits(1).messageHandler((context, message) -> {
      if (message.firstAcquirer()) context.requeue();
      else context.discard();
    }).build();
    consumer().build();
    Publisher publisher = connection.publisherBuilder().queue(source).build();
    publish(publisher, publisher.message("dead".getBytes()));
    assertEquals("dead", next());
    consumer.pause();
    publish(publisher, publisher.message("later".getBytes()));
    assertNull(came.poll(200, MILLISECONDS));
    consumer.unpause();
    assertEquals("later", next());
  }

  @Test
  void annotationsComeBackWithAMessageAndGoOnWithADeadLetter() throws Exception {
    String source = management.queue().exclusive(true).deadLetterExchange("").deadLetterRoutingKey(queue).declare().name();
    management.queue(queue).declare();
    connection.consumerBuilder().queue(source).messageHandler((context, message) -> {
      if (message.firstAcquirer()) context.requeue(Map.of("x-opt-tries", 1));
      else context.discard(Map.of("x-opt-why", "tried " + message.annotation("x-opt-tries")));
    }).build();
    consumer().messageHandler((context, message) -> came.add(message.annotation("x-opt-why") + ", " + message.annotation("x-opt-tries"))).build();
    Publisher publisher = connection.publisherBuilder().queue(source).build();
    publish(publisher, publisher.message());
    assertEquals("tried 1, 1", next());
  }

  @Test
  void aConsumerOfAQueueGetsWhatItSelectsWithinItsCredit() throws Exception {
    management.queue(queue).declare();
    Publisher publisher = connection.publisherBuilder().queue(queue).build();
    for (int i = 0; i < 10; i++) publish(publisher, publisher.message(("" + i).getBytes()).property("n", i));
    consumer().initialCredits(2).messageHandler((context, message) -> came.add(new String(message.body())))
        .stream().filter().sql("n > 4").stream().builder().build();
    assertEquals(List.of("5", "6"), List.of(next(), next()));
    assertEquals(8, management.queueInfo(queue).messageCount());
  }

  /** The client has no transactions; the ProtonJ2 inside of it has. */
  @Test
  void itsEngineCommitsAndRollsBack() throws Exception {
    management.queue(exchange).declare();
    try (Client client = Client.create()) {
      var session = client.connect(Broker.HOST, Integer.parseInt(System.getenv("BRAID_AMQP"))).openSession();
      var sender = session.openSender("/queues/" + exchange);
      for (String text : List.of("undone", "committed")) {
        session.beginTransaction();
        sender.send(com.rabbitmq.qpid.protonj2.client.Message.create(text.getBytes()));
        if (text.equals("undone")) session.rollbackTransaction();
        else session.commitTransaction();
      }
    }
    consumer().queue(exchange).build();
    assertEquals("committed", next());
  }

  @Test
  void aStreamIsFiltered() throws Exception {
    String stream = Broker.unique("stream");
    management.queue(stream).type(Management.QueueType.STREAM).declare();
    Publisher publisher = connection.publisherBuilder().queue(stream).build();
    for (int i = 0; i < 30; i++) publish(publisher, publisher.message(("" + i).getBytes()).subject("s" + i % 2).property("n", i));
    consumer().queue(stream).stream().offset(10).filter().subject("s1").sql("n % 5 = 0").stream().builder().build();
    assertEquals(List.of("15", "25"), List.of(next(), next()));
  }

  @Test
  void topologyAndLinksAreRecoveredBehindKill9() throws Exception {
    management.queue(queue).exclusive(true).declare();
    management.binding().sourceExchange("amq.direct").destinationQueue(queue).key(exchange).bind();
    consumer().build();
    Publisher publisher = connection.publisherBuilder().exchange("amq.direct").key(exchange).build();
    Broker.crash();
    while (states.take() != Resource.State.RECOVERING) continue;
    assertEquals(Resource.State.OPEN, states.take());
    assertEquals(Publisher.Status.ACCEPTED, publish(publisher, publisher.message("again".getBytes())));
    assertEquals("again", next());
  }
}
