// Braid, Apache-2.0.
//
// Azure's Service Bus client, pointed here as it is at Azure's emulator.
'use strict';
const assert = require('node:assert/strict');
const { ServiceBusClient } = require('@azure/service-bus');
const { test, opened, host, port, unique, order } = require('support');

function connect(retryOptions) {
  const client = new ServiceBusClient(
    `Endpoint=sb://${host}:${port('AMQP')};SharedAccessKeyName=any;SharedAccessKey=any;UseDevelopmentEmulator=true`,
    { retryOptions },
  );
  opened(() => client.close());
  return client;
}

/** One at a time: for more the client waits a second only. */
async function receive(receiver, count) {
  const came = [];
  while (came.length < count) came.push(...(await receiver.receiveMessages(1)));
  return came;
}

const numbers = (messages) => messages.map(({ body }) => body.n);
const LOCKING = { maxAutoLockRenewalDurationInMs: 0 };

test('sends alone and in batches; completes, abandons, and receives without a lock, as many as it asks for', async () => {
  const client = connect({ maxRetries: 0 });
  const queue = unique('queue');
  const sender = client.createSender(queue);
  await sender.sendMessages({ body: { n: 0 }, subject: 'alone', applicationProperties: { a: 1 } });
  await sender.sendMessages([1, 2, 3].map((n) => ({ body: { n } })));
  const receiver = client.createReceiver(queue, LOCKING);
  const came = await receive(receiver, 3);
  assert.deepEqual(numbers(came), [0, 1, 2]);
  assert.deepEqual([came[0].subject, came[0].applicationProperties], ['alone', { a: 1 }]);
  const other = client.createReceiver(queue, { receiveMode: 'receiveAndDelete' });
  assert.deepEqual(numbers(await receive(other, 1)), [3]);
  await receiver.completeMessage(came[0]);
  await receiver.abandonMessage(came[1]);
  await receiver.deadLetterMessage(came[2]);
  await receiver.close();
  await sender.sendMessages({ body: { n: 4 } });
  assert.deepEqual(numbers(await receive(other, 2)), [1, 4]);
});

test('sender and receiver go on behind kill -9, and what was not completed comes again', async () => {
  const client = connect({ maxRetries: 100, retryDelayInMs: 100 });
  const queue = unique('queue');
  const [sender, receiver] = [client.createSender(queue), client.createReceiver(queue, LOCKING)];
  await sender.sendMessages([{ body: { n: 0 } }, { body: { n: 1 } }]);
  await receiver.completeMessage((await receive(receiver, 2))[0]);
  await order('crash');
  await sender.sendMessages({ body: { n: 2 } });
  assert.deepEqual(numbers(await receive(receiver, 2)), [1, 2]);
});
