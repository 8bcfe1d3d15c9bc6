// Braid, Apache-2.0.
//
// Choosing a connector's type, and filling in its options. The YAML text is what gets probed and applied. The form is
// generated from the type's options, and each of its fields edits one line of that text.
import { addressOf, go } from '../lib/address.js';
import { get, path, post } from '../lib/api.js';
import { ask, choicesOf, field, form } from '../lib/dialog.js';
import { fill, h } from '../lib/dom.js';
import { codeField } from '../lib/editor.js';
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
const lineOf = (option, value) => `${option}: ${/^\w[\w./-]*$/.test(value) ? value : JSON.stringify(value)}\n`;

/** Matches an option's line, and the indented lines that continue it. @param {string} option */
const entryOf = (option) => new RegExp(`^${option.replaceAll('.', '\\.')}:(.*)(?:\\n[ \\t].*)*\\n?`, 'm');

/**
 * @param {string} text
 * @param {string} option
 */
function valueIn(text, option) {
  const written = text.match(entryOf(option))?.[1].trim() ?? '';
  try {
    return written.startsWith('"') ? JSON.parse(written) : written.replace(/^\[(.*)\]$/, '$1');
  } catch {
    return written;
  }
}

/**
 * An empty value removes the option, so that its default applies.
 * @param {string} text
 * @param {string} option
 * @param {string} value
 */
function withValue(text, option, value) {
  const line = value === '' ? '' : lineOf(option, value);
  return entryOf(option).test(text) ? text.replace(entryOf(option), () => line) : text.replace(/\n*$/, '\n') + line;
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
    'div.options',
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

/** @param {string} text */
const apply = (text) =>
  ask({
    title: 'Apply this connector?',
    text: 'It replaces any connector of the same name, and continues from its positions.',
    verb: 'Apply',
    async run() {
      const [{ name, result, problem }] = (await post(`${API}/apply`, { text })).connectors;
      go('connectors', { name });
      return `The connector ${name} is ${result}${problem ? `, but cannot start: ${problem}` : ''}.`;
    },
  });

/** @param {{ name: string, error: string }} probed */
const outcomeOf = ({ name, error }) =>
  h('p', error ? state('failed', 'bad') : state('reached', 'good'), ` ${name} ${error}`);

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
  const value = Object.entries({ name: type, type, ...settings })
    .map(([option, text]) => lineOf(option, text))
    .join('');
  const source = codeField('Connector, in YAML', 'text', { rows: 14, value });
  const fields = optionFields(plugin, plugin.direction === 'sink' ? 'from.topics' : 'to.topic');
  const outcomes = h('div.field', { role: 'status' });

  function fillFields() {
    for (const control of fields.querySelectorAll('input, select'))
      control.value = valueIn(source.area.value, control.name);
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
    fillFields();
  }
  fields.oninput = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    setText(withValue(source.area.value, target.name, target.value));
  source.area.addEventListener('input', fillFields);
  fillFields();

  const buttons = h(
    'div.actions',
    h('button', 'Probe'),
    adminAction('Apply', () => apply(source.area.value), 'primary'),
  );
  return columns(
    panel(`Options of ${type}`, null, fields),
    h(
      'div.stack.beside',
      panel('Settings', null, form(probe, source, buttons, outcomes)),
      example && panel('Example', button('Use the example', useExample), h('pre', { tabindex: 0 }, example)),
    ),
  );
}
