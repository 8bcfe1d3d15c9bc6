// Braid, Apache-2.0.
//
// The form and the YAML of a connector are one document, for each type with its example.
'use strict';
const assert = require('node:assert/strict');
const { api } = require('./browser');

const settingsIn = async (tab) =>
  (await api('POST', '/ext/connect/v1/read', { text: await tab.page.locator('textarea').inputValue() })).settings;

async function opensEachExample(tab) {
  const { plugins } = await api('GET', '/ext/connect/v1/plugins');
  assert.ok(plugins.length > 80);
  for (const { type, direction } of plugins) {
    await tab.visit(`connectors?view=new&type=${type}`);
    await tab.press('Use the example');
    await tab.page.locator('fieldset.options:enabled').waitFor();
    const before = await settingsIn(tab);
    const shown = await tab.page.locator('fieldset.options [name]').evaluateAll((all) => all.map(({ name, value }) => [name, value]));
    for (const [name, value] of shown) assert.equal(value, (before[name] ?? '').replaceAll('\n', ''), `${type}: ${name}`);

    const end = direction === 'sink' ? 'from.topics' : 'to.topic';
    const edits = { [end]: 'orders', name: 'edited' };
    for (const [name, value] of Object.entries(edits)) await tab.page.locator(`[name="${name}"]`).fill(value);
    assert.deepEqual(await settingsIn(tab), { ...before, ...edits }, type);
    assert.deepEqual(await tab.texts('.problem'), [], type);
  }
}

module.exports = { opensEachExample };
