// Braid, Apache-2.0.
//
// A broker with something in it: real clients of all three protocols, at work in a small plant.
'use strict';
const amqplib = require('amqplib');
const { Kafka, Partitioners, logLevel } = require('kafkajs');
const mqtt = require('mqtt');
const { bootstrap, host, port } = require('support');
const { api, PASSWORD } = require('./browser');

const login = { username: 'admin', password: PASSWORD };
const device = (clientId, more) =>
  mqtt.connectAsync({ host, port: port('MQTT'), ...login, clientId, protocolVersion: 5, reconnectPeriod: 0, ...more });

async function plant() {
  const kafka = new Kafka({
    brokers: [bootstrap],
    clientId: 'shop',
    sasl: { mechanism: 'plain', ...login },
    logLevel: logLevel.NOTHING,
  });
  const producer = kafka.producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    idempotent: true,
    retry: { retries: 3 },
  });
  const admin = kafka.admin();
  const amqp = await amqplib.connect({ hostname: host, port: port('AMQP'), ...login });
  const channel = await amqp.createConfirmChannel();
  const sensor = await device('sensor-0412');
  await Promise.all([producer.connect(), admin.connect()]);

  await api('POST', '/api/v1/topics', { name: 'sensors', partitions: 3 });
  await api('POST', '/api/v1/topics', { name: 'orders', partitions: 1 });
  await api('POST', '/api/v1/users', { name: 'watcher', password: PASSWORD, roles: ['monitoring'] });
  await api('POST', '/api/v1/users', { name: 'analyst', password: PASSWORD });
  await api('POST', '/api/v1/rules', {
    add: ['watcher', 'analyst'].map((user) => ({
      effect: 'allow',
      subject: `user:${user}`,
      verb: 'read',
      resource: 'topic:orders',
    })),
  });

  const away = await device('display-hall', { properties: { sessionExpiryInterval: 86400 } });
  await away.subscribeAsync('sensors/hall/#', { qos: 1 });
  await away.endAsync();
  for (const [room, celsius] of [
    ['kitchen', 22.5],
    ['cellar', 11],
    ['hall', 19.25],
  ])
    await sensor.publishAsync(`sensors/${room}/temperature`, JSON.stringify({ celsius }), {
      qos: 1,
      retain: true,
      properties: { userProperties: { unit: 'C' } },
    });

  await producer.send({
    topic: 'orders',
    messages: Array.from({ length: 120 }, (_, at) => ({
      key: `order-${at}`,
      value: `{"id":${at},"total":${at * 7}.50}`,
    })),
  });
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '20' }] });

  await channel.assertExchange('images', 'direct');
  await channel.assertQueue('resize.dead');
  await channel.assertQueue('resize', { deadLetterExchange: '', deadLetterRoutingKey: 'resize.dead' });
  await channel.bindQueue('resize', 'images', 'uploaded');
  for (const image of [1, 2, 3]) {
    channel.publish('images', 'uploaded', Buffer.from(`{"image":${image}}`), {
      contentType: 'application/json',
      persistent: true,
    });
    await channel.waitForConfirms();
    channel.reject(await channel.get('resize'), false);
  }

  const end = () =>
    Promise.allSettled([producer.disconnect(), admin.disconnect(), amqp.close(), sensor.endAsync(true)]);
  amqp.on('error', () => {}); // the broker is restarted under it
  return { producer, admin, channel, sensor, end };
}

module.exports = { plant, device };
