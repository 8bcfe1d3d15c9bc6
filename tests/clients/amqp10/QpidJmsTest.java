// Braid, Apache-2.0.
//
// Qpid JMS, with bare names: queues, topics, subscriptions, selectors, transactions, and a broker that is killed.
import static org.junit.jupiter.api.Assertions.*;

import jakarta.jms.*;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.*;

@Timeout(120)
class QpidJmsTest {
  final List<Connection> connections = new ArrayList<>();
  Session session;
  Queue queue;
  Topic topic;

  Connection connect(String url, String clientId) throws JMSException {
    Connection connection = new JmsConnectionFactory("guest", "guest", url).createConnection();
    connections.add(connection);
    if (clientId != null) connection.setClientID(clientId);
    connection.start();
    return connection;
  }

  Session session(int mode) throws JMSException {
    return connect(Broker.URL, null).createSession(mode);
  }

  @BeforeEach
  void open() throws JMSException {
    session = session(Session.AUTO_ACKNOWLEDGE);
    queue = session.createQueue(Broker.unique("queue"));
    topic = session.createTopic(Broker.unique("topic"));
  }

  @AfterEach
  void close() throws JMSException {
    for (Connection connection : connections) connection.close();
  }

  static void send(Session session, Destination to, String... texts) throws JMSException {
    try (MessageProducer producer = session.createProducer(null)) {
      for (String text : texts) {
        Message message = session.createTextMessage(text);
        message.setStringProperty("text", text);
        producer.send(to, message);
      }
    }
  }

  static String next(MessageConsumer consumer) throws JMSException {
    return consumer.receive(Broker.PATIENCE_MS).getBody(String.class);
  }

  /** Without waiting: the client drains. */
  static List<String> rest(MessageConsumer consumer) throws JMSException {
    List<String> texts = new ArrayList<>();
    for (Message message; (message = consumer.receiveNoWait()) != null; ) texts.add(message.getBody(String.class));
    return texts;
  }

  @Test
  void everyKindOfMessageComesAsItWasSent() throws JMSException {
    MapMessage map = session.createMapMessage();
    map.setShort("a", (short) 7);
    StreamMessage stream = session.createStreamMessage();
    stream.writeDouble(2.5);
    BytesMessage bytes = session.createBytesMessage();
    bytes.writeBytes(new byte[300_000]);
    MessageProducer producer = session.createProducer(queue);
    for (Message each : List.of(map, stream, bytes, session.createObjectMessage(42L), session.createMessage())) producer.send(each);
    MessageConsumer consumer = session.createConsumer(queue);
    MapMessage came = (MapMessage) consumer.receive();
    assertEquals(List.of((short) 7, map.getJMSMessageID(), queue), List.of(came.getObject("a"), came.getJMSMessageID(), came.getJMSDestination()));
    assertEquals(2.5, ((StreamMessage) consumer.receive()).readDouble());
    assertEquals(300_000, ((BytesMessage) consumer.receive()).getBodyLength());
    assertEquals(42L, ((ObjectMessage) consumer.receive()).getObject());
    assertNull(consumer.receive().getBody(Object.class));
  }

  @Test
  void selectorsShareAQueueAndABrowserSeesIt() throws JMSException {
    send(session, queue, "red", "green", "100%", "blue", "it's");
    assertEquals(2, Collections.list((java.util.Enumeration<?>) session.createBrowser(queue, "text LIKE '%e' OR text = 'red'").getEnumeration()).size());
    assertEquals(List.of("green", "blue"), rest(session.createConsumer(queue, "text IN ('blue', 'green') AND JMSPriority BETWEEN 3 AND 5")));
    assertEquals(List.of("100%", "it's"), rest(session.createConsumer(queue, "text LIKE '%!%' ESCAPE '!' OR text = 'it''s'")));
    assertEquals(List.of("red"), rest(session.createConsumer(queue, "JMSDeliveryMode = 'PERSISTENT' AND JMSMessageID LIKE 'ID:%' AND other IS NULL")));
  }

  @Test
  void aTransactionSendsAndReceivesAllOrNothing() throws JMSException {
    Queue onward = session.createQueue(Broker.unique("onward"));
    send(session, queue, "a", "b");
    MessageConsumer watcher = session.createConsumer(onward);
    Session transacted = session(Session.SESSION_TRANSACTED);
    MessageConsumer consumer = transacted.createConsumer(queue);
    send(transacted, onward, next(consumer), next(consumer));
    assertEquals(List.of(), rest(watcher));
    transacted.rollback();
    Message again = consumer.receive();
    assertEquals(List.of("a", 2), List.of(again.getBody(String.class), again.getIntProperty("JMSXDeliveryCount")));
    send(transacted, onward, "a+" + next(consumer));
    consumer.close();
    transacted.commit();
    transacted.close();
    assertEquals(List.of("a+b"), rest(watcher));
    assertEquals(List.of(), rest(session.createConsumer(queue)));
  }

