// Braid, Apache-2.0.
//
// The nodes, as the one that serves this page sees them.
import { get, path, put, remove } from '../lib/api.js';
import { ask, askToDestroy } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { adminAction, code, figures, heading, note, panel, state, table } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { number, sentence } from '../lib/words.js';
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
  if (node.state !== 'up') return state(node.state, node.state === 'waiting' ? 'warn' : 'bad');
  return { 'under way': state('draining', 'warn'), done: state('drained') }[node.drain] ?? state('up', 'good');
}

function describe({ cluster_id, state: word, asked, leader, nodes, problems }) {
  const isAlone = word === 'alone';
  return [
    figures({
      State: word,
      Nodes: number(nodes.length),
      Up: number(nodes.filter((node) => node.state === 'up').length),
      'Catalog leader': leader == null ? 'nobody' : `node ${leader}`,
    }),
    h(
      'div.alarms',
      problems.length > 0 &&
        panel(
          'Problems',
          null,
          h(
            'ul',
            problems.map((text) => h('li', sentence(text))),
          ),
        ),
    ),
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
          ['Shards', ({ shards }) => shards || null, 'narrow minor'],
          ['Leads', ({ leads }) => (leads == null ? null : String(leads)), 'narrow minor'],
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
  ];
}

export const cluster = () => [
  heading('Cluster', 'The nodes and their roles.'),
  live(() => get('api/v1/cluster'), describe),
  objectStores(),
];
