// Braid, Apache-2.0.
//
// A day with the page: an empty broker, then a busy one. The tests run in their order, in one tab. What the page has changed
// is checked by a client of the protocol wherever one can tell.
'use strict';
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const { after, afterEach, before, describe, test } = require('node:test');
const { eventually, host, order, port } = require('support');
const { api, launch, Tab, ORIGIN, PASSWORD } = require('./browser');
const changes = require('./changes');
const { opensEachExample } = require('./forms');
const { staysQuickWithMany } = require('./many');
const monitor = require('./monitor');
const { threeNodes } = require('./nodes');
const outages = require('./outages');
const { device, plant, sender } = require('./plant');
const truth = require('./truth');
const { SECTIONS, VIEWS } = require('./views');
const { showsAllAtEachWidth } = require('./widths');

const IS_LONG = 'BRAID_LONG' in process.env;

describe('the page', { timeout: IS_LONG ? 1_150_000 : 700_000 }, () => {
  let browser, tab, clients;
  before(async () => {
    browser = await launch();
    tab = await Tab.open(browser);
  });
  afterEach(async () => {
    await tab.page.evaluate(() => document.querySelector('dialog')?.close());
    assert.deepEqual(tab.mishaps.splice(0), []);
  });
  after(() => Promise.all([browser.close(), clients?.end()]));

  const rows = () => tab.texts('.rows tbody tr');
  const choose = (text) => tab.page.locator('.rows tr', { hasText: text }).first().click();
  const waitingIn = async (queue) => (await clients.channel.checkQueue(queue)).messageCount;

  test('the binary serves each file as it is, under 170 KB in all when compressed', async (t) => {
    const folder = `${__dirname}/../../page`;
    const filesIn = (below) =>
      fs
        .readdirSync(folder + below, { withFileTypes: true })
        .flatMap((each) => (each.isDirectory() ? filesIn(`${below}/${each.name}`) : `${below}/${each.name}`));
    const sizeOnWire = async (file) => {
      const [response] = await once(http.get(`${ORIGIN}/page${file}`, { headers: { 'Accept-Encoding': 'gzip' } }), 'response');
      assert.equal(response.resume().headers['content-encoding'], 'gzip');
      return Number(response.headers['content-length']);
    };
    let bytes = await sizeOnWire('/chart.js');
    for (const file of filesIn('').filter((name) => !/\.(md|txt)$/.test(name))) {
      const text = await (await fetch(`${ORIGIN}/page${file}`)).text();
      assert.equal(text, fs.readFileSync(folder + file, 'utf8'), file);
      bytes += await sizeOnWire(file);
    }
    t.diagnostic(`${bytes} bytes`);
    const plain = await fetch(`${ORIGIN}/page/main.js`, { headers: { 'Accept-Encoding': 'gzip;q=0' } });
    assert.equal(plain.headers.get('content-encoding'), null);
    assert.ok(bytes < 170_000, `${bytes} bytes`);
    assert.equal((await fetch(`${ORIGIN}/page/..%2Fdev`)).status, 404);
  });

  test('a link of another site opens the page, and that site gets nothing else', async () => {
    const headers = { 'Sec-Fetch-Site': 'cross-site' };
    assert.equal((await fetch(ORIGIN, { headers })).status, 200);
    assert.equal((await fetch(`${ORIGIN}/healthz`, { headers })).status, 403);
  });

  test('a wrong password is said in the form, a right one leads in and outlives a reload', async () => {
    const refusal = tab.page.waitForResponse((response) => response.request().method() === 'POST');
    await tab.logIn('admin', 'wrong');
    assert.equal(
      (await refusal).headers()['www-authenticate'],
      undefined,
      'the browser would open a dialog of its own',
    );
    await tab.sees('authentication failed');
    await tab.isAccessible('login');
    await tab.logIn('admin');
    await tab.reload();
    await tab.sees(/\bHealthy/);
  });

  test('each section of an empty broker', async () => {
    for (const section of SECTIONS) {
      await tab.visit(section);
      await tab.isSound(`empty ${section}`);
    }
    await tab.visit('queues');
    await tab.sees('There are no queues.');
    await tab.sees(`amqp-declare-queue -u amqp://${host}:${port('AMQP')}`);
  });

  test('each view of a busy broker: wide and light, 360 px and dark', async () => {
    clients = await plant();
    for (const [at, [address, expected]] of Object.entries(VIEWS).entries()) {
      await tab.visit(address);
      await tab.sees(expected, 'main');
      if (address.startsWith('data')) await choose(expected);
      for (const look of ['narrow', 'wide']) {
        await tab.look(look);
        await tab.isSound(address);
        // axe takes its time: each view in one look, and all in both when there is time.
        if (IS_LONG || (look === 'wide') === (at % 2 === 0)) await tab.isAccessible(`${address}, ${look}`);
      }
    }
  });

  test('no view hides anything at 360, 768, 1,024 or 1,280 px, and the keyboard reaches each control', () =>
    showsAllAtEachWidth(tab, clients));

  test('the tail shows what comes by any protocol, filters it, and holds still while one is read', async () => {
    await tab.visit('data?topic=sensors');
    await clients.producer.send({
      topic: 'sensors',
      messages: [{ key: 'sensors/oven', value: '{"id":9007199254740993}', headers: { shift: 'late' } }],
    });
    await choose('sensors/oven');
    assert.deepEqual(await tab.texts('.message pre'), ['{\n  "id": 9007199254740993\n}']);
    assert.match((await tab.texts('.message'))[0], /ProtocolKafka.*shiftlate/s);
    await tab.enter({ 'Shown as': { choice: 'Hex' } });
    await tab.sees('7b 22 69 64');

    await clients.sensor.publishAsync('sensors/door', 'open\u2028wide', { qos: 1 });
    await tab.sees('Paused, 1 new');
    assert.equal((await rows()).length, 4);
    await tab.press('Resume');
    assert.match((await rows())[0], /MQTTsensors\/dooropen\u2028wide/);

    await tab.enter({ Containing: '19.25', Filter: "topic =~ 'sensors/+/temperature' AND headers.unit = 'C'" });
    await eventually(async () => /^[^,]*sensors\/hall[^,]*$/.test(await rows()), 'one row');
  });

  test('a value is shown and filtered as its schema reads it, and a mistake in the filter is pointed at', async () => {
    const schema = { type: 'record', name: 'Heat', fields: [{ name: 't', type: 'int' }] };
    const { id } = await api('POST', '/subjects/sensors-value/versions', { schema: JSON.stringify(schema) });
    await clients.producer.send({
      topic: 'sensors',
      messages: [20, 40].map((t) => ({ key: 'sensors/kiln', value: Buffer.from([0, 0, 0, 0, id, 2 * t]) })),
    });
    await tab.visit('data?topic=sensors');
    await tab.enter({ Containing: '', Filter: 'payload.t > 30' });
    await eventually(async () => /^[^,]*sensors\/kiln\{"t":40\}$/.test(await rows()), 'one row');
    await choose('sensors/kiln');
    assert.deepEqual(await tab.texts('.message pre'), ['{\n  "t": 40\n}']);
    await tab.sees(`Avro, schema ${id} of the registry.`);
    await tab.enter({ Filter: 'payload.t > 30 AND tpic = 1' });
    await tab.sees("column 20: there is no field 'tpic'");
    assert.deepEqual(await tab.texts('.problem .place'), [`payload.t > 30 AND tpic = 1\n${' '.repeat(19)}^^^^`]);
  });

  test('what is changed in one go is read once: a second reading would drop the chosen message', async () => {
    const readings = await tab.page.evaluate(async () => {
      let count = 0;
      new MutationObserver((changes) => (count += changes.length)).observe(document.querySelector('.fed'), {
        childList: true,
      });
      for (const field of document.querySelectorAll('.messages .tools input')) field.dispatchEvent(new Event('input'));
      document.querySelector('.messages .tools select').dispatchEvent(new Event('change'));
      await new Promise((resolve) => setTimeout(resolve, 200)); // behind the page's timers, however late they are
      return count;
    });
    assert.equal(readings, 1);
  });

  test('a topic is read from its start in pages, and from an offset', async () => {
    await tab.visit('data?topic=orders');
    await tab.enter({ 'Which messages': { choice: 'From the start' } });
    await tab.sees('50 messages');
    await tab.press('Load more');
    await tab.sees('100 messages');
    assert.match((await rows())[99], /order-99/);
    await tab.enter({ 'Which messages': { choice: 'From …' }, Position: '118' });
    await tab.sees(/^2 messages/);
  });

  test('the tree leads down to an MQTT name, and what is published there reaches a subscriber as it was', async () => {
    await tab.visit('data');
    await tab.press('MQTT topics below sensors');
    await tab.page.getByRole('link', { name: 'cellar' }).click();
    await tab.sees('sensors/cellar/#', '.messages h2');
    await clients.sensor.subscribeAsync('sensors/cellar/lamp');
    const next = () => once(clients.sensor, 'message').then(([, payload]) => payload.toString('hex'));

    let arrived = next();
    await tab.act('Publish', { Name: 'sensors/cellar/lamp', Value: 'on' }, 'Publish', 'stored in sensors');
    assert.equal(await arrived, '6f6e');
    for (const [hex, shown] of [
      ['ff00fe', '3 B, binary'],
      ['610d0a62', 'a b'],
    ]) {
      arrived = next();
      await clients.sensor.publishAsync('sensors/cellar/lamp', Buffer.from(hex, 'hex'));
      await arrived;
      await choose(shown);
      arrived = next();
      await tab.act('Publish again', {}, 'Publish', 'Published');
      assert.equal(await arrived, hex);
      await tab.press('Resume');
    }
  });

  test('dead letters are redriven: one, then all', async () => {
    await tab.visit('data?queue=resize.dead');
    await choose('{"image":2}');
    await tab.sees('rejected', '.message');
    await tab.act('Redrive', {}, 'Redrive', 'Moved 1 message.');
    assert.equal((await clients.channel.get('resize', { noAck: true })).content.toString(), '{"image":2}');
    await tab.press('Redrive all');
    await tab.sees('resize', '.preview');
    await tab.isSound('redrive');
    assert.equal(await waitingIn('resize'), 0);
    await tab.press('Redrive');
    await tab.sees('No messages.');
    assert.deepEqual([await waitingIn('resize'), await waitingIn('resize.dead')], [2, 0]);
  });

  test('offsets are moved after a preview, which moves nothing', async () => {
    const committed = async () =>
      (await clients.admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] }))[0].partitions[0].offset;
    await tab.visit('groups?name=billing');
    await tab.press('Move offsets');
    await tab.enter({ To: 'yesterday' });
    await tab.sees('Expected start, end', '.preview');
    assert.ok(await tab.page.locator('dialog .primary').isDisabled());
    await tab.enter({ To: '+30' });
    await tab.sees(/^50$/, '.preview');
    await tab.isSound('seek');
    await tab.isAccessible('seek');
    assert.equal(await committed(), '20');
    await tab.press('Move');
    await tab.sees('Moved 1 offset.');
    assert.equal(await committed(), '50');
  });

  test('a topic is made, changed, written to, trimmed and deleted; a refusal stays in its dialog', async () => {
    await tab.visit('topics');
    await tab.act('New topic', { Name: 'orders' }, 'Create', 'exists');
    await tab.enter({ Name: 'returns' });
    await tab.press('Create');
    await tab.page.getByRole('link', { name: 'returns' }).click();
    await tab.act('Add partitions', {}, 'Add', 'has 2 partitions');
    await tab.page
      .locator('tr', { hasText: /^retention\.ms/ })
      .getByRole('button')
      .click();
    await tab.sees('Change retention.ms');
    await tab.enter({ Value: '3600000' });
    await tab.press('Change');
    await tab.sees('this topic');
    await tab.visit('data?topic=returns');
    await tab.act('Publish', { Key: 'k', Value: 'v', Headers: [['a', 'b=c']] }, 'Publish', 'at offset 0');
    await choose('Kafka');
    await tab.sees(/^b=c$/, '.message');
    await tab.visit('topics?name=returns');
    await tab.act('Trim', { 'Delete records before': 'end' }, 'Trim', 'Deleted 1 record.');
    await tab.act('Delete', {}, 'Delete', 'Deleted returns.');
    assert.ok(!(await clients.admin.listTopics()).includes('returns'));
  });

  test('an exchange and a queue are made, bound, published to, purged, unbound and deleted', async () => {
    await tab.visit('queues');
    await tab.act('New queue', { Name: 'a/b c', Arguments: [['x-max-length', '5']] }, 'Create', 'Created a/b c.');
    await clients.channel.assertQueue('a/b c', { maxLength: 5 });
    await tab.visit('exchanges');
    await tab.act('New exchange', { Name: 'events', Type: { choice: 'topic' } }, 'Create', 'Created events.');
    await tab.visit('exchanges?name=events');
    await tab.act('New binding', { Named: 'a/b c', 'Routing key': 'x.#' }, 'Bind', 'Bound');
    await tab.act('Publish', { 'Routing key': 'x.y', Value: 'v' }, 'Publish', 'Published.');
    assert.equal(await waitingIn('a/b c'), 1);
    await tab.act('Unbind', {}, 'Unbind', 'There are none.');
    await tab.act('Delete', {}, 'Delete', 'Deleted events.');
    await tab.visit('queues?name=a/b c');
    await tab.act('Purge', {}, 'Purge', 'Purged a/b c.');
    assert.equal(await waitingIn('a/b c'), 0);
    await tab.act('Delete', {}, 'Delete', 'Deleted a/b c.');
  });

  test('users, rules and settings are changed, and the page says who may what and where a message would go', async () => {
    await tab.visit('access');
    await tab.act('New user', { Name: 'ada', Password: 'Größe', Roles: 'devices' }, 'Create', 'Created ada.');
    await (await device('ada', { username: 'ada', password: 'Größe' })).endAsync();
    await tab.visit('access?view=rules');
    await tab.act('New ACL', { Who: 'role:devices', Resource: 'topic:sensors' }, 'Add', 'Added the ACL.');
    await tab.enter({ User: 'ada', Resource: 'topic:sensors' });
    await tab.press('Ask');
    await tab.sees('Allowed.');

    await tab.visit('diagnosis');
    await tab.enter({ 'MQTT topic or routing key': 'sensors/hall/lamp' });
    await tab.press('Trace');
    await tab.sees('sensors', 'form table');
    await tab.isSound('trace');
    await tab.act('Change', { Level: { choice: 'debug' }, Component: 'http' }, 'Change', 'The level is debug.');
    assert.equal((await api('GET', '/api/v1/log')).components.http, 'debug');
    await tab.visit('diagnosis?view=settings');
    await tab.enter({ 'Find settings': 'retention_bytes' });
    await eventually(async () => (await tab.texts('tbody tr')).length === 1, 'one setting');
    await tab.act('Change', { Value: '1GiB' }, 'Change', '1GiB');
  });

  test('a rule is written, tried, applied, disabled and deleted; the bench says which line said no', async () => {
    await tab.visit('rules?view=new');
    await tab.press('Test');
    await tab.sees('"name":"alarms/pump-7"');
    await tab.enter({ Payload: '{"t": 21}' });
    await tab.press('Test');
    await tab.sees('line 3, column 7: payload.t > 30 says no: payload.t is 21');
    for (const look of ['narrow', 'wide']) {
      await tab.look(look);
      await tab.isSound('rule');
    }
    await tab.isAccessible('rule');

    const text = (field) =>
      `name: loud\nsql: |\n  SELECT upper(${field}) AS loud\n  FROM "say"\nactions:\n  - publish: {name: heard}\n`;
    await tab.enter({ 'Rule, in YAML': text('paylod') });
    await tab.press('Test');
    await tab.sees("3, column 16: there is no field 'paylod'");
    const selected = ({ value, selectionStart, selectionEnd }) => value.slice(selectionStart, selectionEnd);
    assert.equal(await tab.page.locator('textarea').first().evaluate(selected), '  SELECT upper(paylod) AS loud');

    await tab.enter({ 'Rule, in YAML': text('payload') });
    await tab.act('Apply', {}, 'Apply', 'The rule loud is created.');
    await clients.sensor.subscribeAsync('heard');
    const heard = once(clients.sensor, 'message');
    await clients.sensor.publishAsync('say', 'hello', { qos: 1 });
    assert.equal(`${(await heard)[1]}`, '{"loud":"HELLO"}');
    await clients.sensor.unsubscribeAsync('heard');

    await tab.visit('rules');
    await eventually(async () => `${await tab.texts('main tbody td')}` === 'loud,say,enabled,1,0', 'its row');
    await tab.visit('rules?name=loud');
    assert.equal(await tab.page.locator('textarea').first().inputValue(), text('payload'));
    await tab.act('Disable', {}, 'Disable', 'The rule loud is disabled.');
    await tab.act('Delete', {}, 'Delete', 'There are no rules.');
  });

  test('a connector is probed, applied, paused, reset and deleted; a mistake is said with its line', async () => {
    const source = 'name: hook\ntype: webhook\nurl: http://127.0.0.1:1\nfrom.topics: orders\npassword: not-shown\nuser: ada\n';
    await tab.visit('connectors?view=new');
    await tab.enter({ Category: { choice: 'Web services' } });
    await tab.page.getByRole('link', { name: /^redis/ }).first().waitFor({ state: 'detached' }); // or its row moves under the click
    await tab.page.getByRole('link', { name: 'webhook', exact: true }).click();
    await tab.sees('dead_statuses');
    await tab.enter({ 'Connector, in YAML': `${source}mehtod: PUT` });
    await tab.press('Probe');
    await tab.sees("line 7, column 1: mehtod: webhook has no such option, did you mean 'method'?");
    await tab.enter({ 'Connector, in YAML': source });
    await tab.press('Probe');
    await tab.sees('failed', '[role=status]');
    await tab.act('Apply', {}, 'Apply', 'The connector hook is created, but cannot start');
    await tab.sees('retrying');
    await tab.sees('will try again');
    assert.match(await tab.page.locator('textarea').inputValue(), /password: "\[hidden\]"/);
    for (const look of ['narrow', 'wide']) {
      await tab.look(look);
      await tab.isSound('connectors?name=hook');
    }
    await tab.isAccessible('a connector');
    await tab.act('Pause', {}, 'Pause', 'hook is paused.');
    await tab.act('Reset', { To: { choice: 'latest' } }, 'Reset', 'hook is reset.');
    const { state, lag } = await api('GET', '/ext/connect/v1/connectors/hook');
    assert.deepEqual([state, lag], ['paused', 0]);
    await tab.visit('connectors');
    await tab.sees('paused', 'main');
    await tab.visit('connectors?name=hook');
    await tab.act('Delete', {}, 'Delete', 'Deleted hook.');
    await tab.sees('There are no connectors.');
  });

  for (const [name, check] of Object.entries({ ...monitor.CHECKS, ...changes.CHECKS, ...truth.CHECKS }))
    test(name, () => check(tab, clients));

  test('the form of each connector type shows its example, and edits it', () => opensEachExample(tab));

  test('by keyboard alone: a client is found and disconnected, and messages are gone through', async () => {
    const gone = once(await device('night-shift'), 'close');
    const { keyboard } = tab.page;
    const focused = () => tab.page.evaluate(() => document.activeElement.textContent);
    await tab.visit('overview');
    await keyboard.press('/');
    await keyboard.insertText('night');
    await tab.sees('night-shift', 'dialog');
    await tab.isSound('search');
    await keyboard.press('ArrowDown');
    await keyboard.press('Enter');
    await tab.sees('night-shift', 'h1');
    await tab.isSound('client');
    for (const key of ['Tab', 'Tab', 'Enter', 'Escape']) await keyboard.press(key);
    await tab.page.waitForResponse(/clients\/\d+/);
    assert.equal(await focused(), 'Disconnect', 'the focus is back, and outlives new figures');
    for (const key of ['Enter', 'Tab', 'Enter']) await keyboard.press(key);
    await gone;

    await tab.sees('Clients', 'h1');
    await tab.visit('data?topic=orders');
    await tab.page.locator('.rows button').first().focus();
    await keyboard.press('ArrowDown');
    await tab.sees('order-118', '.message');
  });

  test('a client of AMQP 1.0 is shown with the links that it sends on', async (t) => {
    const socket = sender('scanner', 'pictures', '/queues/resize');
    t.after(() => socket.destroy());
    const listed = async () => (await api('GET', '/api/v1/clients?search=scanner')).clients[0];
    await tab.visit(`clients?id=${(await eventually(listed, 'the client')).id}`);
    await tab.sees('/queues/resize', 'main table');
    await tab.isSound('sender');
  });

  test('what clients name and publish is text, and the policy would stop it if it were not', async () => {
    const evil = '<img src=x onerror=alert(1)>';
    const villain = await device(evil);
    await villain.publishAsync(evil, evil, { qos: 1, retain: true, properties: { userProperties: { [evil]: evil } } });
    await clients.channel.assertQueue(evil);
    for (const address of ['clients', 'queues', `queues?name=${encodeURIComponent(evil)}`, 'data']) {
      await tab.visit(address);
      await tab.sees(evil, 'main');
      if (address === 'data') await choose(evil);
      assert.equal(await tab.page.locator('main img').count(), 0);
    }
    await villain.endAsync();
    await assert.rejects(
      tab.page.evaluate(() => (document.body.innerHTML = '<b>')),
      /TrustedHTML/,
    );
    tab.mishaps.length = 0;
  });

  test('a reader is offered no change, and its cookie makes none', async () => {
    await tab.press('Log out');
    await tab.logIn('watcher');
    const offered = new Set();
    for (const address of Object.keys(VIEWS)) {
      await tab.visit(address);
      if (address === 'data?topic=orders') await choose('order-119');
      for (const text of await tab.texts('main button:not(.rows *, .tree *, footer *)')) offered.add(text);
    }
    assert.deepEqual([...offered], ['Ask', 'Trace']);

    const changes = [
      'DELETE api/v1/topics/orders',
      'POST api/v1/topics/orders/messages',
      'POST api/v1/groups/billing/seek',
      'DELETE api/queues/%2F/resize/contents',
      'POST api/v1/queues/%2F/resize/redrive',
      'DELETE api/v1/sessions/display-hall',
      'POST api/v1/users',
    ];
    for (const [method, path] of changes.map((each) => each.split(' '))) {
      const body = JSON.stringify(
        path.endsWith('seek') ? { to: 'end' } : path.endsWith('messages') ? { value: '' } : {},
      );
      const options = { method, headers: { 'Content-Type': 'application/json' }, ...(method === 'POST' && { body }) };
      assert.equal(
        await tab.page.evaluate(([url, how]) => fetch(url, how).then(({ status }) => status), [path, options]),
        403,
        path,
      );
    }
  });

  test('who may read one topic sees that, and is told why not more', async () => {
    await tab.press('Log out');
    await tab.logIn('analyst');
    await tab.visit('data?topic=orders');
    assert.deepEqual(await tab.texts('.menu a'), ['Data', 'Topics', 'Groups', 'Schemas', 'Queues', 'Exchanges']);
    assert.deepEqual(await tab.texts('.tree a span'), ['orders', 'MQTT and topics']);
    await tab.act('Publish', {}, 'Publish', 'analyst may not write');
    await tab.press('Cancel');
    await tab.press('Log out');
    await tab.logIn('admin');
  });

  test('100,000 topics and queues: a list, a search and the tree each take under a second', { skip: !IS_LONG }, (t) =>
    staysQuickWithMany(t, tab, clients),
  );

  test('errors: what is not there, a broker that is away, a session that has ended', async () => {
    await tab.visit('topics?name=nothing');
    await tab.sees('no topic', '[role=alert]');
    await tab.isAccessible('an error');
    await tab.visit('nowhere');
    await tab.sees('no page at this address');

    await tab.visit('groups');
    await tab.page.context().setOffline(true);
    await tab.sees('The broker does not answer.');
    await tab.sees('billing');
    await tab.page.context().setOffline(false);
    await order('restart');
    await tab.logIn('admin');
    await tab.sees('billing');
  });

  test('a cluster: what its store costs; a node is drained, undrained, missed and removed', { skip: !IS_LONG }, async (t) => {
    const nodes = await threeNodes();
    t.after(nodes.end);
    await nodes.formed();
    await tab.reload(nodes.origin);
    const braid = (...words) => execFileSync(process.env.BRAID_BINARY, [...words, '--broker', new URL(nodes.origin).host]);
    braid('topic', 'create', 'archive', '--config', 'remote.storage.enable=true');
    braid('produce', 'archive', 'old');
    await tab.visit('cluster');
    // One request so far, and 720 hours in a month.
    await eventually(async () => /archive.*720/s.test(await tab.texts('tbody')), 'the costs of a tiered topic');
    await monitor.showsThreeNodes(tab);
    const pressForLast = async (verb, outcome) => {
      await tab.page.getByRole('button', { name: verb, exact: true }).last().click();
      await tab.press(verb);
      await tab.sees(outcome);
    };
    await pressForLast('Drain', /^drain(ing|ed)$/);
    await pressForLast('Undrain', 'is back in service');
    nodes.killLast();
    await tab.sees(/Problems/);
    await tab.sees('Unhealthy', '.top');
    await tab.isAccessible('a cluster that is not well');
    await monitor.showsDeadNode(tab);
    await pressForLast('Remove', 'Removed node 3.');
  });

  test('a cluster with a log-in, whose leaders move and whose nodes fail', async (t) => {
    const nodes = await threeNodes(PASSWORD);
    t.after(nodes.end);
    await nodes.formed();
    await tab.reload(nodes.origin);
    await tab.logIn('admin');
    await t.test('a redrive, a move of offsets and a new connector', () => outages.changesDuringMoves(tab, nodes));
    await t.test('Drain and Remove say what follows', () => outages.statesConsequences(tab, nodes));
    await t.test('a frozen node makes no peak', () => outages.showsNoFalsePeak(tab, nodes));
    await t.test('the console opens without a majority', () => outages.opensWithoutMajority(tab, nodes));
  });
});
