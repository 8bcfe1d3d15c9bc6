// Braid, Apache-2.0.
//
// The page before 100,000 topics and queues.
'use strict';
const assert = require('node:assert/strict');
const { api } = require('./browser');
const { SECTIONS } = require('./views');

async function staysQuickWithMany(t, tab, clients) {
  const names = (from) => Array.from({ length: 1000 }, (_, at) => `many-${String(from + at).padStart(6, '0')}`);
  for (let from = 0; from < 100_000; from += 1000) {
    await clients.admin.createTopics({
      topics: names(from).map((topic) => ({ topic, numPartitions: 1 })),
      waitForLeaders: false,
      timeout: 60000,
    });
    await api('POST', '/api/definitions', {
      queues: names(from).map((name) => ({ name, vhost: '/', durable: true, auto_delete: false, arguments: {} })),
    });
  }
  async function timed(what, act) {
    const began = performance.now();
    await act();
    const ms = Math.round(performance.now() - began);
    t.diagnostic(`${what}: ${ms} ms`);
    assert.ok(ms < 1000, `${what}: ${ms} ms`);
  }
  for (const section of SECTIONS) {
    await timed(section, () => tab.visit(section));
    await tab.isSound(`many ${section}`);
    assert.ok((await tab.page.locator('*').count()) < 2000);
  }
  for (const things of ['topics', 'queues']) {
    await tab.visit(things);
    await timed(`next ${things}`, () => tab.press('Next').then(() => tab.sees(/51 to 100 of 100,0/)));
    await timed(`find ${things}`, () =>
      tab.enter({ [`Find ${things}`]: '099999' }).then(() => tab.sees('many-099999')),
    );
  }
}

module.exports = { staysQuickWithMany };
