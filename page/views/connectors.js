// Braid, Apache-2.0.
//
// Connectors: how they are, what has happened to them, and what can be done about it.
import { go, link } from '../lib/address.js';
import { get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field } from '../lib/dialog.js';
import { busiestHistory, itemHistory } from '../lib/history.js';
import { list, pagedHere } from '../lib/list.js';
import { later, live, problem } from '../lib/live.js';
import { adminAction, buttonTo, columns, facts, heading, headingOf, note, panel, table } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { statusOf } from '../lib/status.js';
import { number } from '../lib/words.js';
import { connectorCatalog, connectorEditor } from './connector_editor.js';

const API = 'ext/connect/v1';
const pathOf = (name) => path`ext/connect/v1/connectors/${name}`;
export const ifOff = (error) =>
  error.status === 404 ? note('Connectors are disabled by the setting extensions.connect.enabled.') : problem(error);

const order = (name, verb, text, fields) =>
  adminAction(verb, () =>
    ask({
      title: `${verb} ${name}?`,
      text,
      fields: fields?.(),
      verb,
      run: async (values) => `${name} is ${(await post(`${pathOf(name)}/${verb.toLowerCase()}`, values)).result}.`,
    }),
  );

const POSITIONS = [
  ['Topic', ({ topic }) => topic],
  ['Partition', ({ partition }) => partition, 'figure'],
  ['Position', ({ position }) => number(position), 'figure'],
  ['Lag', ({ lag }) => number(lag), 'figure'],
];
const OF_SOURCE = [
  ['Task', ({ task }) => task, 'narrow'],
  ['Position', ({ position }) => position],
];
const LINES = [
  ['Time', ({ time }) => time],
  ['Event', ({ text }) => text, 'prose'],
];

export const deadLettersOf = ({ dead_letters, dead_letter_topic: topic }) =>
  dead_letters > 0 ? link(`${number(dead_letters)} waiting`, 'data', { topic }) : 'none';

function describe([it, { lines }]) {
  const { name, direction } = it;
  const ends = direction === 'sink' ? choicesOf('earliest', 'latest') : choicesOf('earliest');
  const behind = [...it.positions].sort((a, b) => b.lag - a.lag).slice(0, 20);
  const cut = behind.length < it.positions.length && `the ${behind.length} furthest behind, of ${it.positions.length}`;
  const orders = [
    order(name, it.state === 'paused' || it.state === 'stopped' ? 'Resume' : 'Pause'),
    it.holding && order(name, 'Continue', 'The refused messages of its backlog become dead letters.'),
    order(name, 'Reset', 'Messages will be repeated or skipped.', () => field('To', 'to', { choices: ends })),
    order(name, 'Replay', 'Its dead letters are tried again.'),
  ];
  const how = facts({
    State: statusOf(it),
    Error: it.error || null,
    Note: it.notes.join('; ') || null,
    Type: `${it.type}, a ${direction}`,
    Node: it.node,
    Lag: it.lag != null && number(it.lag),
    Messages: number(it.messages),
    Skipped: number(it.filtered),
    'Dead letters': deadLettersOf(it),
  });
  return [
    columns(
      panel('Now', orders, how),
      panel('Positions', cut, table(direction === 'sink' ? POSITIONS : OF_SOURCE, behind, 'It has none.')),
    ),
    panel('Log', lines.length > 10 && 'the last 10 events', table(LINES, lines.slice(-10).reverse(), 'Nothing yet.')),
  ];
}

const destroy = (name) =>
  askToDestroy('Delete', name, 'Its positions are deleted too, but not its topics.', async () => {
    await remove(pathOf(name));
    go('connectors');
    return `Deleted ${name}.`;
  });

const oneConnector = (name) => [
  headingOf(
    'connectors',
    name,
    adminAction('Delete', () => destroy(name)),
  ),
  live(() => Promise.all([get(pathOf(name)), get(`${pathOf(name)}/logs`)]), describe),
  itemHistory(
    { scope: 'connectors', name },
    { Traffic: { messages: 'messages', dead_letters: 'dead letters' }, Lag: { lag: 'not written' } },
  ),
  session.administers &&
    later(
      get(pathOf(name)).then(({ type, settings }) => connectorEditor(type, settings)),
      () => [],
    ),
];

const allConnectors = () => [
  list({
    things: 'connectors',
    load: pagedHere('connectors', () => get(`${API}/connectors`)),
    shape: [
      ['Name', ({ name }) => link(name, 'connectors', { name })],
      ['Type', ({ type }) => type],
      ['State', statusOf, 'narrow'],
      ['Lag', ({ lag }) => number(lag), 'figure'],
      ['Messages', ({ messages }) => number(messages), 'figure'],
      ['Dead letters', ({ dead_letters }) => number(dead_letters), 'figure'],
    ],
    whenEmpty: 'There are no connectors. “New connector” lists the systems that Braid can write to or read from.',
  }),
  busiestHistory('Busiest connectors', { scope: 'connectors' }, { messages: 'Traffic', lag: 'Lag' }),
];

export function connectors({ name, view, type }) {
  if (name) return oneConnector(name);
  if (view === 'new')
    return [headingOf('connectors', 'New connector'), later(type ? connectorEditor(type) : connectorCatalog(), ifOff)];
  const add = session.administers && buttonTo('New connector', 'connectors', { view: 'new' });
  return [
    heading('Connectors', 'Move messages between topics and other systems.', add),
    later(get(`${API}/plugins`).then(allConnectors), ifOff),
  ];
}
