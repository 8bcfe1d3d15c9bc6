// Braid, Apache-2.0.
//
// Consumer groups: how far behind they are, and moving their offsets.
import { go, link } from '../lib/address.js';
import { get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, field } from '../lib/dialog.js';
import { h, patch } from '../lib/dom.js';
import { howToConnect } from '../lib/first_client.js';
import { busiestHistory, itemHistory } from '../lib/history.js';
import { list } from '../lib/list.js';
import { live } from '../lib/live.js';
import { action, figures, heading, headingOf, panel, state, table } from '../lib/parts.js';
import { positionOf, POSITIONS } from '../lib/position.js';
import { count, duration, number } from '../lib/words.js';
import { lagAnalyzer, lagPanel } from './lag.js';

const pathOf = (name) => path`api/v1/groups/${name}`;
const stateOf = (group) => state(group.state, group.members > 0 && (/stable/i.test(group.state) ? 'good' : 'warn'));

export const GROUP_COLUMNS = [
  ['Name', ({ name }) => link(name, 'groups', { name })],
  ['Topics', ({ topics }) => topics.join(', ')],
  ['State', stateOf, 'narrow'],
  ['Members', ({ members }) => number(members), 'figure'],
  ['Lag', ({ lag }) => number(lag), 'figure'],
  ['Oldest', ({ lag_seconds }) => duration(lag_seconds), 'figure'],
];

const MOVES = [
  ['Partition', (each) => `${each.topic} / ${each.partition}`],
  ['Now', (each) => number(each.from), 'figure'],
  ['Then', (each) => number(each.to), 'figure'],
  ['New lag', (each) => number(each.lag), 'figure'],
];

function seek(name) {
  const request = async (body) => (await post(`${pathOf(name)}/seek`, body)).offsets;
  ask({
    title: `Move the offsets of ${name}`,
    text: 'Its consumers have to be stopped first. -100 and +100 count from where it is now.',
    fields: [
      field('To', 'to', { value: 'start', help: POSITIONS }),
      field('Topic', 'topic', { placeholder: 'the partitions in which it has offsets' }),
    ],
    async preview({ to, topic }) {
      const plan = await request({ to: positionOf(to), topic: topic || undefined, dry_run: true });
      return { shown: table(MOVES, plan), plan };
    },
    verb: 'Move',
    run: async (_, offsets) => `Moved ${count((await request({ offsets })).length, 'offset')}.`,
  });
}

const destroy = (name) =>
  askToDestroy('Delete', name, 'Its committed offsets are deleted, but not the records.', async () => {
    await remove(pathOf(name));
    go('groups');
    return `Deleted ${name}.`;
  });

const summarize = ({ group, members, analysis, unanswered_nodes }) => [
  figures({
    Lag: unanswered_nodes?.length > 0 && group.lag != null ? `at least ${number(group.lag)}` : number(group.lag),
    'Oldest unread': duration(group.lag_seconds),
    Members: number(members.length),
    State: group.state,
  }),
  lagPanel(analysis),
];

const describe = ({ members, offsets }) => [
  panel(
    'Offsets',
    null,
    table(
      [
        ['Topic', ({ topic }) => link(topic, 'topics', { name: topic })],
        ['Partition', ({ partition }) => partition, 'figure'],
        ['Committed', ({ committed }) => (committed == null ? 'nothing' : number(committed)), 'figure'],
        ['End', ({ end }) => number(end), 'figure'],
        ['Lag', ({ lag }) => number(lag), 'figure'],
        ['Oldest', ({ lag_seconds }) => duration(lag_seconds), 'figure'],
      ],
      offsets,
      'It has committed nothing.',
    ),
  ),
  panel(
    'Members',
    null,
    table(
      [
        ['Client', ({ client_id }) => client_id],
        ['Host', ({ host }) => host],
        [
          'Reads',
          ({ assigned }) =>
            Object.entries(assigned)
              .map(([topic, partitions]) => `${topic} ${partitions.join(', ')}`)
              .join('; '),
        ],
      ],
      members,
      'It has no members.',
    ),
  ),
];

function oneGroup(name) {
  const analyze = lagAnalyzer(name);
  const details = h('div.stack');
  async function load() {
    const it = await get(pathOf(name));
    patch(details, describe(it));
    return { ...it, analysis: await analyze(it) };
  }
  return [
    headingOf(
      'groups',
      name,
      action('Move offsets', () => seek(name)),
      action('Delete', () => destroy(name)),
    ),
    live(load, summarize),
    itemHistory({ scope: 'groups', name }, { Lag: { lag: 'unread' }, Traffic: { in: 'produced', out: 'committed' } }),
    details,
  ];
}

const allGroups = () => [
  heading('Groups', 'Consumer groups and their lag.'),
  list({
    things: 'groups',
    load: (query) => get('api/v1/groups', query),
    orders: { name: 'By name', lag: 'Furthest behind' },
    shape: GROUP_COLUMNS,
    whenEmpty: howToConnect('There are no groups. One appears when a Kafka consumer joins it.', 'group'),
  }),
  busiestHistory('Busiest groups', { scope: 'groups' }, { lag: 'Lag', out: 'Committed' }),
];

export const groups = ({ name }) => (name ? oneGroup(name) : allGroups());
