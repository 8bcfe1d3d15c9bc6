// Braid, Apache-2.0.
//
// AMQP's exchanges.
import { publishToExchange } from '../data/publish.js';
import { go, link } from '../lib/address.js';
import { create, get, path, remove } from '../lib/api.js';
import { ask, askToDestroy, checkbox, choicesOf, field } from '../lib/dialog.js';
import { list } from '../lib/list.js';
import { live } from '../lib/live.js';
import { KNOWN, objectField } from '../lib/pairs.js';
import { action, asTexts, facts, heading, headingOf, panel } from '../lib/parts.js';
import { number, yesNo } from '../lib/words.js';
import { bindingsPanel } from './bindings.js';

const pathOf = ({ vhost, name }) => path`api/exchanges/${vhost}/${name}`;

function declare() {
  const more = objectField('Arguments', { known: KNOWN.exchange });
  return ask({
    title: 'New exchange',
    fields: [
      field('Name', 'name', { required: true }),
      field('Virtual host', 'vhost', { required: true, value: '/' }),
      field('Type', 'type', { choices: choicesOf('direct', 'topic', 'fanout', 'headers') }),
      more,
      checkbox('Durable: survives a restart', 'durable', true),
    ],
    verb: 'Create',
    async run({ type, durable, ...exchange }) {
      await create(pathOf(exchange), { type, durable: Boolean(durable), arguments: more.read() });
      return `Created ${exchange.name}.`;
    },
  });
}

const destroy = (exchange) =>
  askToDestroy('Delete', exchange.name, 'Its bindings are deleted too, but not the queues.', async () => {
    await remove(pathOf(exchange));
    go('exchanges');
    return `Deleted ${exchange.name}.`;
  });

const describe = (exchange) =>
  facts([
    ['Virtual host', exchange.vhost],
    ['Type', exchange.type],
    ['Durable', yesNo(exchange.durable)],
    ['Internal', yesNo(exchange.internal)],
    ['Deleted when unused', yesNo(exchange.auto_delete)],
    ...asTexts(exchange.arguments),
  ]);

const oneExchange = (exchange) => [
  headingOf(
    'exchanges',
    exchange.name,
    action('Publish', () => publishToExchange(exchange)),
    action('Delete', () => destroy(exchange)),
  ),
  panel(
    'Declared as',
    null,
    live(() => get(pathOf(exchange)), describe),
  ),
  bindingsPanel({ vhost: exchange.vhost, source: exchange.name }),
];

const allExchanges = () => [
  heading(
    'Exchanges',
    'Exchanges route AMQP messages to queues by their bindings.',
    action('New exchange', declare, 'primary'),
  ),
  list({
    things: 'exchanges',
    load: (query) => get('api/v1/exchanges', query),
    shape: [
      ['Name', ({ name, vhost }) => (name ? link(name, 'exchanges', { name, vhost }) : 'the default exchange')],
      ['Virtual host', ({ vhost }) => vhost, 'narrow'],
      ['Type', ({ type }) => type, 'narrow'],
      ['Bindings', ({ bindings }) => number(bindings), 'figure'],
    ],
    whenEmpty: 'There are no exchanges that you may see.',
  }),
];

export const exchanges = ({ name, vhost = '/' }) => (name ? oneExchange({ name, vhost }) : allExchanges());
