// Braid, Apache-2.0.
//
// A consumer of kafkajs with its default settings, for python/cluster_cuts_test.py. It learns of the brokers, joins its
// group at the first input, and ends well with the first record.
'use strict';
const { Kafka, logLevel } = require('kafkajs');
const { once } = require('node:events');

async function main() {
  const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'joiner' });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (payload.restart) return;
    console.error(payload.error);
    process.exit(1);
  });
  await consumer.connect();
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true });
  console.log('knows the brokers');
  await once(process.stdin, 'data');
  await consumer.run({ eachMessage: async () => process.exit(0) });
}

process.exitCode = 1;
main();
