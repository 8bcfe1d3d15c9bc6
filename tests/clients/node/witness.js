// Braid, Apache-2.0.
//
// kafkajs with its default settings, while python/cluster_load.py does harm to the nodes: a producer, an idempotent one, and
// a group that reads both. A line for each step until the input ends; then it fails unless the group has read all, and
// those of the idempotent producer at one offset each.
'use strict';
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const { Kafka, logLevel } = require('kafkajs');
const { setTimeout: sleep } = require('node:timers/promises');

const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.NOTHING });
const read = { kafkajs: new Set(), 'kafkajs-once': new Set() };
const partitions = Number(process.argv[4]);
let over = false;

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function consume() {
  const consumer = kafka.consumer({ groupId: 'kafkajs' });
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error));  // else it ends without a word
  await consumer.connect();
  await consumer.subscribe({ topics: Object.keys(read), fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => {
      const number = Number(message.value);
      read[topic].add(number);
      if (topic !== 'kafkajs-once') return;
      if (number !== message.offset * partitions + partition) fail(`${number} is at ${message.offset} of partition ${partition}`);
      console.log(`reads ${number}`);
    },
  });
}

async function produce(topic, step, settings) {
  const producer = kafka.producer(settings);
  await producer.connect();
  let sent = 0;
  for (; !over; await sleep(2 * process.argv[3])) {
    const record = { topic, messages: [{ partition: sent % partitions, value: String(sent) }] };
    // Its five tries last nine seconds, which a busy machine may take to start a node. Only the long form insists.
    const send = () => producer.send(record).catch((error) => (
      error.name === 'KafkaJSNumberOfRetriesExceeded' && !process.env.BRAID_LONG ? send() : fail(error)));
    await send();
    console.log(`${step} ${sent++}`);
  }
  for (let rounds = 900; read[topic].size < sent; await sleep(100)) {
    if (--rounds === 0) fail(`${topic}: sent ${sent}, read ${read[topic].size}`);
  }
}

process.stdin.on('end', () => { over = true; }).resume();
Promise.all([consume(), produce('kafkajs', 'sends'), produce('kafkajs-once', 'sends once', { idempotent: true })])
  .then(() => process.exit(0), fail);
