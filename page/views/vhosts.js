// Braid, Apache-2.0.
//
// AMQP's virtual hosts.
import { get, path, put, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field } from '../lib/dialog.js';
import { list } from '../lib/list.js';
import { adminAction, heading } from '../lib/parts.js';
import { session } from '../lib/session.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ name: string, description: string, tags: string[], default_queue_type: string }} Vhost
 */

/** @param {string} name */
const pathOf = (name) => path`api/vhosts/${name}`;

/** @param {Vhost} [vhost] Without it, the dialog creates one. */
const edit = (vhost) =>
  ask({
    title: vhost ? `Change ${vhost.name}` : 'New virtual host',
    fields: [
      !vhost && field('Name', 'name', { required: true }),
      field('Description', 'description', { value: vhost?.description }),
      field('Default queue type', 'default_queue_type', {
        choices: choicesOf('classic', 'quorum', 'stream'),
        value: vhost?.default_queue_type,
      }),
    ],
    verb: vhost ? 'Change' : 'Create',
    async run({ name = vhost?.name, ...values }) {
      if (!vhost && (await get(pathOf(name)).catch(() => null))) throw new Error(`The virtual host ${name} exists.`);
      await put(pathOf(name), { ...values, tags: vhost?.tags });
      return `${vhost ? 'Changed' : 'Created'} ${name}.`;
    },
  });

/** @param {Vhost} vhost */
const destroy = ({ name }) =>
  askToDestroy('Delete', name, 'All its queues, messages, exchanges and policies are deleted too.', async () => {
    await remove(pathOf(name));
    return `Deleted ${name}.`;
  });

/** @type {() => Columns<Vhost>} */
const columns = () => [
  ['Name', ({ name }) => name],
  ['Description', ({ description }) => description || null, 'minor'],
  ['Default queue type', ({ default_queue_type }) => default_queue_type],
  session.administers && ['Change', (it) => adminAction('Change', () => edit(it), 'quiet'), 'buttons'],
  session.administers && ['Delete', (it) => adminAction('Delete', () => destroy(it), 'quiet'), 'buttons'],
];

export const vhosts = () => [
  heading(
    'Virtual hosts',
    'Each has its own AMQP queues, exchanges and policies.',
    adminAction('New virtual host', () => edit(), 'primary'),
  ),
  list({
    things: 'vhosts',
    called: 'virtual hosts',
    load: (/** @type {PageQuery} */ query) => get('api/v1/vhosts', query),
    shape: columns(),
    whenEmpty: 'There are no virtual hosts.',
  }),
];
