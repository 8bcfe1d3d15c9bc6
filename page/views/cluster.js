// Braid, Apache-2.0.
//
// The nodes, as the one that serves this page sees them.
import { get, path, put, remove } from '../lib/api.js';
import { formatValue, latestOf } from '../lib/chart.js';
import { ask, askToDestroy } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { busiestHistory, readHistory } from '../lib/history.js';
import { live } from '../lib/live.js';
import { adminAction, code, figures, heading, note, panel, state, table } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { bytes, count, number, PROTOCOLS, rate, sentence } from '../lib/words.js';
import { problemBox } from './problems.js';
import { objectStores } from './storage.js';

const isVoter = ({ role }) => role === 'leader' || role === 'voter';
const isServing = ({ state: word, drain }) => word === 'up' && drain === 'no';

/** How many more of these nodes may fail, if the catalog has so many voters. */
const failuresSurvived = (nodes, voters) =>
  Math.max(0, Math.min(voters, nodes.length) - (Math.floor(voters / 2) + 1));

function marginOf(nodes) {
  const voters = nodes.filter(isVoter);
  return failuresSurvived(voters.filter(isServing), voters.length);
}

/** Says what is left if that node goes. Three nodes vote, and five from five nodes on. */
function consequence(nodes, id, isRemoved) {
  const others = nodes.filter((each) => each.id !== id && each.roles.includes('meta'));
  const voters = isRemoved ? (others.length >= 5 ? 5 : Math.min(others.length, 3)) : nodes.filter(isVoter).length;
  const serving = others.filter(isServing);
  if (2 * serving.length <= voters)
    return isRemoved
      ? 'The nodes that remain in service are no majority.'
      : 'The drain cannot finish, because the nodes that remain in service are no majority.';
  const margin = failuresSurvived(serving, voters);
  return `Without it, the cluster survives ${margin === 0 ? 'no failure of a node' : count(margin, 'failed node')}.`;
}

const removeNode = ({ id }, nodes) =>
  askToDestroy(
    'Remove',
    `node ${id}`,
    [
      'Its clients are disconnected. It can rejoin only as a new node, with an empty data directory. ',
      h('b', consequence(nodes, id, true)),
    ],
    async () => {
      await remove(path`api/v1/nodes/${id}`);
      return `Removed node ${id}.`;
    },
  );

const drain = ({ id }, nodes) =>
  ask({
    title: `Drain node ${id}?`,
    text: [
      'Its MQTT and AMQP clients are disconnected, and it accepts no new ones. It hands over its leadership, and its ',
      'replicas if another node can take them, so that it can be stopped. ',
      h('b', consequence(nodes, id, false)),
    ],
    verb: 'Drain',
    run: () => put(path`api/v1/nodes/${id}/drain`, {}).then(() => `Draining node ${id}.`),
  });

const undrain = ({ id }) =>
  ask({
    title: `Return node ${id} to service?`,
    verb: 'Undrain',
    run: () => remove(path`api/v1/nodes/${id}/drain`).then(() => `Node ${id} is back in service.`),
  });

const drainButton = (node, nodes) =>
  node.drain === 'no'
    ? adminAction('Drain', () => drain(node, nodes), 'quiet')
    : adminAction('Undrain', () => undrain(node), 'quiet');

function stateOf(node) {
  if (node.state !== 'up') return node.state === 'waiting' ? state('waiting', 'warn') : state('down', 'bad');
  return { 'under way': state('draining', 'warn'), done: state('drained') }[node.drain] ?? state('up', 'good');
}

const SHOWN_MOVES = 20;

async function load() {
  const [cluster, history] = await Promise.all([
    get('api/v1/cluster'),
    readHistory({ scope: 'nodes', seconds: 130, limit: 200 }).catch(() => ({ items: [] })),
  ]);
  const isMoving = cluster.leaders_to_move + cluster.replica_sets_to_move > 0;
  const { moves } = isMoving ? await get('api/v1/cluster/moves').catch(() => ({})) : { moves: [] };
  for (const node of cluster.nodes)
    if (node.state === 'up') node.series = history.items.find(({ name }) => name === String(node.id))?.series;
  return { ...cluster, moves };
}

