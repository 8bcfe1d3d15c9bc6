// Braid, Apache-2.0.
//
// The clients of JavaScript over TLS, each with a message of many records.
'use strict';
const assert = require('node:assert/strict');
const { randomBytes } = require('node:crypto');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const amqp = require('amqplib');
const { Kafka, logLevel } = require('kafkajs');
const mqtt = require('mqtt');
const { test, opened, port, unique, eventually } = require('support');

require('node:dns').setDefaultResultOrder('ipv4first');
const ca = readFileSync(process.env.BRAID_CA);
const payload = randomBytes(500000);

for (const url of [`mqtts://localhost:${port('MQTT_TLS')}`, `wss://localhost:${port('HTTP_TLS')}/mqtt`])
  test(`MQTT.js over ${url.split(':')[0]}`, async () => {
    const client = await mqtt.connectAsync(url, { ca, protocolVersion: 5, reconnectPeriod: 0 });
    opened(() => client.endAsync(true));
    const topic = unique('tls');
    await client.subscribeAsync(topic, { qos: 1 });
    const [[, received]] = await Promise.all([once(client, 'message'), client.publishAsync(topic, payload, { qos: 1 })]);
    assert.ok(received.equals(payload));
  });

test('kafkajs produces, and consumes in a group', async () => {
  const kafka = new Kafka({
    brokers: [`localhost:${port('KAFKA_TLS')}`], ssl: { ca }, connectionTimeout: 30000, logLevel: logLevel.NOTHING,
  });
  const topic = unique('tls');
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  for (const client of [producer, consumer]) {
    opened(() => client.disconnect());
    await client.connect();
  }
  await producer.send({ topic, messages: [{ value: payload }] });
  await consumer.subscribe({ topic, fromBeginning: true });
  let received;
  await consumer.run({ eachMessage: async ({ message }) => (received = message.value) });
  assert.ok((await eventually(() => received, 'the record')).equals(payload));
});

test('amqplib publishes and gets', async () => {
  const connection = await amqp.connect(`amqps://localhost:${port('AMQP_TLS')}`, { ca });
  opened(() => connection.close());
  const channel = await connection.createConfirmChannel();
  const { queue } = await channel.assertQueue('', { exclusive: true });
  channel.sendToQueue(queue, payload);
  await channel.waitForConfirms();
  assert.ok((await channel.get(queue)).content.equals(payload));
});
