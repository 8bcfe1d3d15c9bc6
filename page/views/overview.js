// Braid, Apache-2.0.
//
// Is it well, what goes through it, who is behind, and how much room is left.
import { link } from '../lib/address.js';
import { get, post } from '../lib/api.js';
import { ask } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { adminAction, columns, facts, heading, panel, protocol, table } from '../lib/parts.js';
import { pulse, SAMPLES } from '../lib/pulse.js';
import { bytes, count, duration, number, rate, sentence } from '../lib/words.js';
import { queueLink } from './queues.js';

/** What came in as an area, what went out as a line; now is at the right edge. */
function chart(samples) {
  const known = samples.filter((each) => each.in != null && each.out != null);
  const top = Math.max(1, ...known.flatMap((each) => [each.in, each.out]));
  const first = SAMPLES - known.length;
  const line = (way) => known.map((each, at) => `${first + at},${(100 - (92 * each[way]) / top).toFixed(1)}`).join(' ');
  return h(
    'svg.chart',
    { viewBox: `0 0 ${SAMPLES - 1} 102`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    h('path.ground', { d: `M0,100 H${SAMPLES}` }),
    known.length > 1 && [
      h('path.area', { d: `M${first},100 ${line('in')} V100` }),
      h('path.out', { d: `M${line('out')}` }),
      h('path.in', { d: `M${line('in')}` }),
    ],
  );
}

function traffic(name, { port, connections }, history) {
  const samples = history.map((each) => each[name]);
  return panel(
    protocol(name),
    port == null ? 'not listening' : `${count(connections, 'client')} · port ${port}`,
    h(
      'dl.rates',
      ['in', 'out'].map((way) =>
        h('div', { class: way }, h('dt', `messages/s ${way}`), h('dd', rate(samples.at(-1)[way]))),
      ),
    ),
    chart(samples),
  );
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

const acceptDamage = () =>
  ask({
    title: 'Accept the loss?',
    text: 'This clears the alarm for all known damage to stored data. Other problems remain until they are fixed.',
    verb: 'Accept',
    run: async () => `Accepted ${count((await post('api/v1/health/accept')).accepted, 'damaged range')}.`,
  });

const summary = ({ healthy, problems, counts, protocols, history }) => [
  heading(
    'Overview',
    `${count(counts.topics, 'topic')}, ${count(counts.queues, 'queue')}. ${healthy ? 'No problems.' : ''}`,
  ),
  h(
    'div.alarms',
    !healthy &&
      panel(
        'Problems',
        adminAction('Accept damage', acceptDamage),
        h(
          'ul',
          problems.map((text) => h('li', sentence(text))),
        ),
      ),
  ),
  columns(Object.entries(protocols).map(([name, counters]) => traffic(name, counters, history))),
];

const laggards = ({ groups }) =>
  table(
    [
      ['Group', ({ name }) => link(name, 'groups', { name })],
      ['Records', ({ lag }) => number(lag), 'figure'],
      ['Oldest', ({ lag_seconds }) => duration(lag_seconds), 'figure minor'],
    ],
    groups,
    'No consumer group has read anything yet.',
  );

const backlogs = ({ queues }) =>
  table(
    [
      ['Queue', queueLink],
      ['Messages', ({ messages }) => number(messages), 'figure'],
      ['Consumers', ({ consumers }) => number(consumers), 'figure minor'],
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
  live(pulse, summary),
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
  columns(panel('Capacity', null, live(pulse, room)), panel('This broker', null, live(pulse, node))),
];