/** Shows the newest sum of these metrics of a node, if it is known. */
const newest =
  (format, ...metrics) =>
  ({ series }) => {
    const values = metrics.map((metric) => latestOf(series?.[metric], Infinity));
    return values.includes(null) ? null : format(values.reduce((sum, each) => sum + each));
  };
const messages = (way) => newest(rate, ...Object.keys(PROTOCOLS).map((name) => `${name}_${way}`));

const LOAD_COLUMNS = [
  ['Node', ({ id }) => id, 'narrow'],
  ['CPU cores', newest((cores) => formatValue(cores, 'cores'), 'cpu'), 'figure'],
  ['Memory', newest(bytes, 'memory'), 'figure'],
  ['Stored', newest(bytes, 'disk_stored'), 'figure'],
  ['Disk free', newest(bytes, 'disk_free'), 'figure'],
  ['Clients', newest(rate, 'connections'), 'figure'],
  ['Messages/s in', messages('in'), 'figure'],
  ['Messages/s out', messages('out'), 'figure'],
];

const change = (from, to) => (`${from}` === `${to}` ? `${from}` : `${from} → ${to}`);
const movesPanel = (moves) =>
  panel(
    'Moves under way',
    moves.length > SHOWN_MOVES && `the first ${SHOWN_MOVES} of ${number(moves.length)}`,
    table(
      [
        ['Shard', ({ shard }) => shard, 'narrow'],
        ['Leader', ({ leader, next_leader }) => change(leader, next_leader)],
        ['Replicas', ({ replicas, next_replicas }) => change(replicas.join(', '), next_replicas.join(', '))],
      ],
      moves.slice(0, SHOWN_MOVES),
      'No leader or replica is being moved.',
    ),
  );

function describe(cluster) {
  const { cluster_id, state: word, asked, leader, nodes, problems, moves } = cluster;
  const isAlone = word === 'alone';
  return [
    figures({
      State: word,
      'Nodes up': `${nodes.filter((node) => node.state === 'up').length} of ${nodes.length}`,
      'More nodes may fail': number(marginOf(nodes)),
      'Catalog leader': leader == null ? 'nobody' : `node ${leader}`,
    }),
    problemBox(problems, cluster),
    panel(
      'Nodes',
      code(cluster_id),
      table(
        [
          ['Node', ({ id }) => [id, id === asked && h('small', ' this one')], 'narrow'],
          ['State', (node) => [stateOf(node), node.note && h('div', h('small', sentence(node.note)))]],
          ['Address', ({ address }) => address || null],
          ['Rack', ({ rack }) => rack || null, 'narrow'],
          ['Catalog', ({ role }) => role, 'narrow'],
          ['Shards', (node) => (node.state === 'unreachable' ? null : node.shards || null), 'narrow'],
          ['Shards led', ({ leads }) => (leads == null ? null : String(leads)), 'narrow'],
          session.administers && !isAlone && ['Drain', (node) => drainButton(node, nodes), 'buttons'],
          session.administers &&
            !isAlone && ['Remove', (node) => adminAction('Remove', () => removeNode(node, nodes), 'quiet'), 'buttons'],
        ],
        nodes,
      ),
      isAlone &&
        note('This is a standalone node. ', code('braid cluster join-token'), ' lets others join without a restart.'),
    ),
    panel('Load', null, table(LOAD_COLUMNS, nodes)),
    !isAlone && moves && movesPanel(moves),
  ];
}

export const cluster = () => [
  heading('Cluster', 'The nodes, their roles and their load.'),
  live(load, describe),
  busiestHistory(
    'History of the nodes',
    { scope: 'nodes', limit: 8 },
    {
      cpu: 'CPU',
      memory: 'Memory',
      disk_free: 'Free disk space',
      connections: 'Connections',
      bytes_in: 'Received from clients',
      bytes_out: 'Sent to clients',
    },
  ),
  objectStores(),
];
