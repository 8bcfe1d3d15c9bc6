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
import { bytes, number, PROTOCOLS, rate } from '../lib/words.js';
import { problemBox } from './problems.js';
import { objectStores } from './storage.js';

const removeNode = ({ id }) =>
  askToDestroy('Remove', `node ${id}`, 'It can rejoin only as a new node, with an empty data directory.', async () => {
    await remove(path`api/v1/nodes/${id}`);
    return `Removed node ${id}.`;
  });

const drain = ({ id }) =>
  ask({
    title: `Drain node ${id}?`,
    text: 'Its leadership and replicas move to the other nodes, so that it can be stopped.',
    verb: 'Drain',
    run: () => put(path`api/v1/nodes/${id}/drain`, {}).then(() => `Draining node ${id}.`),
  });

const undrain = ({ id }) =>
  ask({
    title: `Return node ${id} to service?`,
    verb: 'Undrain',
    run: () => remove(path`api/v1/nodes/${id}/drain`).then(() => `Node ${id} is back in service.`),
  });

const drainButton = (node) =>
  node.drain === 'no'
    ? adminAction('Drain', () => drain(node), 'quiet')
    : adminAction('Undrain', () => undrain(node), 'quiet');

function stateOf(node) {
  if (node.state !== 'up') return node.state === 'waiting' ? state('waiting', 'warn') : state('down', 'bad');
  return { 'under way': state('draining', 'warn'), done: state('drained') }[node.drain] ?? state('up', 'good');
}

const SHOWN_MOVES = 20;

async function load() {
  const [cluster, history] = await Promise.all([
    get('api/v1/cluster'),
    readHistory({ scope: 'nodes', seconds: 130, limit: 200 }),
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
  ['Node', ({ id }) => id],
  ['CPU cores', newest((cores) => formatValue(cores, 'cores'), 'cpu'), 'figure'],
  ['Memory', newest(bytes, 'memory'), 'figure minor'],
  ['Stored', newest(bytes, 'disk_stored'), 'figure minor'],
  ['Disk free', newest(bytes, 'disk_free'), 'figure'],
  ['Clients', newest(rate, 'connections'), 'figure minor'],
  ['Messages/s in', messages('in'), 'figure minor'],
  ['Messages/s out', messages('out'), 'figure minor'],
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
      Nodes: number(nodes.length),
      Up: number(nodes.filter((node) => node.state === 'up').length),
      'Catalog leader': leader == null ? 'nobody' : `node ${leader}`,
    }),
    problemBox(problems, cluster),
    panel(
      'Nodes',
      code(cluster_id),
      table(
        [
          ['Node', ({ id }) => [id, id === asked && h('small', ' this one')], 'narrow'],
          ['State', stateOf],
          ['Address', ({ address }) => address || null, 'minor'],
          ['Rack', ({ rack }) => rack || null, 'narrow minor'],
          ['Catalog', ({ role }) => role, 'narrow minor'],
          ['Shards', (node) => (node.state === 'unreachable' ? null : node.shards || null), 'narrow minor'],
          ['Shards led', ({ leads }) => (leads == null ? null : String(leads)), 'narrow minor'],
          ['Note', (node) => (node.note && h('span', { title: node.note }, node.note)) || null, 'minor'],
          session.administers && !isAlone && ['Drain', drainButton, 'buttons'],
          session.administers &&
            !isAlone && ['Remove', (node) => adminAction('Remove', () => removeNode(node), 'quiet'), 'buttons'],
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
