// Braid, Apache-2.0.
//
// Choosing a connector's type, and filling in its options. The YAML text is what gets probed and applied. The form is
// generated from the type's options. The broker reads the text for it, and an edited field rewrites its entry there.
import { addressOf, go } from '../lib/address.js';
import { Problem, get, path, post, queryOf } from '../lib/api.js';
import { ask, choicesOf, field, form } from '../lib/dialog.js';
import { fill, h, settled } from '../lib/dom.js';
import { codeField } from '../lib/editor.js';
import { problem } from '../lib/live.js';
import { adminAction, button, columns, note, panel, searchField, select, state } from '../lib/parts.js';

/**
 * @typedef {{ option: string, kind: string, choices: string, common: boolean, needed: boolean, usual: string,
 *   about: string }} Option
 * @typedef {{ type: string, direction: string, category: string, about: string, tried: string, tried_with: string,
 *   options: Option[] }} Plugin
 */

const API = 'ext/connect/v1';

/** @param {Plugin} plugin */
const card = ({ type, direction, about, tried, tried_with }) =>
  h(
    'li',
    h('a', { href: addressOf('connectors', { view: 'new', type }) }, type),
    h('small', direction === 'sink' ? ' writes out' : ' reads in'),
    h('p', about),
    h('small', tried === 'itself' ? `Tested with ${tried_with}` : 'Tested with a stand-in only'),
  );

export async function connectorCatalog() {
  /** @type {Plugin[]} */
  const plugins = (await get(`${API}/plugins`)).plugins;
  const categories = [...new Set(plugins.map(({ category }) => category))].sort();
  const shown = h('div.stack');
  const search = searchField('Find a type', draw);
  const category = select('Category', { '': 'All categories', ...choicesOf(...categories) }, draw);
  const direction = select('Direction', { '': 'Both directions', sink: 'Sinks', source: 'Sources' }, draw);

  function draw() {
    const found = plugins.filter(
      (it) =>
        `${it.type} ${it.about}`.toLowerCase().includes(search.value.toLowerCase()) &&
        [it.category, ''].includes(category.value) &&
        [it.direction, ''].includes(direction.value),
    );
    const panels = categories.map((title) => {
      const members = found.filter((it) => it.category === title);
      return members.length > 0 && panel(title, null, h('ul.cards', members.map(card)));
    });
    fill(shown, found.length > 0 ? panels : note('No type matches.'));
  }
  draw();
  return [h('div.tools', search, category, direction), shown];
}

/** @type {(option: string, value: string) => string} */
const lineOf = (option, value) => `${option}: ${/^(?!null$)\w[\w./-]*$/i.test(value) ? value : JSON.stringify(value)}\n`;
/** @param {Record<string, string>} settings */
const linesOf = (settings) =>
  Object.entries(settings)
    .map(([option, value]) => lineOf(option, value))
    .join('');

