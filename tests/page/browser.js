// Braid, Apache-2.0.
//
// Chromium on the page, and what holds for every view of it. With BRAID_PICTURES=DIRECTORY each that is judged is kept there.
'use strict';
const assert = require('node:assert/strict');
const { execSync } = require('node:child_process');
const axe = require('axe-core');
const { chromium } = require('playwright-core');
const { host, port } = require('support');
const { findHidden } = require('./hidden');

const ORIGIN = `http://${host}:${port('HTTP')}`;
const PASSWORD = 'correct-horse'; // everybody's
const LOOKS = {
  wide: { viewport: { width: 1440, height: 900 }, colorScheme: 'light' },
  narrow: { viewport: { width: 360, height: 740 }, colorScheme: 'dark' },
  'wide-dark': { viewport: { width: 1440, height: 900 }, colorScheme: 'dark' },
  tablet: { viewport: { width: 768, height: 1024 }, colorScheme: 'light' },
  small: { viewport: { width: 1024, height: 768 }, colorScheme: 'light' },
  laptop: { viewport: { width: 1280, height: 800 }, colorScheme: 'light' },
  'narrow-light': { viewport: { width: 360, height: 740 }, colorScheme: 'light' },
};

const launch = () =>
  chromium.launch({ executablePath: execSync('command -v chromium').toString().trim(), args: ['--disable-gpu'] });

/** Past the page. Throws unless it succeeds. */
async function api(method, path, body, origin = ORIGIN) {
  const headers = { Authorization: `Basic ${btoa(`admin:${PASSWORD}`)}`, 'Content-Type': 'application/json' };
  const response = await fetch(origin + path, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

/** One tab. Whatever its scripts throw, or its policy forbids, is among its `mishaps`. */
class Tab {
  static async open(browser) {
    const tab = new Tab();
    tab.page = await browser.newPage(LOOKS.wide);
    tab.page.setDefaultTimeout(20000);
    tab.mishaps = [];
    tab.page.on('pageerror', (error) => tab.mishaps.push(error.stack));
    tab.page.on(
      'console',
      (line) =>
        line.type() === 'error' && !/Failed to load resource/.test(line.text()) && tab.mishaps.push(line.text()),
    );
    await tab.reload();
    return tab;
  }

  async reload(origin = ORIGIN) {
    await this.page.goto(origin);
    await this.page.evaluate(axe.source);
  }

  /** The dialog while there is one. */
  async scope() {
    const dialog = this.page.locator('dialog[open]');
    return (await dialog.count()) > 0 ? dialog : this.page;
  }

  async press(name) {
    await (await this.scope()).getByRole('button', { name, exact: true }).first().click();
  }

  async enter(values) {
    const scope = await this.scope();
    for (const [label, value] of Object.entries(values)) {
      if (Array.isArray(value)) {
        await this.enterPairs(label, value);
        continue;
      }
      const control = scope
        .getByRole(value.choice ? 'combobox' : 'textbox', { name: label, exact: true })
        .or(scope.getByLabel(label, { exact: true }))
        .first();
      await (value.choice ? control.selectOption({ label: value.choice }) : control.fill(value));
    }
  }

  /** Each is `[name, value]`, or `[name, value, type]`. */
  async enterPairs(label, pairs) {
    const scope = await this.scope();
    for (const [at, [name, value, type]] of pairs.entries()) {
      const part = (what) => scope.getByLabel(`${label}: ${what}`).nth(at);
      if ((await part('name').count()) === 0) await this.press(`Add to ${label}`);
      await part('name').fill(name);
      if (type) await part('type').selectOption(type);
      await part('value').fill(value);
    }
  }

  /** Presses `opener`, fills in the dialog, confirms it, and waits until the page says `outcome`. */
  async act(opener, values, verb, outcome) {
    await this.press(opener);
    await this.page.locator('dialog[open]').waitFor();
    await this.enter(values);
    await this.press(verb);
    await this.loaded();
    await this.sees(outcome);
  }

  sees(text, within = 'body') {
    return this.page.locator(within).getByText(text).first().waitFor();
  }

  async logIn(user, password = PASSWORD) {
    await this.enter({ User: user, Password: password });
    await this.page.keyboard.press('Enter');
    if (password === PASSWORD) await this.page.locator('.menu a').first().waitFor();
  }

  async visit(address) {
    await this.page.evaluate(
      (hash) =>
        new Promise((resolve) => {
          if (location.hash === hash) return resolve();
          addEventListener('hashchange', resolve, { once: true });
          location.hash = hash;
        }),
      `#/${address}`,
    );
    await this.loaded();
  }

  loaded() {
    return this.page.waitForFunction(() => !document.querySelector('[aria-busy]'));
  }

  texts(selector) {
    return this.page.locator(selector).allTextContents();
  }

  async look(name) {
    await this.page.setViewportSize(LOOKS[name].viewport);
    await this.page.emulateMedia({ colorScheme: LOOKS[name].colorScheme });
    this.lookName = name;
    // Charts follow their new size in the next frames.
    for (let frame = 0; frame < 3; ++frame) await this.page.evaluate(() => new Promise(requestAnimationFrame));
  }

  /** Nothing has gone wrong, no value is shown as a program's word for "nothing", and nothing is hidden or sticks out. */
  async isSound(name) {
    const { problems, text, isTooWide } = await this.page.evaluate(() => ({
      problems: [...document.querySelectorAll('.problem')].map((each) => each.textContent),
      text: document.body.innerText,
      isTooWide: document.documentElement.scrollWidth > innerWidth,
    }));
    const hidden = await this.page.evaluate(findHidden);
    if (process.env.BRAID_PICTURES)
      await this.page.screenshot({
        path: `${process.env.BRAID_PICTURES}/${name.replace(/\W+/g, '-')}-${this.lookName ?? 'wide'}.png`,
        fullPage: true,
      });
    assert.deepEqual(
      { name, hidden, problems, isTooWide, mishaps: this.mishaps },
      { name, hidden: [], problems: [], isTooWide: false, mishaps: [] },
    );
    assert.doesNotMatch(text, /\b(undefined|null|NaN)\b|\[object/, name);
  }

  async isAccessible(name) {
    const { violations } = await this.page.evaluate(() => axe.run({ resultTypes: ['violations'], preload: false }));
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    assert.deepEqual(
      serious.map(({ id, nodes }) => `${name}: ${id}: ${nodes[0].html}`),
      [],
    );
  }
}

module.exports = { api, launch, Tab, ORIGIN, PASSWORD };
