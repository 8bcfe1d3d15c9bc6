// Braid, Apache-2.0.
//
// Connectors: how they are, what has happened to them, and an editor for their settings.
import { go, link } from '../lib/address.js';
import { get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field, form } from '../lib/dialog.js';
import { fill, h } from '../lib/dom.js';
import { list, pagedHere } from '../lib/list.js';
import { live, problem } from '../lib/live.js';
import { adminAction, buttonTo, columns, facts, heading, headingOf, note, panel, state, table } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { number } from '../lib/words.js';

const API = 'ext/connect/v1';
const pathOf = (name) => path`ext/connect/v1/connectors/${name}`;
const TONES = { running: 'good', retrying: 'bad', failed: 'bad', paused: 'warn', stopped: 'warn' };
const stateOf = (it) => state(it.state, TONES[it.state]);
const ifOff = (error) =>
  error.status === 404 ? note('Connectors are disabled by the setting extensions.connect.enabled.') : problem(error);

/** What `promise` yields, when it is there. */
function later(promise) {
  const place = h('div', { 'aria-busy': 'true' });
  promise.catch(ifOff).then((content) => place.replaceWith(...[content].flat()));
  return place;
}

const asYaml = ({ name, type, ...rest }) =>
  Object.entries({ name, type, ...rest })
    .map(([option, value]) => `${option}: ${/^\w[\w./-]*$/.test(value) ? value : JSON.stringify(value)}\n`)
    .join('');

const OPTIONS = [
  ['Option', ({ option }) => option],
  ['Default', ({ needed, usual }) => (needed ? h('b', 'required') : usual)],
  ['About', ({ about }) => about, 'minor'],
];

function editor(settings, options) {
  const source = field('Connector, in YAML', 'text', { rows: 14, value: asYaml(settings) });
  const text = () => source.querySelector('textarea').value;
  const shown = h('div.field', { role: 'status' });
  async function probe() {
    fill(shown);
    const { connectors } = await post(`${API}/probe`, { text: text() });
    const outcome = ({ name, error }) => h('p', error ? state('failed', 'bad') : state('reached', 'good'), ` ${name} ${error}`);
    fill(shown, connectors.map(outcome));
  }
  const apply = () =>
    ask({
      title: 'Apply this connector?',
      text: 'It replaces any connector of the same name, and continues from its positions.',
      verb: 'Apply',
      async run() {
        const [{ name, result, problem: obstacle }] = (await post(`${API}/apply`, { text: text() })).connectors;
        go('connectors', { name });
        return `The connector ${name} is ${result}${obstacle ? `, but cannot start: ${obstacle}` : ''}.`;
      },
    });
  const buttons = h('div.actions', h('button', 'Probe'), adminAction('Apply', apply, 'primary'));
  return [panel('Settings', null, form(probe, source, buttons, shown)), options && panel('Options', null, table(OPTIONS, options))];
}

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
  ['Position', ({ position }) => number(position), 'figure minor'],
  ['Lag', ({ lag }) => number(lag), 'figure'],
];
const OF_SOURCE = [
  ['Task', ({ task }) => task, 'narrow'],
  ['Position', ({ position }) => position],
];
const LINES = [
  ['Time', ({ time }) => time, 'minor'],
  ['Events', ({ text }) => text],
];

function describe([it, { lines }]) {
  const { name, direction, dead_letter_topic: topic } = it;
  const ends = direction === 'sink' ? choicesOf('earliest', 'latest') : choicesOf('earliest');
  const behind = [...it.positions].sort((a, b) => b.lag - a.lag).slice(0, 20);
  const orders = [
    order(name, it.state === 'paused' || it.state === 'stopped' ? 'Resume' : 'Pause'),
    it.holding && order(name, 'Continue', 'The refused messages of its backlog become dead letters.'),
    order(name, 'Reset', 'Messages will be repeated or skipped.', () => field('To', 'to', { choices: ends })),
    order(name, 'Replay', 'Its dead letters are tried again.'),
  ];
  const how = facts({
    State: stateOf(it),
    Error: it.error || null,
    Note: it.notes.join('; ') || null,
    Type: `${it.type}, a ${direction}`,
    Node: it.node,
    Lag: it.lag != null && number(it.lag),
    Messages: number(it.messages),
    'Skipped': number(it.filtered),
    'Dead letters': link(number(it.dead_letters), 'data', { topic }),
  });
  return [
    columns(
      panel('Now', orders, how),
      panel('Positions', null, table(direction === 'sink' ? POSITIONS : OF_SOURCE, behind, 'It has none.')),
    ),
    panel('Log', null, table(LINES, lines.slice(-10).reverse(), 'Nothing yet.')),
  ];
}

const destroy = (name) =>
  askToDestroy('Delete', name, 'Its positions are deleted too, but not its topics.', async () => {
    await remove(pathOf(name));
    go('connectors');
    return `Deleted ${name}.`;
  });

const oneConnector = (name) => [
  headingOf('connectors', name, adminAction('Delete', () => destroy(name))),
  live(() => Promise.all([get(pathOf(name)), get(`${pathOf(name)}/logs`)]), describe),
  session.administers && later(get(pathOf(name)).then(({ settings }) => editor(settings)[0], () => [])),
];

function draft({ type, direction, options }) {
  const needed = options.filter((each) => each.needed).map(({ option }) => [option, '']);
  const end = direction === 'sink' ? 'from.topics' : 'to.topic';
  return editor({ ...Object.fromEntries(needed), name: type, type, [end]: '' }, options);
}

const types = () =>
  list({
    things: 'plugins',
    load: pagedHere('plugins', () => get(`${API}/plugins`)),
    shape: [
      ['Type', ({ type }) => link(type, 'connectors', { view: 'new', type })],
      ['Direction', ({ direction }) => direction, 'narrow'],
      ['About', ({ about }) => about, 'minor'],
      ['Tested with', ({ tried, tried_with }) => (tried === 'itself' ? tried_with : 'a stand-in only'), 'minor'],
    ],
  });

const allConnectors = () =>
  list({
    things: 'connectors',
    load: pagedHere('connectors', () => get(`${API}/connectors`)),
    shape: [
      ['Name', ({ name }) => link(name, 'connectors', { name })],
      ['Type', ({ type }) => type, 'minor'],
      ['State', stateOf, 'narrow'],
      ['Lag', ({ lag }) => number(lag), 'figure'],
      ['Messages', ({ messages }) => number(messages), 'figure minor'],
      ['Dead letters', ({ dead_letters }) => number(dead_letters), 'figure minor'],
    ],
    whenEmpty: 'There are no connectors.',
  });

export function connectors({ name, view, type }) {
  if (name) return oneConnector(name);
  if (view === 'new')
    return [
      headingOf('connectors', 'New connector'),
      type ? later(get(path`ext/connect/v1/plugins/${type}`).then(draft)) : types(),
    ];
  const add = session.administers && buttonTo('New connector', 'connectors', { view: 'new' });
  return [
    heading('Connectors', 'Move messages between topics and other systems.', add),
    later(get(`${API}/plugins`).then(allConnectors)),
  ];
}
