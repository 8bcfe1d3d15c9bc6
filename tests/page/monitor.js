// Braid, Apache-2.0.
//
// The console as a monitor: charts, lag, the cluster's load and the sections around them. `page.test.js` runs these.
'use strict';
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { eventually, host, port } = require('support');
const { api, PASSWORD } = require('./browser');

async function isSoundInAllLooks(tab, name) {
  for (const look of ['narrow-light', 'narrow', 'wide-dark', 'wide']) {
    await tab.look(look);
    await tab.isSound(name);
  }
  await tab.isAccessible(name);
}

/** Runs `work` while `step` is repeated five times a second. */
async function under(step, work) {
  let isOver = false;
  const load = (async () => {
    for (; !isOver; await new Promise((resolve) => setTimeout(resolve, 200))) await step();
  })();
  try {
    await work();
  } finally {
    isOver = true;
    await load;
  }
}

const records = (count) => Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value: '{"t":35}' }));
const chartOf = (tab, title) =>
  tab.page.locator('time-chart', { has: tab.page.getByRole('heading', { name: title, exact: true }) });
const stateOfChart = (tab, title) =>
  chartOf(tab, title)
    .locator('canvas')
    .evaluate((canvas) => {
      const chart = globalThis.Chart?.getChart(canvas);
      return (
        chart && {
          minutes: Math.round((chart.scales.x.max - chart.scales.x.min) / 60_000),
          times: chart.scales.x.ticks.map(({ label }) => label),
          top: chart.scales.y.max,
          tooltip: chart.tooltip.body?.flatMap(({ lines }) => lines).join(),
        }
      );
    });

