// Braid, Apache-2.0.
//
// AMQP's queues: what waits in them, who takes it, and what leads into them.
import { redrive } from '../data/redrive.js';
import { go, link } from '../lib/address.js';
import { create, get, path, remove } from '../lib/api.js';
import { ask, askToDestroy, checkbox, field } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { howToConnect } from '../lib/first_client.js';
import { busiestHistory, itemHistory } from '../lib/history.js';
import { list } from '../lib/list.js';
import { live, speedometer } from '../lib/live.js';
import { KNOWN, objectField } from '../lib/pairs.js';
import { action, asTexts, buttonTo, columns, facts, figures, heading, headingOf, panel, table } from '../lib/parts.js';
import { bytes, duration, number, rate, yesNo } from '../lib/words.js';
import { bindingsPanel } from './bindings.js';

const pathOf = ({ vhost, name }) => path`api/queues/${vhost}/${name}`;

export const queueLink = ({ name, vhost }) => [
  link(name, 'queues', { name, vhost }),
  vhost !== '/' && h('small', ` in ${vhost}`),
];

function declare() {
  const more = objectField('Arguments', { known: KNOWN.queue });
  return ask({
    title: 'New queue',
    fields: [
      field('Name', 'name', { required: true }),
      field('Virtual host', 'vhost', { required: true, value: '/' }),
      more,
      checkbox('Durable: survives a restart', 'durable', true),
    ],
    verb: 'Create',
    async run({ durable, ...queue }) {
      await create(pathOf(queue), { durable: Boolean(durable), arguments: more.read() });
      return `Created ${queue.name}.`;
    },
  });
}

const purge = (queue) =>
  askToDestroy('Purge', queue.name, 'All messages that wait in it are deleted.', async () => {
    await remove(`${pathOf(queue)}/contents`);
    return `Purged ${queue.name}.`;
  });

const destroy = (queue) =>
  askToDestroy('Delete', queue.name, 'Its messages and bindings are deleted too.', async () => {
    await remove(pathOf(queue));
    go('queues');
    return `Deleted ${queue.name}.`;
  });

const describe = (queue) => [
  figures({
    Ready: number(queue.messages_ready),
    Unacknowledged: number(queue.messages_unacknowledged),
    Size: bytes(queue.message_bytes_ready),
    Oldest: duration(queue.head_message_age_seconds),
  }),
  columns(
    panel(
      'Consumers',
      null,
      table(
        [
          ['Tag', ({ consumer_tag }) => consumer_tag],
          ['Connection', ({ channel_details }) => channel_details?.connection_name],
          ['Prefetch', ({ prefetch_count }) => (prefetch_count ? number(prefetch_count) : 'any'), 'figure'],
        ],
        queue.consumer_details ?? [],
        'It has no consumers.',
      ),
    ),
    panel(
      'Declared as',
      null,
      facts([
        ['Virtual host', queue.vhost],
        ['Type', queue.type],
        ['Durable', yesNo(queue.durable)],
        ['Exclusive', yesNo(queue.exclusive)],
        ['Deleted when unused', yesNo(queue.auto_delete)],
        ['Policy', queue.policy],
        ...asTexts(queue.arguments),
      ]),
    ),
  ),
];

const oneQueue = (queue) => [
  headingOf(
    'queues',
    queue.name,
    buttonTo('Browse', 'data', { queue: queue.name, vhost: queue.vhost }),
    action('Redrive', () => redrive(queue)),
    action('Purge', () => purge(queue)),
    action('Delete', () => destroy(queue)),
  ),
  live(() => get(pathOf(queue)), describe),
  itemHistory(
    { scope: 'queues', ...queue },
    { Depth: { ready: 'ready', unacknowledged: 'unacknowledged' }, Traffic: { in: 'published', out: 'delivered' } },
  ),
  bindingsPanel({ vhost: queue.vhost, destination: queue.name }),
];

function allQueues() {
  const speedOf = speedometer();
  return [
    heading('Queues', 'AMQP queues deliver each message to one consumer.', action('New queue', declare, 'primary')),
    list({
      things: 'queues',
      load: (query) => get('api/v1/queues', query),
      orders: { name: 'By name', messages: 'Longest first' },
      shape: [
        ['Name', queueLink],
        ['Type', ({ type }) => type, 'narrow'],
        ['Ready', ({ messages_ready }) => number(messages_ready), 'figure'],
        ['Unacked', ({ messages_unacknowledged }) => number(messages_unacknowledged), 'figure'],
        ['Messages/s', ({ vhost, name, arrived }) => rate(speedOf(`${vhost} ${name}`, arrived)), 'figure'],
        ['Consumers', ({ consumers }) => number(consumers), 'figure'],
      ],
      whenEmpty: howToConnect('There are no queues. AMQP clients declare their own.', 'amqp'),
    }),
    busiestHistory('Busiest queues', { scope: 'queues' }, { ready: 'Ready', in: 'Published', out: 'Delivered' }),
  ];
}

export const queues = ({ name, vhost = '/' }) => (name ? oneQueue({ name, vhost }) : allQueues());