  @Test
  void whatIsNotAcknowledgedComesAgain() throws JMSException {
    send(session, queue, "a", "b");
    Session first = session(Session.CLIENT_ACKNOWLEDGE);
    MessageConsumer consumer = first.createConsumer(queue);
    consumer.receive().acknowledge();
    assertFalse(consumer.receive().getJMSRedelivered());
    first.close();
    Message again = session.createConsumer(queue).receive();
    assertEquals(List.of("b", true), List.of(again.getBody(String.class), again.getJMSRedelivered()));
  }

  @Test
  void aConsumerIsSentNoMoreThanItsPrefetch() throws JMSException {
    send(session, queue, "a", "b", "c");
    Session pulling = connect(Broker.URL + "?jms.prefetchPolicy.all=0", null).createSession();
    assertEquals("a", next(pulling.createConsumer(queue)));
    assertEquals(List.of("b", "c"), rest(session.createConsumer(queue)));
  }

  @Test
  void aTopicReachesEachSubscriberAndASharedOneOnce() throws JMSException {
    send(session, topic, "nobody");
    MessageConsumer all = session.createConsumer(topic), some = session.createConsumer(topic, "text <> 'a'");
    String name = Broker.unique("shared");
    MessageConsumer one = session.createSharedConsumer(topic, name);
    MessageConsumer other = session(Session.AUTO_ACKNOWLEDGE).createSharedConsumer(topic, name);
    send(session, topic, "a", "b");
    assertEquals(List.of(List.of("a", "b"), List.of("b")), List.of(rest(all), rest(some)));
    List<String> shared = rest(one);
    shared.addAll(rest(other));
    Collections.sort(shared);
    assertEquals(List.of("a", "b"), shared);
  }

  @Test
  void noLocalLeavesOutWhatTheOwnConnectionOrClientSent() throws JMSException {
    MessageConsumer others = session.createConsumer(topic, null, true), all = session.createConsumer(topic);
    String client = Broker.unique("client");
    Connection first = connect(Broker.URL, client);
    first.createSession().createDurableConsumer(topic, "mine", null, true).close();
    first.close();
    Session own = connect(Broker.URL, client).createSession();
    send(session, topic, "from the session");
    send(own, topic, "from the client");
    assertEquals(List.of("from the client"), rest(others));
    assertEquals(2, rest(all).size());
    assertEquals(List.of("from the session"), rest(own.createDurableConsumer(topic, "mine", null, true)));
  }

  @Test
  void anotherSelectorMakesANewDurableSubscription() throws Exception {
    connections.remove(0).close();
    Session own = connect("failover:(" + Broker.URL + ")", Broker.unique("client")).createSession();
    own.createDurableConsumer(topic, "mine", "text LIKE 'eu%'", false).close();
    Broker.crash();
    send(own, topic, "eu 1", "us 1");
    try (MessageConsumer same = own.createDurableConsumer(topic, "mine", "text LIKE 'eu%'", false)) {
      assertEquals(List.of("eu 1"), rest(same));
    }
    send(own, topic, "eu 2", "us 2");
    MessageConsumer changed = own.createDurableConsumer(topic, "mine", "text LIKE '%2'", false);
    send(own, topic, "new 2");
    assertEquals(List.of("new 2"), rest(changed));
  }

  @Test
  void aDelayedMessageWaitsAndReachesOnlyThoseWhoSubscribedBeforeTheSend() throws JMSException {
    MessageConsumer fromQueue = session.createConsumer(queue), early = session.createConsumer(topic);
    MessageProducer producer = session.createProducer(null);
    producer.setDeliveryDelay(2000);
    for (String text : List.of("a", "b", "c"))
      for (Destination to : List.of(queue, topic)) producer.send(to, session.createTextMessage(text));
    MessageConsumer late = session.createConsumer(topic);
    for (MessageConsumer consumer : List.of(fromQueue, early))
      for (String text : List.of("a", "b", "c")) {
        Message message = consumer.receive(Broker.PATIENCE_MS);
        assertEquals(text, message.getBody(String.class));
        assertTrue(System.currentTimeMillis() >= message.getJMSTimestamp() + 2000);
      }
    assertEquals(List.of(), rest(late));
  }

