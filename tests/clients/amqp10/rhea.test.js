// Braid, Apache-2.0.
//
// rhea, over TCP and over a WebSocket: credit by hand, a selector, outcomes, and its reconnecting behind kill -9.
'use strict';
const assert = require('node:assert/strict');
const { once } = require('node:events');
const rhea = require('rhea');
const WebSocket = require('ws');
const { test, opened, host, port, unique, eventually, order } = require('support');

function connect(options) {
  const connection = rhea.create_container().connect({ host, port: port('AMQP'), ...options });
  connection.on('disconnected', () => {});
  opened(() => connection.close());
  return connection;
}

async function send(sender, message) {
  await eventually(() => sender.sendable(), 'credit');
  sender.send({ durable: true, ...message });
  await once(sender, 'accepted');
}

const transports = {
  TCP: {},
  WebSocket: { connection_details: rhea.websocket_connect(WebSocket)(`ws://${host}:${port('AMQP')}/any`, ['binary', 'amqp']) },
};
for (const [name, options] of Object.entries(transports)) {
  test(`${name}: a selector, credit and outcomes`, async () => {
    const connection = connect(options);
    const address = unique('queue');
    const sender = connection.open_sender(address);
    for (let n = 0; n < 6; n++) await send(sender, { body: 'x'.repeat(200000), application_properties: { n } });
    const source = { address, filter: rhea.filter.selector('n >= 3') };
    const receiver = connection.open_receiver({ source, credit_window: 0, autoaccept: false });
    const came = [];
    receiver.on('message', (context) => came.push(context));
    const seen = () => came.map(({ message }) => [message.application_properties.n, message.delivery_count, message.body.length]);
    receiver.add_credit(2);
    await eventually(() => came.length === 2, 'two messages');
    came[0].delivery.modified({ delivery_failed: true });
    await send(sender, { body: 'not selected' });
    came[1].delivery.accept();
    receiver.add_credit(10);
    receiver.drain_credit();
    await once(receiver, 'receiver_drained');
    assert.deepEqual(seen(), [[3, 0, 200000], [4, 0, 200000], [3, 1, 200000], [5, 0, 200000]]);
  });
}

test('links are attached again behind kill -9, and what was unsettled comes again', async () => {
  const connection = connect({ reconnect: 50 });
  const address = unique('queue');
  const came = [];
  connection.open_receiver({ source: address, autoaccept: false }).on('message', ({ message }) => came.push(message.body));
  const sender = connection.open_sender(address);
  await send(sender, { body: 'before' });
  await eventually(() => came.length === 1, 'the message');
  await order('crash');
  await eventually(() => came.length === 2, 'the message again');
  await send(sender, { body: 'behind' });
  await eventually(() => came.length === 3, 'the next');
  assert.deepEqual(came, ['before', 'before', 'behind']);
});
