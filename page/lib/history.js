// Braid, Apache-2.0.
//
// Panels with charts of the broker's history, and the time range that all of them share.
import { get } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { live } from './live.js';
import { note, panel, select } from './parts.js';
import { session } from './session.js';

/**
 * @import { Line } from './chart.js'
 * @typedef {{ name: string, vhost?: string, series: Record<string, (number | null)[]> }} Item
 * @typedef {{ start: number, step_seconds: number, units: Record<string, string>, items: Item[], isOff?: true }} History
 * @typedef {{ scope: string, name?: string, vhost?: string, limit?: number, seconds?: number }} Query
 */

const RANGES = { 900: 'Last 15 minutes', 3600: 'Last hour', 21600: 'Last 6 hours', 86400: 'Last 24 hours' };
const EVERY_MS = 5000;
let seconds = 900;

/**
 * Returns a history without items if the broker keeps none, or if the user may not see it.
 * @param {Query} query
 * @returns {Promise<History>}
 */
export async function readHistory(query) {
  /** @type {History} */
  const none = { start: 0, step_seconds: 0, units: {}, items: [], isOff: true };
  if (!session.seesCluster) return none;
  return get('api/v1/history', query).catch((error) =>
    error.said?.code === 'history_off' ? none : Promise.reject(error),
  );
}

/**
 * @param {History} history
 * @param {string} title
 * @param {string} metric It gives the chart its unit.
 * @param {Line[]} lines
 */
const chartOf = ({ start, step_seconds, units }, title, metric, lines) =>
  chart({ title, unit: units[metric], start, stepMs: step_seconds * 1000, lines });

/**
 * @param {string} title
 * @param {Query} query
 * @param {(history: History) => unknown} draw It gets a history that has items.
 * @param {string} whenEmpty
 */
function historyPanel(title, query, draw, whenEmpty) {
  if (!session.seesCluster) return false;
  const charts = live(
    () => readHistory({ ...query, seconds }),
    (/** @type {History} */ history) => {
      if (history.isOff) return note('This broker keeps no history, because the setting history.interval is off.');
      return history.items.length > 0 ? h('div.charts', draw(history)) : note(whenEmpty);
    },
    EVERY_MS,
  );
  const range = select('Time range', RANGES, () => {
    seconds = Number(range.value);
    charts.refresh();
  });
  range.value = seconds;
  return panel(title, range, charts);
}

/**
 * Shows one item, with a chart for each entry `{ title: { metric: label } }`.
 * @param {Query} query
 * @param {Record<string, Record<string, string>> | (() => Record<string, Record<string, string>>)} charts
 */
export const itemHistory = (query, charts) =>
  historyPanel(
    'History',
    query,
    (history) =>
      Object.entries(typeof charts === 'function' ? charts() : charts).map(([title, labels]) =>
        chartOf(
          history,
          title,
          Object.keys(labels)[0],
          Object.entries(labels).map(([metric, label]) => ({ label, values: history.items[0].series[metric] })),
        ),
      ),
    query.name
      ? `There are no samples. The broker records the 50 busiest ${query.scope}.`
      : 'There are no samples yet.',
  );

/**
 * Compares the busiest items of a scope, with a chart for each entry `{ metric: title }`.
 * @param {string} title
 * @param {Query} query
 * @param {Record<string, string>} charts
 */
export function busiestHistory(title, query, charts) {
  /** @param {Item} item */
  const labelOf = ({ name, vhost = '/' }) =>
    query.scope === 'nodes' ? `node ${name}` : vhost === '/' ? name : `${name} in ${vhost}`;
  /** @param {History} history */
  function draw(history) {
    // An item keeps its colour when the ranks change.
    const items = [...history.items].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    return Object.entries(charts).map(([metric, caption]) =>
      chartOf(
        history,
        caption,
        metric,
        items.map((item) => ({ label: labelOf(item), values: item.series[metric] })),
      ),
    );
  }
  return historyPanel(title, { limit: 5, ...query }, draw, 'There are no samples yet.');
}
