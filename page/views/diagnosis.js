// Braid, Apache-2.0.
//
// For when something is odd: where a message would go, who does not keep up, what is logged, and how it is all set.
import { call, checkOut, get } from '../lib/api.js';
import { ask, askToSet, choicesOf, field, form, withLoaded } from '../lib/dialog.js';
import { fill, h } from '../lib/dom.js';
import { list, pagedHere } from '../lib/list.js';
import { live } from '../lib/live.js';
import { adminAction, code, columns, facts, heading, panel, protocol, state, table, tabs } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { bytes, number, sentence } from '../lib/words.js';
import { clientLink } from './clients.js';

function trace() {
  const way = h('div', { role: 'status' });
  async function follow({ name, topic, exchange, vhost, sender, payload }) {
    fill(way);
    const target = exchange ? { exchange, routing_key: name, vhost } : { name };
    const traced = await get('api/v1/trace', { ...target, topic, as: sender, payload });
    const { steps } = traced;
    fill(
      way,
      h('p', 'The message ', code(traced.name), ` would be ${traced.verdict}.`),
      !traced.complete && h('p.caution', 'This is incomplete: there are more receivers, or a node does not answer.'),
      table(
        [
          ['Who', (step) => [step.name, h('small', ` ${step.kind.replaceAll('_', ' ')}`)]],
          ['Gets it', ({ gets }) => (gets ? state('yes', 'good') : state('no')), 'figure'],
          ['Why', ({ why }) => sentence(why), 'prose'],
        ],
        steps,
        'Nobody would get it.',
      ),
    );
  }
  return panel(
    'Where would a message go?',
    'nothing is sent',
    form(
      follow,
      h(
        'div.row',
        field('MQTT topic or routing key', 'name', { required: true, placeholder: 'sensors/kitchen/temperature' }),
        field('Exchange', 'exchange', { placeholder: 'none: by MQTT' }),
        field('Virtual host', 'vhost', { placeholder: '/' }),
        field('Record of the topic', 'topic', { placeholder: 'none: by MQTT' }),
        field('Sent by', 'sender', { placeholder: 'a user' }),
        field('Payload', 'payload'),
        h('button', 'Trace'),
      ),
      way,
    ),
  );
}

const slowClients = ({ clients }) =>
  table(
    [
      ['Client', clientLink],
      ['Protocol', (client) => protocol(client.protocol), 'narrow'],
      ['Unsent', ({ unsent_bytes }) => bytes(unsent_bytes), 'figure'],
      ['Waiting', ({ waiting }) => number(waiting), 'figure'],
    ],
    clients.filter((client) => client.unsent_bytes > 0 || client.waiting > 0),
    'There are no slow clients.',
  );

const setLevel = (node) =>
  ask({
    title: 'Change what is logged',
    text: `On node ${node}, until it restarts.`,
    fields: [
      field('Level', 'level', { choices: choicesOf('trace', 'debug', 'info', 'warn', 'error', 'off'), value: 'info' }),
      field('Component', 'component', { placeholder: 'all' }),
    ],
    verb: 'Change',
    async run({ level, component }) {
      const body = component ? { components: { [component]: level } } : { level };
      // In a cluster another may answer for the page by now.
      await call('PATCH', 'api/v1/log', { body, headers: { 'Braid-Node': node } });
      return `The level is ${level}.`;
    },
  });

const tools = () => [
  trace(),
  columns(
    panel(
      'Slow readers',
      null,
      live(() => get('api/v1/clients', { sort: 'unsent', limit: 10 }), slowClients),
    ),
    live(
      () => get('api/v1/log'),
      ({ node, level, components }) =>
        panel(
          `Log levels of node ${node}`,
          adminAction('Change', () => setLevel(node)),
          facts({ 'All components': level, ...components }),
        ),
    ),
  ),
];

const set = ({ setting }) =>
  withLoaded(checkOut('api/v1/settings'), ({ current, save }) =>
    askToSet({
      setting,
      value: current.settings.find((each) => each.setting === setting).value,
      text: 'The change applies immediately, on all nodes.',
      save: (text) => save('PATCH', { settings: { [setting]: text } }),
    }),
  );

const settings = () =>
  list({
    things: 'settings',
    load: pagedHere('settings', () => get('api/v1/settings')),
    shape: [
      ['Setting', ({ setting }) => setting],
      ['Value', ({ value }) => code(value)],
      ['From', ({ from }) => from, 'narrow'],
      session.administers && ['Change', (each) => adminAction('Change', () => set(each), 'quiet'), 'buttons'],
    ],
  });

export const diagnosis = ({ view }) => [
  heading('Diagnosis', 'Find out why a message does not arrive.'),
  tabs('diagnosis', { '': 'Tools', settings: 'Shared settings' }, view),
  view === 'settings' ? settings() : tools(),
];
