// Braid, Apache-2.0.
'use strict';
const assert = require('node:assert/strict');
const { test, unique } = require('support');
const { withProducer, withAdmin, createTopic, read } = require('./client');

test('a transaction with records and offsets counts when it is committed', async () => {
  const topic = unique('txn');
  const group = unique('group');
  await createTopic(topic);
  await withProducer({ transactionalId: unique('id'), maxInFlightRequests: 1, idempotent: true }, async (producer) => {
    for (const [i, end] of ['abort', 'commit', 'abort', 'commit', 'abort'].entries()) {
      const transaction = await producer.transaction();
      await transaction.send({ topic, messages: [{ value: `${i}` }] });
      await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: [{ partition: 0, offset: `${i}` }] }] });
      await transaction[end]();
    }
  });
  assert.deepEqual((await read(topic, 2)).map(({ value }) => `${value}`), ['1', '3']);
  const [{ partitions }] = await withAdmin((admin) => admin.fetchOffsets({ groupId: group, topics: [topic] }));
  assert.equal(partitions[0].offset, '3');
});
