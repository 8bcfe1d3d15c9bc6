// Braid, Apache-2.0.
//
// kafkajs with its default settings, while python/cluster_load.py does harm to the nodes: a producer, and a group that reads it.
// A line for each acknowledgement until the input ends; then it fails unless the group has read them all. Its producer
// is not idempotent by default, so some may be there twice.
'use strict';
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const { Kafka, logLevel } = require('kafkajs');
const { setTimeout: sleep } = require('node:timers/promises');

async function main() {
  const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.NOTHING });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'kafkajs' })];
  const read = new Set();
  let over = false;
  process.stdin.on('end', () => { over = true; }).resume();
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topic: 'kafkajs', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => read.add(Number(message.value)) });
  let sent = 0;
  for (; !over; await sleep(20)) {
    await producer.send({ topic: 'kafkajs', messages: [{ value: String(sent) }] });
    console.log(sent++);
  }
  for (let rounds = 900; read.size < sent; await sleep(100)) {
    if (--rounds === 0) throw new Error(`sent ${sent}, read ${read.size}`);
  }
  process.exit(0);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
