// Braid, Apache-2.0.
//
// The policies of AMQP queues and exchanges.
import { checkOut, create, get, path, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field, withLoaded } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { list } from '../lib/list.js';
import { KNOWN, objectField } from '../lib/pairs.js';
import { adminAction, code, heading, tabs, typedLines } from '../lib/parts.js';
import { session } from '../lib/session.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ name: string, vhost: string, pattern: string, 'apply-to': string, priority: number,
 *   definition: Record<string, unknown> }} Policy
 */

const TARGETS = choicesOf('all', 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges');

/** @type {(isOperator: boolean, it: { vhost: string, name: string }) => string} */
const pathOf = (isOperator, { vhost, name }) =>
  `api/${isOperator ? 'operator-' : ''}${path`policies/${vhost}/${name}`}`;

/**
 * @param {boolean} isOperator
 * @param {{ current?: Policy, save?: (method: string, body: object) => Promise<unknown> }} [checkedOut] Without it, the
 *   dialog creates one.
 */
function edit(isOperator, { current: policy, save } = {}) {
  const definition = objectField('Definition', { values: policy?.definition, known: KNOWN.policy });
  return ask({
    title: policy ? `Change ${policy.name}` : 'New policy',
    fields: [
      !policy &&
        h(
          'div.row',
          field('Name', 'name', { required: true }),
          field('Virtual host', 'vhost', { required: true, value: '/' }),
        ),
      field('Pattern', 'pattern', {
        required: true,
        value: policy?.pattern,
        help: 'A regular expression for names, such as ^jobs',
      }),
      h(
        'div.row',
        field('Applies to', 'target', { choices: TARGETS, value: policy?.['apply-to'] ?? 'queues' }),
        field('Priority', 'priority', { type: 'number', value: policy?.priority ?? 0 }),
      ),
      definition,
    ],
    verb: policy ? 'Change' : 'Create',
    async run({ name = policy?.name, vhost, pattern, target, priority }) {
      const body = { pattern, 'apply-to': target, priority: Number(priority), definition: definition.read() };
      await (save ? save('PUT', body) : create(pathOf(isOperator, { vhost, name }), body));
      return `${policy ? 'Changed' : 'Created'} ${name}.`;
    },
  });
}

/** @type {(isOperator: boolean, policy: Policy) => unknown} */
const change = (isOperator, policy) =>
  withLoaded(checkOut(pathOf(isOperator, policy)), (/** @type {object} */ it) => edit(isOperator, it));

/**
 * @param {boolean} isOperator
 * @param {Policy} policy
 */
const destroy = (isOperator, policy) =>
  askToDestroy('Delete', policy.name, 'Its limits no longer apply.', async () => {
    await remove(pathOf(isOperator, policy));
    return `Deleted ${policy.name}.`;
  });

/** @type {(isOperator: boolean) => Columns<Policy>} */
const columnsOf = (isOperator) => [
  ['Name', ({ name, vhost }) => [name, vhost !== '/' && h('small', ` in ${vhost}`)]],
  ['Pattern', ({ pattern }) => code(pattern)],
  ['Applies to', (it) => it['apply-to'], 'narrow'],
  ['Definition', ({ definition }) => typedLines(definition), 'prose'],
  ['Priority', ({ priority }) => priority, 'figure'],
  session.administers && ['Change', (it) => adminAction('Change', () => change(isOperator, it), 'quiet'), 'buttons'],
  session.administers && ['Delete', (it) => adminAction('Delete', () => destroy(isOperator, it), 'quiet'), 'buttons'],
];

/** @param {{ view?: string }} address */
export function policies({ view }) {
  const isOperator = view === 'operator';
  return [
    heading(
      'Policies',
      'A policy sets limits and options for all AMQP queues or exchanges whose names match.',
      adminAction('New policy', () => edit(isOperator), 'primary'),
    ),
    tabs('policies', { '': 'Policies', operator: 'Operator policies' }, view),
    list({
      things: 'policies',
      load: (/** @type {PageQuery} */ query) => get('api/v1/policies', { ...query, operator: isOperator }),
      shape: columnsOf(isOperator),
      whenEmpty: 'There are no policies.',
    }),
  ];
}
