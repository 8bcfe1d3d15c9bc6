// Braid, Apache-2.0.
//
// A dialog changes only what it showed, and "New" replaces nothing. `page.test.js` runs these.
'use strict';
const assert = require('node:assert/strict');
const { eventually } = require('support');
const { api } = require('./browser');

const records = (count) => Array.from({ length: count }, () => ({ value: 'x' }));
const rowOf = (tab, text) => tab.page.locator('tr', { hasText: text });

async function isRefused(tab, opener, values, verb, words) {
  await tab.act(opener, values, verb, words);
  await tab.press('Cancel');
}

const CHECKS = {
  'an unedited secret stays, and so does what somebody else has changed meanwhile': async (tab) => {
    const setting = 'security.ldap.bind_password';
    const differs = async (text) =>
      (await api('POST', '/api/v1/settings/compare', { settings: { [setting]: text } })).differing.length > 0;
    const settings = {
      [setting]: 'first',
      'security.ldap.bind_dn': 'cn=braid',
      'security.ldap.url': 'ldap://127.0.0.1:1',
      'security.ldap.users_dn': 'dc=example',
    };
    // A change of the security settings ends all sessions.
    const logInAgain = async () => {
      await tab.reload();
      await tab.logIn('admin');
    };
    await api('PATCH', '/api/v1/settings', { settings });
    await logInAgain();
    await tab.visit('diagnosis?view=settings');
    await tab.enter({ 'Find settings': 'BIND_PASSWORD' });
    await eventually(async () => (await tab.texts('tbody tr')).length === 1, 'one setting');
    await tab.act('Change', {}, 'Change', 'Nothing was changed.');
    assert.equal(await differs('first'), false);
    await tab.act('Change', { 'New value': 'second' }, 'Change', /Changed security|Log in/);
    assert.equal(await differs('second'), false);
    await api('PATCH', '/api/v1/settings', { settings: Object.fromEntries(Object.keys(settings).map((it) => [it, null])) });
    await logInAgain();

    const policy = { pattern: '^a', definition: { 'max-length': 1 } };
    await api('PUT', '/api/policies/%2F/shared', policy);
    await tab.visit('policies');
    await tab.press('Change');
    await tab.sees('Change shared');
    await api('PUT', '/api/policies/%2F/shared', { ...policy, pattern: '^b' });
    await tab.press('Change');
    await tab.sees('Somebody has changed or deleted it meanwhile.');
    assert.equal((await api('GET', '/api/policies/%2F/shared')).pattern, '^b');
    await api('DELETE', '/api/policies/%2F/shared');
  },

  'a field that nobody has edited keeps its exact value': async (tab) => {
    const change = async (name, values) => {
      await rowOf(tab, name).getByRole('button', { name: 'Change' }).click();
      await tab.sees(`Change ${name}`);
      await tab.enter(values);
      await tab.press('Change');
      await tab.sees(`Changed ${name}.`);
    };
    await api('POST', '/api/v1/users', { name: 'comma', password: 'first-password', roles: ['x,administrator'] });
    await tab.visit('access');
    await change('comma', { Password: 'second-password' });
    assert.deepEqual((await api('GET', '/api/v1/users/comma')).roles, ['x,administrator']);
    await api('DELETE', '/api/v1/users/comma');

    await api('PUT', '/api/vhosts/lines', { description: 'one\ntwo ' });
    await tab.visit('vhosts');
    await change('lines', {});
    assert.equal((await api('GET', '/api/vhosts/lines')).description, 'one\ntwo ');
    await api('DELETE', '/api/vhosts/lines');

    const definition = { 'max-length-bytes': JSON.rawJSON?.('9007199254740993') ?? 1 };
    await api('PUT', '/api/policies/%2F/large', { pattern: '^large', definition });
    const stored = () => tab.page.evaluate(async () => (await fetch('api/policies/%2F/large')).text());
    const [limit] = (await stored()).match(/"max-length-bytes": ?\d+/);
    await tab.visit('policies');
    await change('large', { Priority: '3' });
    assert.ok((await stored()).includes(limit));
    await api('DELETE', '/api/policies/%2F/large');
  },

  'a redrive is refused for a queue that was declared again after its preview': async () => {
    const declare = async (payload) => {
      await api('PUT', '/api/queues/%2F/again', { durable: true });
      const message = { routing_key: 'again', payload, payload_encoding: 'string', properties: {} };
      await api('POST', '/api/exchanges/%2F/amq.default/publish', message);
    };
    const redrive = (body) => api('POST', '/api/v1/queues/%2F/again/redrive', { to: 'resize.dead', ...body });
    await declare('old');
    const { until } = await redrive({ dry_run: true });
    await api('DELETE', '/api/queues/%2F/again');
    await declare('new');
    await assert.rejects(redrive({ until }), /declared again/);
    await api('DELETE', '/api/queues/%2F/again');
  },

  '"New" refuses a name that exists, for every kind of thing': async (tab) => {
    const policy = { pattern: '^kept', definition: { 'max-length': 7 } };
    await api('PUT', '/api/policies/%2F/kept', policy);
    await tab.visit('policies');
    const again = { Name: 'kept', Pattern: '.*', Definition: [['max-length', '1']] };
    await isRefused(tab, 'New policy', again, 'Create', "The policy 'kept' exists already.");
    assert.deepEqual((await api('GET', '/api/policies/%2F/kept')).definition, policy.definition);
    await tab.visit('queues');
    await tab.act('New queue', { Name: 'resize.dead' }, 'Create', "The queue 'resize.dead' exists already.");
    await tab.page.getByRole('link', { name: 'Open resize.dead' }).click();
    await tab.sees('resize.dead', 'h1');
    await tab.visit('exchanges');
    await isRefused(tab, 'New exchange', { Name: 'images' }, 'Create', "The exchange 'images' exists already.");
    await api('POST', '/subjects/kept/versions', { schema: '"int"' });
    await tab.visit('schemas');
    await isRefused(tab, 'New subject', { Subject: 'kept', Schema: '"long"' }, 'Register', 'exists already');

    const ruleOf = (name, from) => `name: ${name}\nsql: SELECT * FROM "${from}"\nactions: [{publish: {name: out}}]\n`;
    for (const name of ['kept', 'other']) await api('POST', '/ext/rules/v1/apply', { text: ruleOf(name, 'a') });
    for (const address of ['rules?view=new', 'rules?name=other']) {
      await tab.visit(address);
      await tab.enter({ 'Rule, in YAML': ruleOf('kept', 'b') });
      await isRefused(tab, 'Apply', {}, 'Apply', "There is a rule 'kept' already");
    }
    await tab.enter({ 'Rule, in YAML': ruleOf('other', 'b') });
    await tab.act('Apply', {}, 'Apply', 'The rule other is changed.');
    assert.deepEqual((await api('GET', '/ext/rules/v1/rules/kept')).from, ['a']);

    await api('POST', '/ext/connect/v1/apply', { text: 'name: jsonl\ntype: jsonl\nfrom.topics: orders' });
    await tab.visit('connectors?view=new&type=jsonl');
    await tab.enter({ 'from.topics': 'sensors' });
    await isRefused(tab, 'Apply', {}, 'Apply', "a connector 'jsonl' already");
    assert.equal((await api('GET', '/ext/connect/v1/connectors/jsonl')).settings['from.topics'], 'orders');
    const made = ['ext/connect/v1/connectors/jsonl', 'ext/rules/v1/rules/kept', 'ext/rules/v1/rules/other'];
    for (const path of [...made, 'api/policies/%2F/kept', 'subjects/kept']) await api('DELETE', `/${path}`);
  },

  'a trim and a move do what their preview showed, whatever arrives after it': async (tab, { producer, admin }) => {
    await api('POST', '/api/v1/topics', { name: 'meter', partitions: 1 });
    const commit = (offset) => admin.setOffsets({ groupId: 'reader', topic: 'meter', partitions: [{ partition: 0, offset }] });
    await producer.send({ topic: 'meter', messages: records(820) });
    await commit('5');
    await tab.visit('groups?name=reader');
    await tab.press('Move offsets');
    await tab.enter({ To: 'end' });
    await tab.sees(/^820$/, '.preview');
    await commit('6');
    await tab.press('Move');
    await tab.sees('has committed other offsets meanwhile');
    await tab.sees(/^6$/, '.preview');
    await producer.send({ topic: 'meter', messages: records(100) });
    await tab.press('Move');
    await tab.sees('Moved 1 offset.');
    assert.equal((await admin.fetchOffsets({ groupId: 'reader', topics: ['meter'] }))[0].partitions[0].offset, '820');

    await tab.visit('topics?name=meter');
    await tab.press('Trim');
    await tab.enter({ 'Delete records before': 'end' });
    await tab.sees('920 records would be deleted.');
    await producer.send({ topic: 'meter', messages: records(500) });
    await tab.press('Trim');
    await tab.sees('Deleted 920 records.');
    assert.deepEqual(await admin.fetchTopicOffsets('meter'), [{ partition: 0, offset: '1420', high: '1420', low: '920' }]);

    const { partitions: offsets } = await api('POST', '/api/v1/topics/meter/trim', { before: '+1', dry_run: true });
    await api('DELETE', '/api/v1/topics/meter');
    await api('POST', '/api/v1/topics', { name: 'meter', partitions: 1 });
    await api('POST', '/api/v1/topics/meter/messages', { value: 'x' });
    await assert.rejects(api('POST', '/api/v1/topics/meter/trim', { offsets }), /deleted and created again/);
    await assert.rejects(api('POST', '/api/v1/topics/meter/trim', { offsets: [{ partition: 0, to: 2 }] }), /ends before/);
  },

  'a redrive leaves the messages that came after its preview': async (tab, { channel }) => {
    for (const queue of ['parked', 'resumed']) await channel.assertQueue(queue);
    const park = (text) => new Promise((resolve) => channel.sendToQueue('parked', Buffer.from(text), {}, resolve));
    for (const text of ['a', 'b']) await park(text);
    await tab.visit('queues?name=parked');
    await tab.press('Redrive');
    await tab.enter({ 'To the queue': 'resumed' });
    await tab.sees(/^2$/, '.preview');
    await park('late');
    await channel.get('parked', { noAck: true });
    await tab.press('Redrive');
    await tab.sees('Moved 1 message.');
    assert.equal(`${(await channel.get('parked', { noAck: true })).content}`, 'late');
  },

  'arguments have types': async (tab) => {
    await tab.visit('queues');
    await tab.press('New queue');
    await tab.enter({ Name: 'typed', Arguments: [['x-message-ttl: 60000', '']] });
    for (const look of ['narrow', 'wide']) {
      await tab.look(look);
      await tab.isSound('arguments');
    }
    await tab.isAccessible('arguments');
    await tab.press('Create');
    await tab.sees('in its own field');
    await tab.enter({ Arguments: [['x-message-ttl', 'a minute']] });
    await tab.press('Create');
    await tab.sees('is not of the type “number”');
    const given = { 'x-message-ttl': 60_000, 'x-dead-letter-exchange': 'dlx', 'x-dead-letter-routing-key': '404' };
    await tab.enter({ Arguments: Object.entries(given).map(([name, value]) => [`${name} `, ` ${value}`]) });
    await tab.press('Create');
    await tab.sees('Created typed.');
    assert.deepEqual((await api('GET', '/api/queues/%2F/typed')).arguments, given);
    await tab.visit('queues?name=typed');
    const Arguments = [
      ['version', '2'],
      ['size', '2', 'number'],
    ];
    await tab.act('New binding', { 'From the exchange': 'amq.headers', Arguments }, 'Bind', 'version="2"');
    assert.deepEqual((await api('GET', '/api/queues/%2F/typed/bindings')).at(-1).arguments, { size: 2, version: '2' });
  },

  'publishing again makes an exact copy': async (tab, { producer, channel }) => {
    await api('POST', '/api/v1/topics', { name: 'copies', partitions: 1 });
    await tab.visit('data?mqtt=copies');
    await tab.sees(/^Live/);
    const headers = { raw: Buffer.from([255, 0]) };
    await producer.send({ topic: 'copies', messages: [{ key: 'user#7', value: 'a\r\nb', headers }, { value: 'keyless' }] });
    await rowOf(tab, 'keyless').getByText('no key').waitFor();
    for (const text of ['user#7', 'keyless']) {
      await rowOf(tab, text).last().click();
      await tab.act('Publish again', {}, 'Publish', `at offset ${text === 'keyless' ? 3 : 2}`);
    }
    const stored = (await api('GET', '/api/v1/topics/copies/messages?from=start')).messages;
    const contents = stored.map((each) => [each.key, each.value, each.headers]);
    assert.deepEqual(contents.slice(2), contents.slice(0, 2));

    await channel.assertQueue('copies');
    const properties = { headers: { ...headers, count: 3, nested: { a: [1.5] } }, correlationId: '7', timestamp: 99 };
    await new Promise((resolve) => channel.sendToQueue('copies', Buffer.from('body'), properties, resolve));
    await tab.visit('data?queue=copies');
    await rowOf(tab, 'body').click();
    await tab.act('Publish again', {}, 'Publish', 'Published.');
    const [first, second] = [await channel.get('copies', { noAck: true }), await channel.get('copies', { noAck: true })];
    assert.deepEqual([second.content, second.properties], [first.content, first.properties]);
  },

  'a stream is browsed, and refuses a message once its topic is deleted': async (tab, { channel }) => {
    await channel.assertQueue('ticks', { arguments: { 'x-queue-type': 'stream' } });
    await tab.visit('data?queue=ticks');
    await tab.act('Publish', { Value: 'first tick' }, 'Publish', 'Published.');
    await tab.sees('first tick', '.rows');
    await tab.press('Publish');
    await api('DELETE', '/api/v1/topics/ticks');
    await tab.press('Publish');
    await tab.sees("the stream 'ticks' was deleted", 'dialog');
  },

  'a new table does not take over the rows of another topic': async (tab) => {
    for (const name of ['a.b', 'a-b']) await api('POST', '/api/v1/topics', { name, partitions: 1 });
    await api('POST', '/api/v1/topics/a.b/messages', { value: '{"t":1}' });
    const writer = '/ext/connect/v1/connectors/a_b';
    await api('PUT', writer, { name: 'a_b', type: 'iceberg', 'from.topics': 'a.b', 'batch.time': '100ms' });
    await eventually(async () => (await api('GET', writer)).messages === 1, 'a row');
    await api('DELETE', writer);
    await tab.visit('tables');
    await tab.act('New table', { Topic: 'a-b' }, 'Create', 'with rows of the topic a.b');
    await tab.enter({ Name: 'a_b2' });
    await tab.press('Create');
    await tab.sees('Created the table braid.a_b2.');
    await api('DELETE', `${writer}2`);
  },
};

module.exports = { CHECKS };
