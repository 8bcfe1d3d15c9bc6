// Braid, Apache-2.0.
//
// rhea, over TCP and over a WebSocket: credit by hand, a selector, outcomes, transactions, and its reconnecting
// and resuming behind kill -9.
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

/** All that the queue has for another receiver. */
async function rest(connection, address) {
  const came = [];
  const receiver = connection.open_receiver({ source: address, credit_window: 0 });
  receiver.on('message', ({ message }) => came.push(message.body));
  receiver.add_credit(100);
  receiver.drain_credit();
  await once(receiver, 'receiver_drained');
  return came;
}

const { types } = rhea;
const described = (code, ...fields) => types.described(types.wrap_ulong(code), types.wrap_list(fields));
// Fields of a transfer and of an attach that rhea leaves empty, and cannot wrap.
const [STATE, UNSETTLED] = [7, 7];
const ACCEPTED = rhea.message.accepted().described();

test('a transaction is rolled back, and one is committed', async () => {
  // rhea has no calls for them, but takes any target, body and state.
  const connection = connect();
  const [from, to] = [unique('from'), unique('to')];
  await send(connection.open_sender(from), { body: 'in' });
  const coordinator = connection.open_sender();
  coordinator.local.attach.target = described(0x30);
  const control = async (request) => {
    await eventually(() => coordinator.sendable(), 'credit');
    const body = new types.Writer();
    body.write_bytes(Buffer.from([0, 0x53, 0x77])); // amqp-value: rhea would put that in place of the request's descriptor
    body.write(request);
    const delivery = coordinator.send(body.toBuffer(), undefined, 0);
    await eventually(() => delivery.remote_settled, 'the answer');
    return delivery.remote_state;
  };
  const sender = connection.open_sender({ target: to, snd_settle_mode: 1 });
  const receiver = connection.open_receiver({ source: from, credit_window: 0, autoaccept: false });
  let transaction;
  const output = sender.session.output.bind(sender.session);
  sender.session.output = (frame, payload) => {
    if (payload && frame.handle === sender.local.handle) frame.value[STATE] = described(0x34, transaction);
    output(frame, payload);
  };
  for (const fails of [true, false]) {
    transaction = (await control(described(0x31))).value[0];
    receiver.add_credit(1);
    const [{ delivery, message }] = await once(receiver, 'message');
    delivery.update(true, described(0x34, transaction, ACCEPTED));
    sender.send({ body: `${message.body} ${message.delivery_count}` });
    await new Promise(setImmediate); // rhea would write the discharge before the outcome
    assert.equal((await control(described(0x32, transaction, fails))).constructor.composite_type, 'accepted');
  }
  receiver.close();
  assert.deepEqual([await rest(connection, from), await rest(connection, to)], [[], ['in 1']]);
});

test('a receiver resumes behind kill -9 with the outcome that it could not tell', async () => {
  const [before, address] = [connect({ reconnect: false }), unique('queue')];
  const sender = before.open_sender(address);
  for (const body of ['done', 'not done']) await send(sender, { body });
  const [{ delivery }] = await once(before.open_receiver({ name: 'mine', source: address, autoaccept: false }), 'message');
  await order('crash');
  const connection = connect();
  const resumed = connection.open_receiver({ name: 'mine', source: address, credit_window: 0 });
  resumed.local.attach.value[UNSETTLED] = types.Map32([types.wrap_binary(delivery.tag), ACCEPTED]);
  await once(resumed, 'receiver_open');
  assert.deepEqual(await rest(connection, address), ['not done']);
});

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
