// Braid, Apache-2.0.
//
// kafkajs, MQTT.js and amqplib for ../python/access_table_test.py, which says what to try.
'use strict';
const amqp = require('amqplib');
const { Kafka, logLevel } = require('kafkajs');
const mqtt = require('mqtt');

const ca = require('node:fs').readFileSync(process.argv[2]);
const password = process.argv[3];
const host = '127.0.0.1';
const acl = { resourceType: 2, resourcePatternType: 3, principal: 'User:nobody', host: '*', operation: 3, permissionType: 3 };

const calls = {
  Kafka: {
    Metadata: (admin, topic) => admin.fetchTopicMetadata({ topics: [topic] }),
    Produce: (producer, topic) => producer.send({ topic, messages: [{ value: 'x' }] }),
    ListOffsets: (admin, topic) => admin.fetchTopicOffsets(topic),
    CreateTopics: (admin, topic) => admin.createTopics({ topics: [{ topic }], waitForLeaders: false }),
    DeleteTopics: (admin, topic) => admin.deleteTopics({ topics: [topic] }),
    CreatePartitions: (admin, topic) => admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] }),
    DescribeConfigs: (admin, name) => admin.describeConfigs({ resources: [{ type: 2, name }] }),
    CreateAcls: (admin, resourceName) => admin.createAcls({ acl: [{ ...acl, resourceName }] }),
    DescribeAcls: (admin) => admin.describeAcls(acl),
    DeleteAcls: (admin) => admin.deleteAcls({ filters: [acl] }),
  },
  MQTT: {
    PUBLISH: (client, name) => client.publishAsync(name, 'x', { qos: 1 }),
    'PUBLISH into a topic': (client, name) => client.publishAsync(name, 'x', { qos: 2 }),
    SUBSCRIBE: (client, name) => client.subscribeAsync(name),
    'SUBSCRIBE to a topic': (client, name) => client.subscribeAsync(`${name}/#`),
  },
  AMQP: {
    'exchange.declare': (channel, name) => channel.assertExchange(name, 'direct'),
    'exchange.delete': (channel, name) => channel.deleteExchange(name),
    'exchange.bind': (channel, name) => channel.bindExchange(name, name, ''),
    'queue.declare': (channel, name) => channel.assertQueue(name),
    'queue.delete': (channel, name) => channel.deleteQueue(name),
    'queue.bind': (channel, name) => channel.bindQueue(name, name, ''),
    'queue.purge': (channel, name) => channel.purgeQueue(name),
    'basic.get': (channel, name) => channel.get(name),
    'basic.consume': (channel, name) => channel.consume(name, () => {}),
    'basic.publish': (channel, name) => channel.publish(name, '', Buffer.from('x')) && channel.prefetch(1),
  },
};

/** Each yields what the calls take, and how to end it. */
const connect = {
  async Kafka(username, tls, port, request) {
    const kafka = new Kafka({
      brokers: [`${host}:${port}`], ssl: tls && { ca }, sasl: username && { mechanism: 'scram-sha-512', username, password },
      connectionTimeout: 30000, retry: { retries: 0 }, logLevel: logLevel.NOTHING,
    });
    const client = request === 'Produce' ? kafka.producer() : kafka.admin();
    await client.connect();
    return [client, () => client.disconnect()];
  },
  async MQTT(username, tls, port) {
    const client = await mqtt.connectAsync({
      protocol: tls ? 'mqtts' : 'mqtt', host, port, ca, protocolVersion: 5, reconnectPeriod: 0, ...(username && { username, password }),
    });
    return [client, () => client.endAsync(true)];
  },
  async AMQP(username, tls, port) {
    const connection = await amqp.connect(
      { protocol: tls ? 'amqps' : 'amqp', hostname: host, port, ...(username && { username, password }) }, { ca, noDelay: true });
    return [(await connection.createChannel()).on('error', () => {}), () => connection.close()];
  },
};

async function attempt(protocol, request, name, user, tls, port) {
  let client, end;
  try {
    [client, end] = await connect[protocol](user || undefined, Boolean(tls), Number(port), request);
    await calls[protocol][request](client, name);
    return 'done';
  } catch (error) {
    const text = [error, error.cause, ...(error.errors ?? [])].join(' ');
    if (/authoriz|ACCESS.REFUSED/i.test(text)) return client ? 'denied' : 'outside';
    return /Closed connection/.test(text) ? 'outside' : JSON.stringify(text);
  } finally {
    await end?.();
  }
}

(async () => {
  console.log(JSON.stringify(Object.fromEntries(Object.entries(calls).map(([protocol, all]) => [protocol, Object.keys(all)]))));
  for await (const line of require('node:readline').createInterface({ input: process.stdin }))
    console.log(await attempt(...line.split('\t')));
  process.exit();
})();