const CHECKS = {
  'a chart has the past when the page loads, with axes, a unit, a read-out and a time range': async (
    tab,
    { producer },
  ) => {
    await api('POST', '/api/v1/topics', { name: 'clicks', partitions: 1 });
    await under(
      () => producer.send({ topic: 'clicks', messages: records(20) }),
      async () => {
        const samples = async () =>
          (await api('GET', '/api/v1/history?scope=topics&name=clicks&seconds=60')).items[0]?.series.in;
        await eventually(async () => (await samples())?.filter((each) => each > 10).length >= 5, 'samples');
        await tab.visit('topics?name=clicks');
        await eventually(async () => (await stateOfChart(tab, 'Written'))?.top > 10, 'a drawn chart');
        assert.match(await chartOf(tab, 'Written').textContent(), /records\/s/);
        const { minutes, times } = await stateOfChart(tab, 'Written');
        assert.ok(
          minutes >= 14 && minutes <= 16 && times.length >= 2 && times.every((each) => /^\d\d:\d\d$/.test(each)),
          `${times}`,
        );
        const canvas = chartOf(tab, 'Written').locator('canvas');
        const { width } = await canvas.boundingBox();
        await canvas.hover({ position: { x: width - 30, y: 60 } });
        await eventually(
          async () => /records: [\d.]+ records\/s/.test((await stateOfChart(tab, 'Written')).tooltip),
          'a read-out',
        );
        await isSoundInAllLooks(tab, 'a busy topic');
        await tab.enter({ 'Time range': { choice: 'Last 24 hours' } });
        await eventually(async () => (await stateOfChart(tab, 'Written')).minutes > 1400, 'a day');
        await tab.enter({ 'Time range': { choice: 'Last 15 minutes' } });
        await tab.visit('overview');
        await isSoundInAllLooks(tab, 'a busy overview');
      },
    );
  },

  'a group says why it lags, and when it will have caught up': async (tab, { producer, admin }) => {
    await producer.send({ topic: 'clicks', messages: records(5000) });
    let offset = 0;
    const commit = (more) =>
      admin.setOffsets({
        groupId: 'audit',
        topic: 'clicks',
        partitions: [{ partition: 0, offset: `${(offset += more)}` }],
      });
    await commit(1);
    await tab.visit('groups?name=audit');
    await under(
      () => producer.send({ topic: 'clicks', messages: records(2) }),
      async () => {
        await tab.sees('It has no members, and commits nothing.');
        await tab.sees(/^growing by/);
        await tab.sees('not at these rates');
      },
    );
    await under(
      () => commit(20),
      async () => {
        await tab.sees('It is working off a backlog.');
        await tab.sees(/^in about \d+ (s|min)$/);
        await tab.sees(/^\d s ago$/);
        await isSoundInAllLooks(tab, 'a lagging group');
      },
    );
  },

  'internal topics are neither counted nor listed, and a Kafka record shows its own key': async (tab, { producer }) => {
    const { topics } = await api('GET', '/api/v1/topics');
    await tab.visit('overview');
    await tab.sees(`${topics.filter(({ internal }) => !internal).length} topics, `);
    assert.equal(await tab.page.getByRole('button', { name: 'Accept damage' }).count(), 0);
    await tab.visit('topics');
    assert.doesNotMatch(`${await tab.texts('tbody')}`, /__consumer_offsets/);
    await tab.page.getByLabel('Show internal topics').check();
    await tab.sees('__consumer_offsets', 'tbody');
    await tab.visit('data');
    await tab.sees('without AMQP queues');
    await tab.sees(/^Live/);
    await producer.send({ topic: 'clicks', messages: [{ key: 'user#7', value: 'by key' }] });
    await tab.page
      .locator('.rows tr', { hasText: 'by key' })
      .locator('.key', { hasText: /^user#7$/ })
      .waitFor();
  },

  'a schema is registered, gets a version and a level, and is deleted; a refusal says why': async (tab) => {
    await tab.visit('schemas');
    await tab.act('New subject', { Subject: 'clicks-value' }, 'Register', 'Registered with the id');
    await tab.sees('"celsius"', 'pre');
    await tab.act('New version', { Schema: '"int"' }, 'Register', 'incompatible');
    await tab.press('Cancel');
    await tab.act('Change compatibility', { Level: { choice: 'NONE' } }, 'Change', 'The level is NONE.');
    await tab.act('New version', { Schema: '"int"' }, 'Register', 'Version 2');
    assert.deepEqual(await api('GET', '/subjects/clicks-value/versions'), [1, 2]);
    await isSoundInAllLooks(tab, 'a subject');
    await tab.visit('schemas');
    await tab.sees('clicks-value', 'tbody');
    await tab.visit('schemas?name=clicks-value&version=1');
    await tab.act('Delete', {}, 'Delete', 'Deleted clicks-value.');
  },

  'a policy limits a queue, and a virtual host is made and deleted': async (tab, { channel }) => {
    await tab.visit('policies');
    await tab.act(
      'New policy',
      { Name: 'short', Pattern: '^capped$', Definition: [['max-length', '1']] },
      'Create',
      'Created short.',
    );
    await channel.assertQueue('capped');
    for (const text of ['a', 'b']) channel.sendToQueue('capped', Buffer.from(text));
    await channel.waitForConfirms();
    assert.equal((await channel.checkQueue('capped')).messageCount, 1);
    await tab.act('Change', { Priority: '3' }, 'Change', 'Changed short.');
    const { priority, definition } = await api('GET', '/api/policies/%2F/short');
    assert.deepEqual([priority, definition], [3, { 'max-length': 1 }]);
    await isSoundInAllLooks(tab, 'policies');
    await tab.act('Delete', {}, 'Delete', 'There are no policies.');

    await tab.visit('vhosts');
    await tab.act('New virtual host', { Name: 'staging', Description: 'For trials' }, 'Create', 'For trials');
    await tab.act('New virtual host', { Name: 'staging' }, 'Create', 'exists');
    await tab.press('Cancel');
    await tab.page.locator('tr', { hasText: 'staging' }).getByRole('button', { name: 'Delete' }).click();
    await tab.press('Delete');
    await tab.sees('Deleted staging.');
  },

  'quotas show usage beside the limit': async (tab) => {
    await api('POST', '/api/v1/users', { name: 'pump', password: PASSWORD, tenant: 'plant' });
    const env = {
      ...process.env,
      BRAID_USER: 'admin',
      BRAID_PASSWORD: PASSWORD,
      BRAID_BROKER: `${host}:${port('HTTP')}`,
    };
    for (const words of ['--tenant plant max_connections=7', '--user pump producer_byte_rate=1MiB'])
      execFileSync(process.env.BRAID_BINARY, ['quota', 'set', ...words.split(' ')], { env });
    await tab.visit('quotas');
    await tab.sees('0 of 7');
    await tab.sees('1 MiB/s');
    await isSoundInAllLooks(tab, 'quotas');
  },

  'a connector is filled in through its form, and the flow shows it behind a rule and a table, with rates': async (
    tab,
    { producer },
  ) => {
    await tab.visit('connectors?view=new');
    await isSoundInAllLooks(tab, 'the catalog');
    await tab.enter({ 'Find a type': 'jsonl' });
    await tab.page.getByRole('link', { name: 'jsonl', exact: true }).click();
    await tab.press('Use the example');
    const text = () => tab.page.locator('textarea').inputValue();
    assert.match(await text(), /type: jsonl/);
    await tab.enter({ 'Connector, in YAML': 'name: jsonl\ntype: jsonl' });
    await tab.page.locator('fieldset.options:enabled').waitFor();
    await tab.enter({ 'name (required)': 'archive', 'from.topics': 'hot, orders' });
    assert.equal(await text(), 'name: archive\ntype: jsonl\nfrom.topics: "hot, orders"\n');
    assert.deepEqual(await tab.texts('.numbers'), ['1\n2\n3\n4']);
    await api('POST', '/api/v1/topics', { name: 'hot' });
    await tab.press('Probe');
    await tab.sees('reached', '[role=status]');
    await isSoundInAllLooks(tab, 'a connector form');
    await tab.act('Apply', {}, 'Apply', 'The connector archive is created.');

    await tab.visit('tables');
    await tab.act('New table', { Topic: 'orders' }, 'Create', 'Created the table braid.orders.');
    await tab.sees('braid table describe orders');
    await api('POST', '/ext/rules/v1/apply', {
      text: 'name: warm\nsql: SELECT payload.t AS t FROM "$topic/clicks"\nactions:\n  - publish: {topic: hot}\n',
    });
    await tab.visit('flow');
    await under(
      () => producer.send({ topic: 'clicks', messages: records(10) }),
      async () => {
        const xOf = async (kind, name) =>
          (
            await tab.page
              .locator(`.flow .${kind}`, { hasText: new RegExp(`^${name}${kind}[1-9][\\d.]*/s`) })
              .boundingBox()
          ).x;
        const xs = [
          await xOf('topic', 'clicks'),
          await xOf('rule', 'warm'),
          await xOf('topic', 'hot'),
          await xOf('connector', 'archive'),
        ];
        assert.ok(
          xs.every((x, at) => at === 0 || x > xs[at - 1]),
          `${xs}`,
        );
        await isSoundInAllLooks(tab, 'a flow');
      },
    );
    await tab.page.locator('.flow .connector', { hasText: 'archive' }).click();
    await chartOf(tab, 'Traffic').waitFor();
    await tab.visit('tables?name=orders');
    await isSoundInAllLooks(tab, 'a table');
    for (const path of ['connect/v1/connectors/archive', 'connect/v1/connectors/orders', 'rules/v1/rules/warm'])
      await api('DELETE', `/ext/${path}`);
  },
};

async function showsThreeNodes(tab) {
  await tab.visit('topics?name=archive');
  await eventually(
    async () => /^0node [123][123], [123], [123]/.test((await tab.texts('tbody tr'))[0]),
    'leader and replicas',
  );
  await tab.visit('cluster');
  await eventually(async () => (await tab.texts('tbody tr')).filter((row) => /^\d[\d.]+ MiB.*iB.*iB/.test(row)).length === 3, 'the load of three nodes');
  await tab.sees('Moves under way');
  await isSoundInAllLooks(tab, 'three nodes');
}

async function showsDeadNode(tab) {
  for (const view of ['overview', 'cluster']) {
    await tab.visit(view);
    await tab.sees('Node 3 is down.');
    await tab.sees('A majority is up and serves all topics and queues');
    await tab.sees('braid node remove 3');
    await tab.sees('under-replicated');
    assert.doesNotMatch(await tab.page.locator('main').innerText(), /is behind|Accept damage/);
    await isSoundInAllLooks(tab, `${view} with a dead node`);
  }
  await tab.sees(/^down$/, 'tbody');
}

module.exports = { CHECKS, showsDeadNode, showsThreeNodes };
