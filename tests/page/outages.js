// Braid, Apache-2.0.
//
// The console on three nodes with a log-in, while leaders move, nodes are drained or frozen, and the majority is lost.
'use strict';
const assert = require('node:assert/strict');
const amqplib = require('amqplib');
const { eventually, host } = require('support');
const { api: apiAt, PASSWORD } = require('./browser');

/** Runs `work` while the leaders of shard 0 and of the shards in `shards` keep moving. */
async function duringLeaderMoves(nodes, shards, work) {
  let isOver = false;
  let moves = 0;
  const mover = (async () => {
    for (let node = 2; !isOver; node = (node % 3) + 1, ++moves)
      for (const shard of [0, ...shards]) await nodes.braid('shard', 'move', `${shard}`, `${node}`);
  })();
  try {
    const before = moves;
    await work();
    await eventually(() => moves > before, 'a move');
  } finally {
    isOver = true;
    await mover;
  }
}

/** Confirms the open dialog. Returns its outcome, or null if it has failed because a leader has moved. */
async function confirm(tab, verb) {
  await tab.press(verb);
  await tab.loaded();
  const [problem] = await tab.texts('dialog form > div > .problem');
  return problem ? null : (await tab.texts('.notices'))[0];
}

async function changesDuringMoves(tab, nodes) {
  const api = (method, path, body) => apiAt(method, path, body, nodes.origin);
  const connection = await amqplib.connect({ hostname: host, port: nodes.amqpPort, username: 'admin', password: PASSWORD });
  const channel = await connection.createConfirmChannel();
  for (const queue of ['parked', 'resumed']) await channel.assertQueue(queue);
  for (let at = 0; at < 200; ++at) channel.sendToQueue('parked', Buffer.from(`${at}`), { persistent: true });
  await channel.waitForConfirms();
  await api('POST', '/api/v1/topics', { name: 'meter', partitions: 1 });
  for (let at = 0; at < 9; ++at) await api('POST', '/api/v1/topics/meter/messages', { value: '{"t":1}' });
  await api('POST', '/api/v1/groups/reader/seek', { to: 'start', topic: 'meter' });
  const shards = [(await api('GET', '/api/queues/%2F/parked')).shard, (await api('GET', '/api/v1/groups/reader')).shard];

  await duringLeaderMoves(nodes, shards, async () => {
    await tab.visit('queues?name=parked');
    await eventually(async () => {
      await tab.page.keyboard.press('Escape');
      await tab.press('Redrive');
      await tab.enter({ 'To the queue': 'resumed' });
      await tab.page.locator('.preview').getByText(/^resumed$|Nothing would/).or(tab.page.locator('.preview .problem')).waitFor();
      if (await tab.page.locator('dialog .primary').isEnabled()) await confirm(tab, 'Redrive');
      return (await api('GET', '/api/queues/%2F/parked')).messages === 0;
    }, 'an empty queue');
    await tab.page.keyboard.press('Escape');

    await tab.visit('groups?name=reader');
    await tab.press('Move offsets');
    await eventually(async () => {
      await tab.enter({ To: '7' });
      await tab.page.locator('dialog .primary:enabled, .preview .problem').first().waitFor();
      return (await tab.page.locator('dialog .primary').isEnabled()) && confirm(tab, 'Move');
    }, 'moved offsets');

    await tab.visit('connectors?view=new&type=webhook');
    await tab.enter({ 'url (required)': `http://${host}:1`, 'from.topics': 'meter' });
    await tab.press('Apply');
    // An answer can be lost with its leader. The next attempt then finds the connector.
    await eventually(async () => (await confirm(tab, 'Apply')) || /already/.test(await tab.texts('.problem')), 'a connector');
  });

  const resumed = new Set();
  for (let message; (message = await channel.get('resumed', { noAck: true })); ) resumed.add(`${message.content}`);
  assert.equal(resumed.size, 200);
  assert.equal((await api('GET', '/api/v1/groups/reader')).offsets[0].committed, 7);
  assert.equal((await api('GET', '/ext/connect/v1/connectors/webhook')).settings['from.topics'], 'meter');
  await api('DELETE', '/ext/connect/v1/connectors/webhook');
  await connection.close();
  await nodes.braid('cluster', 'rebalance');
}

async function statesConsequences(tab, nodes) {
  await tab.visit('cluster');
  const open = (node, name) => tab.page.getByRole('button', { name, exact: true }).nth(node).click();
  await open(2, 'Remove');
  await tab.sees('the cluster survives no failure of a node', 'dialog');
  await tab.press('Cancel');
  await open(2, 'Drain');
  await tab.sees('Its MQTT and AMQP clients are disconnected', 'dialog');
  await tab.press('Drain');
  await tab.sees(/^drained$/);
  await open(1, 'Drain');
  await tab.sees('The drain cannot finish', 'dialog');
  await tab.press('Drain');
  await tab.sees('catalog needs its vote', 'tbody');
  await tab.sees('Unhealthy', '.top');
  for (const look of ['narrow', 'tablet', 'small', 'laptop', 'wide']) {
    await tab.look(look);
    await tab.isSound('a blocked drain');
  }
  for (const node of ['2', '3']) await nodes.braid('node', 'undrain', node);
  await tab.sees(/^Healthy/, '.top');
}

async function showsNoFalsePeak(tab, nodes) {
  const api = (...request) => apiAt(...request, nodes.origins[2]);
  for (let at = 0; at < 300; ++at) await api('POST', '/api/v1/mqtt/messages', { name: 'a', value: '', qos: 0 });
  await tab.visit('overview');
  const rates = async () => (await tab.texts('.rates dd')).join();
  await eventually(async () => /^(0,?)+$/.test(await rates()), 'no traffic');
  nodes.signal(3, 'SIGSTOP');
  await tab.sees('node 3 does not answer');
  nodes.signal(3, 'SIGCONT');
  await eventually(async () => {
    assert.match(await rates(), /^([0–],?)+$/);
    return /^(0,?)+$/.test(await rates()) && !/does not answer/.test(await tab.texts('main'));
  }, 'all nodes');
}

async function opensWithoutMajority(tab, nodes) {
  for (const node of [2, 3]) nodes.signal(node, 'SIGKILL');
  await tab.sees('cannot reach a majority');
  await tab.reload(nodes.origin);
  await tab.sees('braid cluster recover --help');
  await tab.page.context().clearCookies();
  await tab.reload(nodes.origin);
  await tab.logIn('admin');
  await tab.sees('Nodes 2, 3 are down.');
}

module.exports = { changesDuringMoves, opensWithoutMajority, showsNoFalsePeak, statesConsequences };
