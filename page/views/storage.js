// Braid, Apache-2.0.
//
// What object stores hold of each topic, and what a month of that asks of them. Nothing where there is no store.
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { note, panel, state, table } from '../lib/parts.js';
import { brief, bytes, number } from '../lib/words.js';

const STORES = [
  ['Store', ({ name }) => name],
  ['State', ({ problem }) => (problem ? [state('failing', 'bad'), ' ', problem] : state('works', 'good'))],
  ['Failed requests', ({ failures }) => number(failures)],
];
const TOPICS = [
  ['Topic', ({ name }) => name ?? h('small', 'for all of them')],
  ['Stored', (topic) => bytes(topic.stored_bytes)],
  ['Waiting', (topic) => bytes(topic.waiting_bytes)],
  ['Writes', (topic) => brief(topic.monthly_writes)],
  ['Written', (topic) => bytes(topic.monthly_put_bytes)],
  ['Reads', (topic) => brief(topic.monthly_reads)],
  ['Read', (topic) => bytes(topic.monthly_got_bytes)],
];
const SHOWN = 50;

function describe({ stores, topics }) {
  if (stores.length === 0) return [];
  const largest = [...topics].sort((a, b) => b.stored_bytes - a.stored_bytes).slice(0, SHOWN);
  return [
    panel('Object stores', null, table(STORES, stores)),
    panel(
      'The largest topics in them',
      null,
      table(TOPICS, largest, 'No topic is tiered.'),
      note('Requests and their bytes are projected over 30 days, at the rate so far.'),
    ),
  ];
}

// Without a node that leads there is nothing to say, and the nodes above say why.
export const objectStores = () => live(() => get('api/v1/storage').catch(() => ({ stores: [] })), describe);
