// Braid, Apache-2.0.
//
// Why a group lags: its rates, its trend, when it will have caught up, and the likely cause.
import { h } from '../lib/dom.js';
import { readHistory } from '../lib/history.js';
import { facts, panel } from '../lib/parts.js';
import { ago, count, duration, rate, UNKNOWN } from '../lib/words.js';

/**
 * @typedef {{ topic: string, partition: number, committed: ?number, end: number, lag: number }} Offset
 * @typedef {{ group: { state: string, lag: ?number, last_commit: ?number }, members: unknown[], offsets: Offset[],
 *   unanswered_nodes?: number[] }} Group
 * @typedef {{ produced: number, committed: number }} Rates These count records in a second.
 * @typedef {Group & { rates?: Rates }} Analysis
 */

/** Consumers commit every few seconds, so shorter averages would jump. */
const WINDOW_SECONDS = 60;
const LEAST_SECONDS = 6;

/** @param {(number | null)[]} values */
function meanOf(values) {
  const known = values.filter((each) => each != null);
  return known.length > 0 ? known.reduce((sum, each) => sum + each) / known.length : null;
}

/**
 * Returns a function that adds rates to a group. They come from the broker's history, or for a group that is not among
 * the busiest from the answers that this page has seen.
 * @param {string} name
 */
export function lagAnalyzer(name) {
  /** @type {(Rates & { at: number, partitions: number })[]} */
  let seen = [];
  /** @type {(it: Group) => Promise<Analysis>} */
  return async (it) => {
    const partitions = it.offsets.filter(({ committed }) => committed != null).length;
    const now = { at: performance.now() / 1000, partitions, produced: 0, committed: 0 };
    for (const { end, committed } of it.offsets) {
      now.produced += end;
      now.committed += committed ?? 0;
    }
    const isComparable = (/** @type {typeof now} */ old) =>
      now.at - old.at < WINDOW_SECONDS &&
      old.partitions === now.partitions &&
      old.committed <= now.committed &&
      old.produced <= now.produced;
    seen = [...seen.filter(isComparable), now];

    const history = await readHistory({ scope: 'groups', name, seconds: WINDOW_SECONDS }).catch(() => null);
    const series = history?.items[0]?.series;
    const [produced, committed] = [meanOf(series?.in ?? []), meanOf(series?.out ?? [])];
    if (produced != null && committed != null) return { ...it, rates: { produced, committed } };
    const seconds = now.at - seen[0].at;
    if (seconds < LEAST_SECONDS) return it;
    const rateOf = (/** @type {keyof Rates} */ key) => (now[key] - seen[0][key]) / seconds;
    return { ...it, rates: { produced: rateOf('produced'), committed: rateOf('committed') } };
  };
}

/** @param {Analysis} it */
function causeOf({ group, members, offsets, rates, unanswered_nodes }) {
  if (unanswered_nodes?.length) return 'Its lag is not known, because a node does not answer.';
  if (group.lag == null) return 'It has not committed an offset yet, so its lag is not known.';
  if (group.lag === 0) return 'It has read everything.';
  const isCommitting = rates && rates.committed > 0;
  if (members.length === 0)
    return isCommitting
      ? 'It has no members. Its offsets were moved, or a consumer that chooses its own partitions commits them.'
      : 'It has no members, and commits nothing. Start its consumers.';
  const unread = offsets.filter(({ committed, lag }) => committed == null && lag > 0);
  if (unread.reduce((sum, { lag }) => sum + lag, 0) === group.lag)
    return `It has committed nothing in ${count(unread.length, 'partition')}, whose records all count as unread.`;
  if (/rebalanc|assigning|reconciling/i.test(group.state))
    return 'It is rebalancing. If that lasts, members keep joining and leaving.';
  if (!rates) return 'Its rates are being measured.';
  if (!isCommitting)
    return 'Its members are connected, but do not commit. They may be stuck at a record; see their logs.';
  if (rates.committed > rates.produced) return 'It is working off a backlog.';
  // A lag of a few seconds is only the time between two commits.
  if (group.lag <= 10 * rates.committed) return 'It keeps up: its lag is what arrives between two commits.';
  const worst = offsets.reduce((a, b) => (b.lag > a.lag ? b : a));
  if (offsets.length > 2 && worst.lag >= 0.8 * group.lag)
    return `Most of its lag is in partition ${worst.partition} of ${worst.topic}, which has a busy key or a slow consumer.`;
  const remedy =
    members.length < offsets.length
      ? `It reads ${count(offsets.length, 'partition')}, so more consumers would help.`
      : 'It has a member for each partition, so it needs faster consumers or more partitions.';
  return `Its consumers are not faster than the producers. ${remedy}`;
}

/** @param {Rates} rates */
function trendOf({ produced, committed }) {
  const growth = produced - committed;
  if (Math.abs(growth) <= 0.02 * produced) return 'steady';
  return `${growth > 0 ? 'growing' : 'shrinking'} by ${rate(Math.abs(growth))} records/s`;
}

/** @param {Analysis} it */
function catchUpOf({ group: { lag }, rates, unanswered_nodes }) {
  if (unanswered_nodes?.length) return UNKNOWN;
  if (lag === 0) return 'now';
  if (lag == null || !rates) return UNKNOWN;
  const gain = rates.committed - rates.produced;
  return gain > 0 ? `in about ${duration(lag / gain)}` : 'not at these rates';
}

/** @param {Analysis} it */
export const lagPanel = (it) =>
  panel(
    'Why does it lag?',
    'over the last minute',
    h('p.headline', causeOf(it)),
    facts({
      Produced: it.rates ? `${rate(it.rates.produced)} records/s` : UNKNOWN,
      Consumed: it.rates ? `${rate(it.rates.committed)} records/s` : UNKNOWN,
      Trend: it.rates ? trendOf(it.rates) : UNKNOWN,
      'Last commit': ago(it.group.last_commit),
      'Caught up': catchUpOf(it),
    }),
  );
