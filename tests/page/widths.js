// Braid, Apache-2.0.
//
// Every view with long names and errors: at each width, and by keyboard.
'use strict';
const assert = require('node:assert/strict');
const { api, PASSWORD } = require('./browser');
const { device } = require('./plant');
const { SECTIONS, VIEWS } = require('./views');

const TOPIC = 'factory.hamburg.line-07.packaging.vibration-and-temperature.readings.v2';
const QUEUE = 'invoices.awaiting-approval-by-regional-accounting.retry-after-five-minutes';
const CLIENT = 'gateway-8f14e45f-ceea-467a-9575-2c6e1a3b7d90.hall-c.hamburg.example';
const RULE = `name: vibration-above-the-limit-of-the-packaging-line
sql: SELECT payload.rms AS rms FROM "$topic/${TOPIC}" WHERE payload.rms > 7.1
actions:
  - publish: {name: "sensors/alarms/packaging/\${clientid}"}
`;
const CONNECTOR = `name: maintenance-tickets-for-the-regional-service-desk
type: webhook
url: http://127.0.0.1:1/api/v2/organizations/hamburg/tickets
from.topics: ${TOPIC}
`;

/** Returns the addresses of the things that it has made, and a function that removes them. */
async function addLongNames({ admin, channel, producer }) {
  await api('POST', '/api/v1/topics', { name: TOPIC, partitions: 12 });
  const value = JSON.stringify({ rms: 3.4, spectrum: Array.from({ length: 60 }, (_, at) => at / 8) });
  await producer.send({ topic: TOPIC, messages: [{ key: CLIENT, value, headers: { traceparent: '0af7'.repeat(14) } }] });
  await admin.setOffsets({ groupId: `${TOPIC}.archiver`, topic: TOPIC, partitions: [{ partition: 11, offset: '0' }] });
  await channel.assertExchange('documents', 'headers');
  await channel.assertQueue(QUEUE, { deadLetterExchange: 'documents', messageTtl: 300_000 });
  await channel.bindQueue(QUEUE, 'documents', '', { 'x-match': 'all', department: 'regional-accounting', version: 2 });
  const definition = { 'max-length': 1_000_000, 'dead-letter-exchange': 'documents', overflow: 'reject-publish' };
  await api('PUT', '/api/policies/%2F/limits-of-invoices', { pattern: '^invoices\\.(awaiting|rejected)-', definition });
  await api('POST', '/api/v1/users', { name: CLIENT, password: PASSWORD, roles: ['gateways', 'packaging-line'] });
  const acl = { effect: 'allow', subject: `user:${CLIENT}`, verb: 'write', resource: `topic:${TOPIC}`, from: '127.0.0.0/8' };
  await api('POST', '/api/v1/rules', { add: [acl] });
  const gateway = await device(CLIENT, { username: CLIENT });
  const [{ name: rule }] = (await api('POST', '/ext/rules/v1/apply', { text: RULE })).rules;
  const [{ name: connector }] = (await api('POST', '/ext/connect/v1/apply', { text: CONNECTOR })).connectors;
  const [{ id }] = (await api('GET', '/api/v1/clients?search=gateway-8f')).clients;
  return {
    addresses: [
      `topics?name=${TOPIC}`,
      `data?topic=${TOPIC}`,
      `groups?name=${TOPIC}.archiver`,
      `queues?name=${QUEUE}`,
      'exchanges?name=documents',
      `rules?name=${rule}`,
      `connectors?name=${connector}`,
      `clients?id=${id}`,
    ],
    async remove() {
      await gateway.endAsync();
      const paths = [`ext/rules/v1/rules/${rule}`, `ext/connect/v1/connectors/${connector}`, `api/v1/users/${CLIENT}`];
      for (const path of [...paths, 'api/policies/%2F/limits-of-invoices']) await api('DELETE', `/${path}`);
    },
  };
}

/** Presses Tab until the end of the view, and returns the controls that never had the focus. */
async function findUnreached(tab) {
  const controls = await tab.page.evaluateHandle(() => {
    const { document } = globalThis;
    const all = [...document.querySelectorAll('main *')].filter(
      (each) => each.matches('a[href], button, input, select, textarea') || (each.onclick && !each.querySelector('button')),
    );
    const left = new Set(all.filter((each) => each.checkVisibility() && !each.disabled));
    document.querySelector('main').addEventListener('focusin', ({ target }) => left.delete(target));
    document.querySelector('main').focus();
    return left;
  });
  const leftOver = () => controls.evaluate((left) => [...left].filter((each) => each.isConnected).map((each) => each.outerHTML));
  for (let left = await leftOver(), before = Infinity; left.length > 0 && left.length < before; left = await leftOver()) {
    before = left.length;
    for (let presses = 0; presses < before + 5; ++presses) await tab.page.keyboard.press('Tab');
  }
  return leftOver();
}

async function showsAllAtEachWidth(tab, clients) {
  const { addresses, remove } = await addLongNames(clients);
  const faults = [];
  try {
    for (const address of new Set([...SECTIONS, ...Object.keys(VIEWS), ...addresses])) {
      await tab.visit(address);
      if (address.startsWith('data?')) await tab.page.locator('.rows tbody tr').first().click();
      for (const look of ['narrow-light', 'tablet', 'small', 'laptop']) {
        await tab.look(look);
        await tab.isSound(address).catch((error) => faults.push(`${look}: ${JSON.stringify(error.actual)}`));
      }
      for (const each of await findUnreached(tab)) faults.push(`${address}: the keyboard does not reach ${each}`);
    }
    assert.ok(faults.length === 0, faults.join('\n'));
  } finally {
    await tab.look('wide');
    await remove();
  }
}

module.exports = { showsAllAtEachWidth };
