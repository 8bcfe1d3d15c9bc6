// Braid, Apache-2.0.
//
// A broker with something in it: real clients of all three protocols, at work in a small plant.
'use strict';
const net = require('node:net');
const amqplib = require('amqplib');
const { Kafka, Partitioners, logLevel } = require('kafkajs');
const mqtt = require('mqtt');
const { bootstrap, host, port } = require('support');
const { api, PASSWORD } = require('./browser');

const login = { username: 'admin', password: PASSWORD };
const device = (clientId, more) =>
  mqtt.connectAsync({ host, port: port('MQTT'), ...login, clientId, protocolVersion: 5, reconnectPeriod: 0, ...more });

/** A connection of AMQP 1.0 with one link to `address`, in the few frames that this takes. */
function sender(container, link, address) {
  const text = (code, value) => [code, value.length, ...Buffer.from(value)];
  const list = (code, ...fields) => [0, 0x53, code, 0xc0, fields.flat().length + 1, fields.length, ...fields.flat()];
  const frame = (type, body) => [0, 0, 0, body.length + 8, 2, type, 0, 0, ...body];
  const [NULL, FALSE, ZERO] = [0x40, 0x42, 0x43];
  const target = list(0x29, text(0xa1, address));
  const socket = net.connect(port('AMQP'), host).resume();
  const frames = [
    [...Buffer.from('AMQP'), 3, 1, 0, 0],
    frame(1, list(0x41, text(0xa3, 'PLAIN'), text(0xa0, `\0admin\0${PASSWORD}`))),
    [...Buffer.from('AMQP'), 0, 1, 0, 0],
    frame(0, list(0x10, text(0xa1, container))),
    frame(0, list(0x11, NULL, ZERO, ZERO, ZERO)),
    frame(0, list(0x12, text(0xa1, link), ZERO, FALSE, NULL, NULL, NULL, target, NULL, NULL, ZERO)),
  ];
  socket.write(Buffer.from(frames.flat()));
  return socket;
}

async function plant() {
  const kafka = new Kafka({
    brokers: [bootstrap],
    clientId: 'shop',
    connectionTimeout: 30000,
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
  // The broker is its own cloud, so that it has a link and a site.
  await api('POST', '/api/v1/links', {
    name: 'loop',
    to: `http://${host}:${port('HTTP')}`,
    site: 'plant-7',
    user: login.username,
    password: PASSWORD,
    pull: ['archived-orders'],
    rename: { 'archived-orders': 'orders' },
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

module.exports = { plant, device, sender };
