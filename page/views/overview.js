// Braid, Apache-2.0.
//
// Is it well, what goes through it, who is behind, and how much room is left.
import { link } from '../lib/address.js';
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { itemHistory } from '../lib/history.js';
import { live } from '../lib/live.js';
import { columns, facts, heading, panel, protocol, table } from '../lib/parts.js';
import { latestOverview, pulse } from '../lib/pulse.js';
import { bytes, count, duration, number, PROTOCOLS, rate } from '../lib/words.js';
import { problemBox } from './problems.js';
import { queueLink } from './queues.js';

const portOf = ({ port, tls }) => (port == null ? 'a Unix socket' : `${tls ? 'TLS port' : 'port'} ${port}`);

const traffic = (name, { listeners, connections, rates }) =>
  panel(
    protocol(name),
    count(connections, 'client'),
    h(
      'dl.rates',
      ['in', 'out'].map((way) => h('div', h('dt', `messages/s ${way}`), h('dd', rate(rates[way])))),
    ),
    h('small', listeners.map(portOf).join(', ') || 'not listening on this node'),
  );

function charts() {
  const names = Object.keys(latestOverview()?.protocols ?? PROTOCOLS);
  const byProtocol = (way) => Object.fromEntries(names.map((name) => [`${name}_${way}`, PROTOCOLS[name]]));
  return {
    'Messages in': byProtocol('in'),
    'Messages out': byProtocol('out'),
    'Time to acknowledge a publish': { latency_p50: 'median', latency_p99: '99th percentile' },
    'Waiting to be read': { depth: 'in queues', lag: 'lag of groups' },
    Connections: { connections: 'clients' },
    'Stored on all nodes': { disk_stored: 'stored' },
  };
}

function gauge(title, used, all) {
  const percent = all ? Math.min(100, (100 * used) / all) : 0;
  return h(
    'div.gauge',
    h('span', title),
    h('span', bytes(used), all ? ` of ${bytes(all)}` : ''),
    h(
      'svg',
      { class: percent > 90 && 'bad', 'aria-hidden': 'true' },
      h('rect', { width: `${percent.toFixed(1)}%`, height: '100%' }),
    ),
  );
}

async function loadSummary() {
  const overview = await pulse();
  return { ...overview, cluster: overview.healthy ? undefined : await get('api/v1/cluster').catch(() => undefined) };
}

const summary = ({ healthy, problems, damaged_ranges, cluster, counts, protocols }) => [
  heading(
    'Overview',
    `${count(counts.topics, 'topic')}, ${count(counts.queues, 'queue')}. ${healthy ? 'No problems.' : ''}`,
  ),
  problemBox(problems, cluster, damaged_ranges),
  columns(Object.entries(protocols).map(([name, counters]) => traffic(name, counters))),
];

const laggards = ({ groups }) =>
  table(
    [
      ['Group', ({ name }) => link(name, 'groups', { name })],
      ['Records', ({ lag }) => number(lag), 'figure'],
      ['Oldest', ({ lag_seconds }) => duration(lag_seconds), 'figure'],
    ],
    groups,
    'No consumer group has read anything yet.',
  );

const backlogs = ({ queues }) =>
  table(
    [
      ['Queue', queueLink],
      ['Messages', ({ messages }) => number(messages), 'figure'],
      ['Consumers', ({ consumers }) => number(consumers), 'figure'],
    ],
    queues,
    'There are no queues.',
  );

const room = ({ memory, disk }) => [
  gauge('Disk', disk.stored_bytes, disk.free_bytes && disk.stored_bytes + disk.free_bytes),
  gauge('Memory for clients', memory.used_bytes, memory.budget_bytes),
];

const node = ({ version, node: id, uptime_seconds, counts }) =>
  facts({
    Node: `${id}, version ${version}, up for ${duration(uptime_seconds)}`,
    MQTT: `${count(counts.subscriptions, 'subscription')}, ${count(counts.sessions, 'persistent session')}, ${number(counts.retained)} retained`,
    AMQP: `${count(counts.exchanges, 'exchange')} in ${count(counts.vhosts, 'virtual host')}`,
  });

export const overview = () => [
  live(loadSummary, summary),
  itemHistory({ scope: 'cluster' }, charts),
  columns(
    panel(
      'Furthest behind',
      link('All groups', 'groups'),
      live(() => get('api/v1/groups', { sort: 'lag', limit: 5 }), laggards),
    ),
    panel(
      'Longest queues',
      link('All queues', 'queues'),
      live(() => get('api/v1/queues', { sort: 'messages', limit: 5 }), backlogs),
    ),
  ),
  columns(panel('Capacity of this node', null, live(pulse, room)), panel('At a glance', null, live(pulse, node))),
];
