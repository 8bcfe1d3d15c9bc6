// Braid, Apache-2.0.
//
// What leads out of an exchange, or into a queue.
import { link } from '../lib/address.js';
import { get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, field } from '../lib/dialog.js';
import { list } from '../lib/list.js';
import { KNOWN, objectField } from '../lib/pairs.js';
import { action, code, typedLines } from '../lib/parts.js';
import { session } from '../lib/session.js';

const pathOf = ({ vhost, source, destination_type, destination }) =>
  path`api/bindings/${vhost}/e/${source}/${destination_type[0]}/${destination}`;

function bind({ vhost, source, destination }) {
  const more = objectField('Arguments', { known: KNOWN.binding });
  return ask({
    title: 'New binding',
    fields: [
      field('From the exchange', 'source', { required: true, value: source }),
      field('To', 'destination_type', { choices: { queue: 'a queue', exchange: 'an exchange' } }),
      field('Named', 'destination', { required: true, value: destination }),
      field('Routing key', 'routing_key'),
      more,
    ],
    verb: 'Bind',
    async run({ routing_key, ...ends }) {
      await post(pathOf({ vhost, ...ends }), { routing_key, arguments: more.read() });
      return `Bound ${ends.destination} to ${ends.source}.`;
    },
  });
}

const unbind = (binding) =>
  askToDestroy('Unbind', binding.destination, `It no longer gets these messages of ${binding.source}.`, async () => {
    await remove(pathOf(binding) + path`/${binding.properties_key}`);
    return `Unbound ${binding.destination}.`;
  });

/** `end` has a `vhost`, and a `source` or a `destination`. */
export const bindingsPanel = (end) =>
  list({
    things: 'bindings',
    title: 'Bindings',
    aside: action('New binding', () => bind(end)),
    load: (query) => get('api/v1/bindings', { ...query, ...end }),
    shape: [
      end.source
        ? [
            'To',
            ({ destination: name, destination_type, vhost }) => link(name, `${destination_type}s`, { name, vhost }),
          ]
        : [
            'From',
            ({ source: name, vhost }) => (name ? link(name, 'exchanges', { name, vhost }) : 'the default exchange'),
          ],
      ['Routing key', ({ routing_key }) => code(routing_key)],
      ['Arguments', (binding) => typedLines(binding.arguments)],
      !session.isReader && [
        'Unbind',
        (binding) => binding.source && action('Unbind', () => unbind(binding), 'quiet'),
        'buttons',
      ],
    ],
    whenEmpty: 'There are none.',
  });
