// Braid, Apache-2.0.
//
// AMQP's virtual hosts.
import { checkOut, create, get, path, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field, withLoaded } from '../lib/dialog.js';
import { list } from '../lib/list.js';
import { adminAction, heading } from '../lib/parts.js';
import { session } from '../lib/session.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ name: string, description: string, tags: string[], default_queue_type: string }} Vhost
 */

/** @param {string} name */
const pathOf = (name) => path`api/vhosts/${name}`;

/**
 * @param {{ current?: Vhost, save?: (method: string, body: object) => Promise<unknown> }} [checkedOut] Without it, the
 *   dialog creates one.
 */
const edit = ({ current: vhost, save } = {}) =>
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
      await (save ? save('PUT', { ...values, tags: vhost?.tags }) : create(pathOf(name), values));
      return `${vhost ? 'Changed' : 'Created'} ${name}.`;
    },
  });

/** @param {Vhost} vhost */
const change = ({ name }) => withLoaded(checkOut(pathOf(name)), edit);

/** @param {Vhost} vhost */
const destroy = ({ name }) =>
  askToDestroy('Delete', name, 'All its queues, messages, exchanges and policies are deleted too.', async () => {
    await remove(pathOf(name));
    return `Deleted ${name}.`;
  });

/** @type {() => Columns<Vhost>} */
const columns = () => [
  ['Name', ({ name }) => name],
  ['Description', ({ description }) => description || null],
  ['Default queue type', ({ default_queue_type }) => default_queue_type],
  session.administers && ['Change', (it) => adminAction('Change', () => change(it), 'quiet'), 'buttons'],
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
