// Braid, Apache-2.0.
//
// The policies of AMQP queues and exchanges.
import { get, path, put, remove } from '../lib/api.js';
import { argumentsIn, ask, askToDestroy, choicesOf, field } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { list } from '../lib/list.js';
import { adminAction, asTexts, code, heading, tabs } from '../lib/parts.js';
import { session } from '../lib/session.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ name: string, vhost: string, pattern: string, 'apply-to': string, priority: number,
 *   definition: object }} Policy
 */

const TARGETS = choicesOf('all', 'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges');

/** @type {(isOperator: boolean, it: { vhost: string, name: string }) => string} */
const pathOf = (isOperator, { vhost, name }) =>
  `api/${isOperator ? 'operator-' : ''}${path`policies/${vhost}/${name}`}`;
/** @param {Policy} policy */
const linesOf = ({ definition }) => asTexts(definition).map((pair) => pair.join('='));

/**
 * @param {boolean} isOperator
 * @param {Policy} [policy] Without it, the dialog creates one.
 */
const edit = (isOperator, policy) =>
  ask({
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
      field('Definition', 'lines', {
        rows: 4,
        required: true,
        value: policy && linesOf(policy).join('\n'),
        placeholder: 'max-length=100000',
      }),
    ],
    verb: policy ? 'Change' : 'Create',
    async run({ name = policy?.name, vhost = policy?.vhost, pattern, target, priority, lines }) {
      const definition = argumentsIn(lines);
      // A value that was not edited keeps its type, such as a list or a text of digits.
      for (const [key, value] of Object.entries(policy?.definition ?? {}))
        if (lines.split(/\r?\n/).includes(asTexts({ [key]: value })[0].join('='))) definition[key] = value;
      await put(pathOf(isOperator, { vhost, name }), {
        pattern,
        'apply-to': target,
        priority: Number(priority),
        definition,
      });
      return `${policy ? 'Changed' : 'Created'} ${name}.`;
    },
  });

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
  ['Applies to', (it) => it['apply-to'], 'narrow minor'],
  ['Definition', (it) => h('span', { title: linesOf(it).join('\n') }, linesOf(it).join(', ')), 'prose minor'],
  ['Priority', ({ priority }) => priority, 'figure minor'],
  session.administers && ['Change', (it) => adminAction('Change', () => edit(isOperator, it), 'quiet'), 'buttons'],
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
