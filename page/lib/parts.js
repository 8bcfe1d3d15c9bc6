// Braid, Apache-2.0.
//
// What all views are made of.
import { addressOf, link } from './address.js';
import { h } from './dom.js';
import { fitted } from './fitted.js';
import { session } from './session.js';
import { PROTOCOLS, UNKNOWN } from './words.js';

export const heading = (title, about, ...actions) =>
  h('div.heading', h('div', h('h1', title), h('p', about)), h('div.actions', actions));

/** The heading of one thing, with the way back to all of them. */
export const headingOf = (section, name, ...actions) => heading(name, link(`← All ${section}`, section), ...actions);

export const panel = (title, aside, ...content) =>
  h('section.panel', h('header', h('h2', title), h('div.actions', aside)), content);

export const columns = (...panels) => h('div.columns', panels);
export const note = (...text) => h('p.note', text);
export const code = (text) => h('code', text);
export const protocol = (name) => h('span.protocol', { class: name }, PROTOCOLS[name] ?? name ?? UNKNOWN);

/** `tone` is good, warn, bad or none. */
export const state = (text, tone) => h('span.state', { class: tone }, text);

/** `look` is primary, danger, quiet or none. */
export const button = (text, onclick, look) => h('button', { type: 'button', class: look, onclick }, text);
/** A button that changes something: readers have none. */
export const action = (...how) => !session.isReader && button(...how);
export const adminAction = (...how) => session.administers && button(...how);
export const buttonTo = (text, section, values) => h('a.button', { href: addressOf(section, values) }, text);

/** Links to the views of a section: `{ view: title }`. */
export const tabs = (section, titles, current = '') =>
  h(
    'nav.tabs',
    { 'aria-label': `Views of ${section}` },
    Object.entries(titles).map(([view, title]) =>
      h('a', { href: addressOf(section, { view }), 'aria-current': view === current && 'page' }, title),
    ),
  );

/** A row of large figures: `{ title: text }`. */
export const figures = (all) =>
  h(
    'dl.figures',
    Object.entries(all).map(([title, text]) => h('div', h('dt', title), h('dd', text))),
  );

/** Names and values, of an object or of pairs; those without a value are left out. */
export const facts = (all) =>
  h(
    'dl.facts',
    (Array.isArray(all) ? all : Object.entries(all))
      .filter(([, value]) => value != null && value !== false)
      .map(([name, value]) => [h('dt', name), h('dd', value === '' ? h('small', 'empty') : value)]),
  );

/** AMQP's arguments and properties. */
export const asTexts = (values = {}) =>
  Object.entries(values).map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]);

/** A line for each, in which a text has quotes: 2 does not match "2". */
export const typedLines = (values = {}) =>
  Object.entries(values).map(([name, value]) => h('div', `${name}=${JSON.stringify(value)}`));

/** A column is `[title, cell(row), class]`, where the class is `figure` (to the right), `narrow`, `prose` or `buttons`. */
export function table(shape, rows, whenEmpty) {
  if (rows.length === 0) return typeof whenEmpty === 'function' ? whenEmpty() : note(whenEmpty);
  const shown = shape.filter(Boolean);
  const cellsOf = (row) =>
    shown.map(([title, cell, kind]) => h('td', { class: kind, 'data-title': title }, cell(row) ?? UNKNOWN));
  const titles = shown.map(([title, , kind]) => h('th', { class: kind }, h('span', title)));
  const body = rows.map((row) => h('tr', cellsOf(row)));
  return fitted(h('table', h('thead', h('tr', titles)), h('tbody', body)));
}

export function select(label, choices, onchange) {
  return h(
    'select',
    { 'aria-label': label, onchange },
    Object.entries(choices).map(([value, text]) => h('option', { value }, text)),
  );
}

export const searchField = (label, oninput, placeholder = label) =>
  h('input', { type: 'search', 'aria-label': label, placeholder, oninput, autocomplete: 'off', spellcheck: 'false' });
