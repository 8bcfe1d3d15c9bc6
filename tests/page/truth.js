// Braid, Apache-2.0.
//
// What a view says is true, and leads somewhere. `page.test.js` runs these.
'use strict';
const assert = require('node:assert/strict');
const { eventually } = require('support');
const { api, PASSWORD } = require('./browser');
const { device } = require('./plant');

async function asUser(tab, user, work) {
  await tab.press('Log out');
  await tab.logIn(user);
  try {
    await work();
  } finally {
    await tab.page.keyboard.press('Escape');
    await tab.press('Log out');
    await tab.logIn('admin');
  }
}

const CHECKS = {
  'the lag of a group covers the partitions in which it has committed nothing': async (tab, { producer, admin }) => {
    await api('POST', '/api/v1/topics', { name: 'halves', partitions: 2 });
    await producer.send({ topic: 'halves', messages: Array.from({ length: 900 }, () => ({ value: 'x', partition: 1 })) });
    await api('POST', '/api/v1/groups/half/seek', { to: 'end', topic: 'halves', partitions: [0] });
    await tab.visit('groups?name=half');
    await tab.sees(/^900$/, '.figures');
    await tab.sees('It has no members');
    await tab.sees(/^nothing$/, 'tbody');
    assert.equal((await api('GET', '/api/v1/groups?search=HALF')).groups[0].lag, 900);
    await eventually(async () => (await tab.texts('.facts dd'))[1] === '0 records/s', 'rates');
    await api('POST', '/api/v1/groups/half/seek', { to: 'start', topic: 'halves' });
    await eventually(async () => {
      await api('POST', '/api/v1/groups/half/seek', { to: '+1' });
      return /no members. Its offsets were moved/.test(await tab.texts('.headline'));
    }, 'the cause');
    await admin.deleteGroups(['half']);
  },

  'a failing rule looks so in its list and in the flow, which leads on to the topic that stores its output': async (
    tab,
    { sensor },
  ) => {
    const text = 'name: odd\nsql: SELECT payload AS p FROM "odd"\nactions: [{publish: {name: "sensors/${p}"}}]\n';
    await api('POST', '/ext/rules/v1/apply', { text });
    for (let count = 0; count < 3; ++count) await sensor.publishAsync('odd', '+', { qos: 1 });
    await tab.visit('rules');
    await tab.sees('failing', 'tbody .bad');
    await tab.visit('flow');
    await tab.page.locator('.flow .rule.bad', { hasText: 'failing' }).waitFor();
    assert.deepEqual(await tab.texts('.flow .topic .name'), ['sensors']);
    assert.equal(await tab.page.locator('.flow path').count(), 3);
    await api('DELETE', '/ext/rules/v1/rules/odd');
  },

  'the test bench tries events and messages for queues': async (tab) => {
    for (const [from, values] of [
      ['$queue/jobs', { Exchange: 'work', 'Routed to the queue': 'jobs' }],
      ['$events/client_connected', { Event: { choice: 'client.connected' } }],
    ]) {
      await tab.visit('rules');
      await tab.visit('rules?view=new');
      await tab.enter({ 'Rule, in YAML': `name: a\nsql: SELECT clientid FROM "${from}"\nactions: [{publish: {name: b}}]` });
      await tab.enter(values);
      await tab.press('Test');
      await tab.loaded();
      assert.match(`${await tab.texts('form [role=status]')}`, /a: 1 row/);
    }
  },

  'a probe names a mistyped topic': async (tab) => {
    await tab.visit('connectors?view=new&type=jsonl');
    await tab.enter({ 'from.topics': 'odrers' });
    await tab.press('Probe');
    await tab.sees('there is no topic odrers', '[role=status]');
    assert.deepEqual(await tab.texts('[role=status] .state'), ['has problems']);
  },

  'a trace names the ACL that keeps a message from a subscriber': async (tab) => {
    await api('POST', '/api/v1/users', { name: 'panel', password: PASSWORD });
    const acl = (effect, filter) => ({ effect, subject: 'user:panel', verb: 'read', resource: `mqtt:${filter}` });
    await api('POST', '/api/v1/rules', { add: [acl('allow', 'doors/#'), acl('deny', 'doors/vault')] });
    const panel = await device('panel', { username: 'panel' });
    await panel.subscribeAsync('doors/#');
    await tab.visit('diagnosis');
    for (const [name, expected] of [
      ['doors/vault', /no.*may not read it.*deny.*doors\/vault/],
      ['doors/hall', /yes.*gets it/i],
    ]) {
      await tab.enter({ 'MQTT topic or routing key': name });
      await tab.press('Trace');
      await tab.sees(name, 'form p');
      assert.match(await tab.page.locator('form tr', { hasText: 'panel' }).textContent(), expected);
    }
    await panel.endAsync();
    await api('PATCH', '/api/v1/users/panel', { disabled: true });
    await tab.visit('access');
    await tab.page.locator('tr', { hasText: 'panel' }).getByText('disabled').waitFor();
  },

  'more retained messages can be loaded, and a search is part of the address': async (tab, { sensor }) => {
    const retain = (value) =>
      Promise.all(Array.from({ length: 70 }, (_, at) => sensor.publishAsync(`lamps/${at}`, value(at), { qos: 1, retain: true })));
    await retain((at) => `lamp ${at}.`);
    await tab.visit('data?mqtt=lamps/%23');
    await tab.press('Load more');
    await eventually(async () => (await tab.texts('.rows tbody tr')).length === 70, 'all rows');
    await tab.enter({ Containing: 'lamp 69.', 'Which messages': { choice: 'Retained' } });
    await tab.sees(/^1 message/);
    await tab.visit((await tab.page.evaluate(() => globalThis.location.hash)).slice(2));
    await tab.page.reload();
    await tab.sees(/^1 message/);
    await tab.reload();
    await retain(() => '');
  },

  'a missing thing is named in words, with a way on': async (tab) => {
    for (const [address, words, way] of [
      ['queues?name=gone', "There is no queue 'gone'.", 'Show all queues'],
      ['exchanges?name=gone', "There is no exchange 'gone'.", 'Show all exchanges'],
      ['topics?name=gone', 'no topic', 'Show all topics'],
      ['groups?name=gone', 'no group', 'Show all groups'],
    ]) {
      await tab.visit(address);
      await tab.sees(words, '.problem');
      await tab.sees(way, '.problem');
      assert.doesNotMatch(`${await tab.texts('.problem')}`, /GET|api\//);
    }
  },

  'who may only read a topic sees its page, and the page does not ask again for what is denied': (tab) =>
    asUser(tab, 'analyst', async () => {
      const denied = [];
      const note = (response) => response.status() === 403 && denied.push(response.url());
      tab.page.on('response', note);
      await tab.visit('topics?name=orders');
      await tab.sees('You may not see the settings of this topic.');
      await tab.isSound('a topic of a reader');
      assert.deepEqual(denied, []);
      await tab.visit('data?topic=orders');
      for (let round = 0; round < 2; ++round) await tab.page.waitForResponse(/api\/v1\/queues/);
      tab.page.off('response', note);
      assert.equal(denied.length, new Set(denied).size);
    }),

  "a tenant's administrator manages its users": async (tab) => {
    await api('POST', '/api/v1/users', { name: 'chief', password: PASSWORD, tenant: 'mill', roles: ['administrator'] });
    await asUser(tab, 'chief', async () => {
      await tab.page.getByRole('link', { name: 'Access' }).click();
      await tab.act('New user', { Name: 'miller', Password: PASSWORD }, 'Create', 'Created miller.');
      await tab.sees('miller', 'tbody');
      assert.deepEqual(await tab.texts('tbody td:first-child'), ['chief', 'miller']);
      await tab.page.locator('tr', { hasText: 'miller' }).getByRole('button', { name: 'Change' }).click();
      await tab.page.getByLabel('Disabled').check();
      await tab.press('Change');
      await tab.sees('Changed miller.');
      await tab.visit('access?view=rules');
      await tab.act('New ACL', { Who: 'user:miller', Resource: 'topic:flour' }, 'Add', 'Added the ACL.');
      await tab.isSound('the ACLs of a tenant');
    });
  },
};

module.exports = { CHECKS };