/** Matches an entry at the top level with the lines that continue it, and captures its key. */
const ENTRY = /^["']?([\w.*-]+)["']?[ \t]*:.*(?:\n(?:[ \t].*|- .*|(?=\n+[ \t])))*\n?/gm;

/**
 * Returns the text with one option as `settings` has it. If that is nested, its entry becomes one line for each option.
 * @param {string} text
 * @param {Record<string, string>} settings
 * @param {string} option
 */
function withOption(text, settings, option) {
  /** @type {(name: string, key: string) => boolean} */
  const isIn = (name, key) => name === key || name.startsWith(`${key}.`);
  const keys = [...text.matchAll(ENTRY)].map(([, key]) => key);
  // One object in braces has no such entries.
  if (keys.length === 0) return linesOf(settings);
  const rewritten = [option, ...keys.filter((key) => isIn(option, key))];
  const isRewritten = (/** @type {string} */ name) => rewritten.some((key) => isIn(name, key));
  let lines = linesOf(Object.fromEntries(Object.entries(settings).filter(([name]) => isRewritten(name))));
  const changed = text.replace(/\n*$/, '\n').replace(ENTRY, (entry, key) => {
    if (!isRewritten(key)) return entry;
    [entry, lines] = [lines, ''];
    return entry;
  });
  return changed + lines;
}

/** @param {Option} it */
function optionField({ option, kind, choices, needed, usual, about }) {
  const words = kind === 'flag' ? ['true', 'false'] : choices && choices.split(' ');
  const hint = kind === 'secret' ? '${env:NAME} or ${file:PATH}' : usual;
  return field(needed ? `${option} (required)` : option, option, {
    help: about.replaceAll('`', ''),
    ...(words ? { choices: { '': usual && `${usual} (default)`, ...choicesOf(...words) } } : { placeholder: hint }),
  });
}

/**
 * @param {Plugin} plugin
 * @param {string} end This option names what a sink reads, or what a source writes.
 */
function optionFields({ options }, end) {
  const offered = options.filter(({ option }) => option !== 'type' && !option.endsWith('*'));
  const isFirst = (/** @type {Option} */ it) => (it.needed && it.common) || it.option === end;
  const maps = options.map(({ option }) => option).filter((option) => option.endsWith('*'));
  return h(
    'fieldset.options',
    offered.filter(isFirst).map(optionField),
    offered.filter((it) => !it.common && it.needed).map(optionField),
    offered.filter((it) => !it.common && !it.needed).map(optionField),
    maps.length > 0 && note(`Write ${maps.join(', ')} in the YAML text.`),
    h(
      'details',
      h('summary', 'Filters, batches, retries and other common options'),
      h('div.options', offered.filter((it) => it.common && !isFirst(it)).map(optionField)),
    ),
  );
}

/**
 * @param {string} text
 * @param {{ settings?: Record<string, string> }} shown Of the connector that is being changed. No other one is replaced,
 *   and this one only while it has these settings.
 */
function apply(text, shown) {
  const own = shown.settings?.name;
  const load = async () => (await get(path`ext/connect/v1/connectors/${own ?? ''}`)).settings;
  return ask({
    title: 'Apply this connector?',
    text: own ? `It replaces ${own} if it has that name, and continues from its positions.` : 'Its name must be new.',
    verb: 'Apply',
    async run() {
      if (own && JSON.stringify(await load()) !== JSON.stringify(shown.settings))
        throw new Problem(0, { detail: 'Somebody has changed it meanwhile. Load the page again, and repeat your edit.' });
      const url = `${API}/apply${queryOf({ new: true, except: own })}`;
      const [{ name, result, problem: obstacle }] = (await post(url, { text })).connectors;
      if (own) shown.settings = await load();
      go('connectors', { name });
      return `The connector ${name} is ${result}${obstacle ? `, but cannot start: ${obstacle}` : ''}.`;
    },
  });
}

/** @param {{ name: string, error: string, notes: string[] }} probed */
function outcomeOf({ name, error, notes }) {
  const verdict = error ? state('failed', 'bad') : notes.length > 0 ? state('has problems', 'warn') : state('reached', 'good');
  return h('p', verdict, ` ${name} `, [error, ...notes].filter(Boolean).join('; '));
}

/**
 * @param {string} type
 * @param {Record<string, string>} [settings] Those of an existing connector.
 */
export async function connectorEditor(type, settings) {
  /** @type {[Plugin, string | false]} */
  const [plugin, example] = await Promise.all([
    get(path`ext/connect/v1/plugins/${type}`),
    !settings && fetch(path`page/examples/${type}.yaml`).then((response) => (response.ok ? response.text() : '')),
  ]);
  /** @type {Record<string, string>} */
  let current = { name: type, type, ...settings };
  const source = codeField('Connector, in YAML', 'text', { rows: 14, value: linesOf(current) });
  const fields = optionFields(plugin, plugin.direction === 'sink' ? 'from.topics' : 'to.topic');
  const shown = { settings };
  const unreadable = h('div');
  const outcomes = h('div.field', { role: 'status' });

  function fillFields() {
    for (const control of fields.querySelectorAll('input, select')) {
      const value = current[control.name] ?? '';
      if (control.options && ![...control.options].some((each) => each.value === value))
        control.add(h('option', { value }, value));
      control.value = value;
      // A field of one line would drop the line breaks.
      control.readOnly = value.includes('\n');
    }
  }
  const readSoon = settled(async () => {
    const text = source.area.value;
    const answer = await post(`${API}/read`, { text }).catch((error) => ({ error }));
    if (text !== source.area.value) return;
    fill(unreadable, answer.error && problem(answer.error));
    if (answer.error) return;
    current = answer.settings;
    fillFields();
    fields.disabled = false;
  });
  /** The form waits until it shows the new text. */
  function followText() {
    fields.disabled = true;
    readSoon();
  }
  /** @param {string} text */
  function setText(text) {
    source.area.value = text;
    source.renumber();
  }
  async function probe() {
    fill(outcomes);
    fill(outcomes, (await post(`${API}/probe`, { text: source.area.value })).connectors.map(outcomeOf));
  }
  function useExample() {
    setText(example || '');
    followText();
  }
  fields.oninput = (/** @type {{ target: HTMLInputElement }} */ { target: { name, value } }) => {
    // An empty field removes the option, so that its default applies.
    if (value === '') delete current[name];
    else current[name] = value;
    setText(withOption(source.area.value, current, name));
    fill(outcomes);
  };
  source.area.addEventListener('input', () => {
    followText();
    fill(outcomes);
  });
  fillFields();

  const buttons = h(
    'div.actions',
    h('button', 'Probe'),
    adminAction('Apply', () => apply(source.area.value, shown), 'primary'),
  );
  return columns(
    panel(`Options of ${type}`, null, unreadable, fields),
    h(
      'div.stack.beside',
      panel('Settings', null, form(probe, source, buttons, outcomes)),
      example && panel('Example', button('Use the example', useExample), h('pre', { tabindex: 0 }, example)),
    ),
  );
}
