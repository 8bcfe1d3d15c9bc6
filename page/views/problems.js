// Braid, Apache-2.0.
//
// The box that says what is wrong, what still works, and what to do.
import { post } from '../lib/api.js';
import { ask } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { adminAction, code, facts, panel } from '../lib/parts.js';
import { count, sentence } from '../lib/words.js';

/** @typedef {{ nodes: { id: number, state: string }[], has_majority: boolean, problems: string[] }} Cluster */

const acceptDamage = () =>
  ask({
    title: 'Accept the loss?',
    text: 'This clears the alarm for all known damage to stored data. Other problems remain until they are fixed.',
    verb: 'Accept',
    run: async () => `Accepted ${count((await post('api/v1/health/accept')).accepted, 'damaged range')}.`,
  });

/** @param {Cluster} cluster */
function whatWorks({ has_majority, problems }) {
  if (!has_majority)
    return 'This node cannot reach a majority, so it cannot store or confirm messages. What was acknowledged stays on disk.';
  if (problems.some((text) => /leaderless|no reachable in-sync majority/.test(text)))
    return 'A majority is up. Some shards have no leader, and their partitions and queues wait for one. The others work.';
  return 'A majority is up and serves all topics and queues, with fewer replicas. Clients can use any node that is up.';
}

/** @param {Cluster} cluster */
function outage(cluster) {
  const down = cluster.nodes.filter(({ state }) => state === 'unreachable').map(({ id }) => id);
  if (down.length === 0) return false;
  const isOne = down.length === 1;
  return [
    h('p.headline', isOne ? `Node ${down[0]} is down.` : `Nodes ${down.join(', ')} are down.`),
    facts({
      'What still works': whatWorks(cluster),
      'What to do': [
        isOne ? 'Start the node again, or repair its network. ' : 'Start the nodes again, or repair their network. ',
        'A node catches up by itself. ',
        cluster.has_majority
          ? ['If one is lost for good, add a new node and run ', code(`braid node remove ${down[0]}`), '.']
          : ['If the majority is lost for good, see ', code('braid cluster recover --help'), '.'],
      ],
    }),
  ];
}

/**
 * @param {string[]} problems
 * @param {Cluster | undefined} cluster
 * @param {number} [damagedRanges]
 */
export const problemBox = (problems, cluster, damagedRanges = 0) =>
  h(
    'div.alarms',
    problems.length > 0 &&
      panel(
        'Problems',
        damagedRanges > 0 && adminAction('Accept damage', acceptDamage),
        cluster && outage(cluster),
        h(
          'ul',
          problems.map((text) => h('li', sentence(text))),
        ),
      ),
  );
