// Braid, Apache-2.0.
//
// Azure's Service Bus client, pointed here as it is at Azure's emulator.
'use strict';
const assert = require('node:assert/strict');
const { ServiceBusClient } = require('@azure/service-bus');
const { test, opened, host, port, unique } = require('support');

test('sends alone and in batches; completes, abandons, and receives without a lock', async () => {
  const client = new ServiceBusClient(
    `Endpoint=sb://${host}:${port('AMQP')};SharedAccessKeyName=any;SharedAccessKey=any;UseDevelopmentEmulator=true`,
    { retryOptions: { maxRetries: 0 } },
  );
  opened(() => client.close());
  const queue = unique('queue');
  const sender = client.createSender(queue);
  await sender.sendMessages({ body: { n: 0 }, subject: 'alone', applicationProperties: { a: 1 } });
  await sender.sendMessages([{ body: { n: 1 } }, { body: { n: 2 } }]);
  const receiver = client.createReceiver(queue, { maxAutoLockRenewalDurationInMs: 0 });
  const came = await receiver.receiveMessages(3);
  assert.deepEqual(came.map(({ body }) => body.n), [0, 1, 2]);
  assert.deepEqual([came[0].subject, came[0].applicationProperties], ['alone', { a: 1 }]);
  await receiver.completeMessage(came[0]);
  await receiver.abandonMessage(came[1]);
  await receiver.deadLetterMessage(came[2]);
  await receiver.close();
  const rest = await client.createReceiver(queue, { receiveMode: 'receiveAndDelete' }).receiveMessages(5, { maxWaitTimeInMs: 1000 });
  assert.deepEqual(rest.map(({ body }) => body.n), [1]);
});
