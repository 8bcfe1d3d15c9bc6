// Braid, Apache-2.0.
//
// A list of names with typed values in a form: AMQP's arguments, a policy's definition, a topic's settings, headers.
import { Problem } from './api.js';
import { h } from './dom.js';
import { button, select } from './parts.js';

/** @typedef {{ name: string, type: string, text: string }} Row */

/** Each reads a value, and returns undefined if the text is none. @type {Record<string, (text: string) => unknown>} */
const READERS = {
  text: (text) => text,
  base64: (text) => text.trim(),
  'no value': () => null,
  number: (text) => (/^\s*-?\d+(\.\d+)?\s*$/.test(text) && Math.abs(+text) < 2 ** 53 ? +text : undefined),
  'true or false': (text) => ({ true: true, false: false })[text.trim()],
  JSON(text) {
    try {
      return JSON.parse(text);
    } catch {
      return undefined;
    }
  },
};

/** @type {(type: string, names: string) => Record<string, string>} */
const having = (type, names) => Object.fromEntries(names.split(' ').map((name) => [name, type]));
/** @type {(prefix: string) => Record<string, string>} */
const ofQueues = (prefix) => ({
  ...having('number', 'message-ttl expires max-length max-length-bytes delivery-limit'.replace(/\S+/g, `${prefix}$&`)),
  ...having('text', 'dead-letter-exchange dead-letter-routing-key overflow max-age'.replace(/\S+/g, `${prefix}$&`)),
});

/** The names that the broker knows, with their types. */
export const KNOWN = {
  queue: {
    ...ofQueues('x-'),
    ...having('number', 'x-max-priority x-consumer-timeout'),
    'x-queue-type': 'text',
    'x-single-active-consumer': 'true or false',
  },
  exchange: having('text', 'alternate-exchange x-delayed-type'),
  binding: { 'x-match': 'text' },
  policy: { ...ofQueues(''), 'consumer-timeout': 'number', 'alternate-exchange': 'text' },
};

/** @param {string} detail */
const mistake = (detail) => new Problem(0, { detail });
let lists = 0;

/**
 * Returns a field whose `read()` gives the rows with their values, or throws what is wrong. A known name has its type
 * and its value is trimmed. A row of `rows` that nobody has edited is returned as it came.
 * @template {Row} Given
 * @param {string} label
 * @param {{ rows?: Given[], types?: string[], known?: Record<string, string> }} how
 */
export function pairsField(label, { rows = [], types = ['text'], known = {} } = {}) {
  const list = h('div');
  const id = `names-${++lists}`;

  /** @param {Given} [given] */
  function addRow(given) {
    const attributes = { autocomplete: 'off', spellcheck: 'false' };
    const name = h('input', { ...attributes, 'aria-label': `${label}: name`, placeholder: 'name', list: id });
    const text = h('input', { ...attributes, 'aria-label': `${label}: value`, placeholder: 'value' });
    const type = select(`${label}: type`, Object.fromEntries(types.map((each) => [each, each])));
    const row = h('div.pair', name, types.length > 1 && type, text, button('Remove', remove, 'quiet'));
    let isEdited = !given;
    function remove() {
      row.remove();
      add.focus();
    }
    row.oninput = () => {
      isEdited = true;
      type.disabled = Object.hasOwn(known, name.value.trim());
      if (type.disabled) type.value = known[name.value.trim()];
    };
    row.read = () => (isEdited ? readRow(name.value.trim(), type.value, text.value, type.disabled) : given);
    if (given) [name.value, type.value, text.value] = [given.name, given.type, given.text];
    list.append(row);
    return name;
  }

  const add = button('Add', () => addRow().focus(), 'quiet');
  add.ariaLabel = `Add to ${label}`;
  rows.length > 0 ? rows.forEach(addRow) : addRow();
  const names = Object.keys(known).map((value) => h('option', { value }));
  const element = h('fieldset.pairs', h('legend', label), list, add, h('datalist', { id }, names));
  element.read = () => [...list.children].map((row) => row.read()).filter(Boolean);
  return element;
}

/** @type {(name: string, type: string, text: string, isKnown: boolean) => (Row & { value: unknown }) | null} */
function readRow(name, type, text, isKnown) {
  if (name === '' && text === '') return null;
  if (name === '') throw mistake(`The value “${text}” has no name.`);
  if (text === '' && /=|:\s/.test(name)) throw mistake(`“${name}” has no value. Give the value in its own field.`);
  const value = READERS[type](isKnown ? text.trim() : text);
  if (value === undefined) throw mistake(`The value of ${name} is not of the type “${type}”.`);
  return { name, type, text, value };
}

/**
 * A field for an object, which its `read()` returns. Without `known` all values are texts.
 * @param {string} label
 * @param {{ values?: Record<string, unknown>, known?: Record<string, string> }} how
 */
export function objectField(label, { values = {}, known } = {}) {
  /** @type {Record<string, string>} */
  const byKind = { string: 'text', number: 'number', boolean: 'true or false', object: 'JSON' };
  const rows = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    type: byKind[typeof value],
    text: typeof value === 'string' ? value : JSON.stringify(value),
  }));
  const element = pairsField(label, { rows, known, types: known && Object.values(byKind) });
  const { read } = element;
  element.read = () => {
    const all = new Map();
    for (const { name, value } of read()) {
      if (all.has(name)) throw mistake(`${name} is given twice.`);
      all.set(name, value);
    }
    return Object.fromEntries(all);
  };
  return element;
}