  void sendInGroup(String group, String text) throws JMSException {
    Message message = session.createTextMessage(text);
    message.setStringProperty("JMSXGroupID", group);
    try (MessageProducer producer = session.createProducer(queue)) {
      producer.send(message);
    }
  }

  @Test
  void aMessageGroupStaysWithOneConsumerUntilThatCloses() throws JMSException {
    MessageConsumer one = session.createConsumer(queue), other = session(Session.AUTO_ACKNOWLEDGE).createConsumer(queue);
    assertEquals(List.of(), rest(other));
    for (String text : List.of("a1", "a2", "b1", "a3", "b2", "b3")) sendInGroup(text.substring(0, 1), text);
    assertEquals(java.util.Set.of(List.of("a1", "a2", "a3"), List.of("b1", "b2", "b3")), java.util.Set.of(rest(one), rest(other)));
    one.close();
    for (String text : List.of("a4", "b4")) sendInGroup(text.substring(0, 1), text);
    assertEquals(List.of("a4", "b4"), rest(other));
  }

  @Test
  void aTemporaryTopicEndsWhenItIsDeleted() throws JMSException {
    TemporaryTopic temporary = session.createTemporaryTopic();
    Session stranger = session(Session.AUTO_ACKNOWLEDGE);
    Topic named = stranger.createTopic(temporary.getTopicName());
    assertThrows(JMSException.class, () -> stranger.createConsumer(named));
    send(stranger, named, "while it exists");
    temporary.delete();
    assertThrows(InvalidDestinationException.class, () -> send(stranger, named, "afterwards"));
    assertThrows(InvalidDestinationException.class, () -> stranger.createProducer(named));
  }

  @Test
  void aDurableSubscriptionKeepsMessagesUntilItIsChangedOrEnded() throws JMSException {
    Session own = connect(Broker.URL, Broker.unique("client")).createSession();
    own.createDurableConsumer(topic, "mine").close();
    send(session, topic, "kept", "dropped");
    try (MessageConsumer back = own.createDurableConsumer(topic, "mine")) {
      assertEquals("kept", next(back));
    }
    try (MessageConsumer changed = own.createDurableConsumer(own.createTopic("elsewhere"), "mine")) {
      assertEquals(List.of(), rest(changed));
    }
    own.unsubscribe("mine");
    assertThrows(InvalidDestinationException.class, () -> own.unsubscribe("mine"));
  }

  @Test
  void temporaryDestinationsTakeReplies() throws JMSException {
    Session server = session(Session.AUTO_ACKNOWLEDGE);
    MessageConsumer requests = server.createConsumer(queue);
    for (Destination replies : List.of(session.createTemporaryQueue(), session.createTemporaryTopic())) {
      MessageConsumer consumer = session.createConsumer(replies);
      Message request = session.createMessage();
      request.setJMSReplyTo(replies);
      session.createProducer(queue).send(request);
      send(server, requests.receive().getJMSReplyTo(), "reply");
      assertEquals("reply", next(consumer));
    }
  }

  @Test
  void failoverGoesOnBehindKill9WithWhatWasCommitted() throws Exception {
    connections.remove(0).close();
    Connection connection = connect("failover:(" + Broker.URL + ")", null);
    Session transacted = connection.createSession(Session.SESSION_TRANSACTED);
    send(transacted, queue, "committed");
    transacted.commit();
    send(transacted, queue, "open");
    Broker.crash();
    assertThrows(TransactionRolledBackException.class, transacted::commit);
    send(transacted, queue, "later");
    transacted.commit();
    assertEquals(List.of("committed", "later"), rest(connection.createSession().createConsumer(queue)));
  }

  @Test
  void aConsumerKeepsItsSelectorBehindKill9AndGetsWhatWasNotAcknowledged() throws Exception {
    connections.remove(0).close();
    Session lasting = connect("failover:(" + Broker.URL + ")", null).createSession(Session.CLIENT_ACKNOWLEDGE);
    MessageConsumer consumer = lasting.createConsumer(queue, "text <> 'other'");
    send(lasting, queue, "before");
    assertEquals("before", next(consumer));
    Broker.crash();
    send(lasting, queue, "other", "behind");
    assertEquals(List.of("before", "behind"), List.of(next(consumer), next(consumer)));
  }

  @Test
  void aWebSocketCarriesTheSame() throws JMSException {
    send(connect(Broker.URL.replace("amqp:", "amqpws:"), null).createSession(), queue, "framed");
    assertEquals("framed", next(session.createConsumer(queue)));
  }
}
