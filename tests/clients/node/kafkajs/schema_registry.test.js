// Braid, Apache-2.0.
'use strict';
const assert = require('node:assert/strict');
const { SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry');
const { test, unique, host, port, order } = require('support');
const { withProducer, createTopic, read } = require('./client');

/** One that remembers nothing. */
const registry = () => new SchemaRegistry({ host: `http://${host}:${port('HTTP')}`, retry: { retries: 0 } });

const avro = (name, fields) => JSON.stringify({ type: 'record', namespace: 'shop', name, fields });
const json = ($id, properties) => JSON.stringify({ $id, type: 'object', additionalProperties: false, properties });
const proto = (text) => `syntax = "proto3"; package shop; ${text}`;

// An address, and an order that refers to it: as it is first, with one more field, and with a field of another type.
const languages = {
  [SchemaType.AVRO]: {
    name: 'shop.Address',
    address: avro('Address', [{ name: 'city', type: 'string' }]),
    orders: [
      [{ name: 'count', type: 'int' }],
      [{ name: 'count', type: 'int' }, { name: 'note', type: 'string', default: '' }],
      [{ name: 'count', type: 'string' }],
    ].map((fields) => avro('Order', [{ name: 'to', type: 'shop.Address' }, ...fields])),
  },
  [SchemaType.JSON]: {
    name: 'https://shop.example/address',
    address: json('https://shop.example/address', { city: { type: 'string' } }),
    orders: [
      { count: { type: 'integer' } },
      { count: { type: 'integer' }, note: { type: 'string' } },
      { count: { type: 'string' }, note: { type: 'string' } },
    ].map((more) => json('https://shop.example/order', { to: { $ref: 'address' }, ...more })),
  },
  [SchemaType.PROTOBUF]: {
    name: 'address.proto',
    address: proto('message Address { string city = 1; }'),
    orders: ['int32 count = 2;', 'int32 count = 2; string note = 3;', 'string count = 2;'].map((fields) =>
      proto(`import "address.proto"; message Order { Address to = 1; ${fields} }`),
    ),
  },
};

test('records of all three languages, with references, are decoded after kill -9', async () => {
  const topic = unique('registry');
  const value = { to: { city: 'Oslo' }, count: 3 };
  const messages = [];
  const latest = {};
  for (const [type, { name, address, orders }] of Object.entries(languages)) {
    const subject = `${topic}-${type}`;
    await registry().register({ type, schema: address }, { subject: `${subject}-address` });
    const references = [{ name, subject: `${subject}-address`, version: 1 }];
    const register = (schema) => registry().register({ type, schema, references }, { subject });

    const first = await register(orders[0]);
    assert.equal((await register(orders[0])).id, first.id);
    latest[subject] = (await register(orders[1])).id;
    assert.notEqual(latest[subject], first.id);
    await assert.rejects(register(orders[2]), (error) => error.status === 409 && /count/.test(error.message));
    assert.equal(await registry().getRegistryId(subject, 1), first.id);
    messages.push({ value: await registry().encode(first.id, value) });
  }
  assert.equal(
    await registry().getRegistryIdBySchema(`${topic}-AVRO-address`, { type: SchemaType.AVRO, schema: languages.AVRO.address }),
    await registry().getLatestSchemaId(`${topic}-AVRO-address`),
  );
  await createTopic(topic);
  await withProducer({}, (producer) => producer.send({ topic, messages }));

  await order('crash');
  for (const message of await read(topic, messages.length))
    assert.deepEqual(JSON.parse(JSON.stringify(await registry().decode(message.value))), value);
  for (const [subject, id] of Object.entries(latest)) assert.equal(await registry().getLatestSchemaId(subject), id);
});
