// Braid, Apache-2.0.
//
// Parts of the page that keep themselves current.
import { link } from './address.js';
import { h, patch } from './dom.js';
import { moment, sentence } from './words.js';

const EVERY_MS = 2000;
/** What is shown counts as old while an answer takes longer. */
const SLOW_MS = 5000;

/** The section that lists what an error names, by its words. */
const SECTIONS = [
  [/\b(?:no|a|the) topic '?([^' ]+)'/i, 'topics'],
  [/\b(?:no|the) queue '(.+?)'(?! in )/i, 'queues'],
  [/\b(?:no|the) exchange '(.+?)'(?! in )/i, 'exchanges'],
  [/\b(?:no|the) group '(.+?)'/i, 'groups'],
  [/\b(?:no|a) rule(?: '(.+?)')?/i, 'rules'],
  [/\b(?:no|a) connector(?: '(.+?)')?/i, 'connectors'],
  [/\bthe subject '(.+?)'/i, 'schemas'],
];

/** Leads to the thing if it exists, and else to the list of its kind. */
function linkOf({ message, status, said }) {
  const [pattern, section] = SECTIONS.find(([each]) => each.test(message)) ?? [];
  const name = pattern && status !== 404 && /exist/.test(said?.code) && message.match(pattern)[1];
  if (name) return h('span', link(`Open ${name}`, section, { name }));
  return section && status === 404 && h('span', link(`Show all ${section}`, section));
}

export const problem = (error) =>
  h('p.problem', { role: 'alert' }, sentence(error.message), hintOf(error.hint), linkOf(error));
/** One that ends in ^ points at a place in the line above it. */
const hintOf = (hint) => hint && (hint.endsWith('^') ? h('span.place', hint) : h('span', sentence(hint)));

/** Of one answer or of several: the nodes whose part is missing. */
const silentNodesOf = (value) => [...new Set([value].flat().flatMap((each) => each?.unanswered_nodes ?? []))];

/**
 * An element that shows `draw(await load())`: at once, every two seconds for as long as it is in sight, and on `refresh()`.
 * When `load` fails it says why, above what it last knew and its time. It does not ask again by itself for what the user
 * may not see, because each denial is audited. What `draw` makes is patched in, so it holds no fields and no `live` of its
 * own.
 */
export function live(load, draw, everyMs = EVERY_MS) {
  const trouble = h('div');
  const content = h('div');
  const element = h('div.live', { 'aria-busy': 'true' }, trouble, content);
  let timer, knownAt;
  let latest = 0;

  element.refresh = async () => {
    clearTimeout(timer);
    const turn = ++latest;
    let isDenied = false;
    const slow = setTimeout(() => turn === latest && knownAt && patch(trouble, asOf(knownAt)), SLOW_MS);
    try {
      const value = await load();
      if (turn !== latest) return;
      const silent = silentNodesOf(value).join(', ');
      patch(content, draw(value));
      patch(trouble, silent ? h('p.caution', `This is incomplete: node ${silent} does not answer.`) : []);
      knownAt = Date.now();
    } catch (error) {
      if (turn !== latest) return;
      isDenied = error.status === 403;
      if (isDenied) patch(content);
      patch(trouble, isDenied ? h('p.note', `Not shown: ${error.message}.`) : [problem(error), knownAt && asOf(knownAt)]);
    } finally {
      clearTimeout(slow);
    }
    element.removeAttribute('aria-busy');
    if (!isDenied) timer = setTimeout(() => element.isConnected && !document.hidden && element.refresh(), everyMs);
  };
  element.refresh();
  return element;
}

const asOf = (ms) => h('p.caution', `This is as of ${moment(ms).slice(0, -'.000'.length)}.`);

/** Shows what `promise` yields, once it has. */
export function later(promise, otherwise = problem) {
  const place = h('div', { 'aria-busy': 'true' });
  promise.catch(otherwise).then((content) => place.replaceWith(...[content].flat().filter(Boolean)));
  return place;
}

export function refreshAll() {
  for (const element of document.querySelectorAll('.live')) element.refresh();
}
document.addEventListener('visibilitychange', () => document.hidden || refreshAll());

/**
 * Returns a function that is told counters by name, and says how much each has grown in a second since it last was.
 * `answer` is what the counter came in. Sums over different sets of nodes are not compared.
 */
export function speedometer() {
  const known = new Map();
  return (name, total, answer) => {
    const silent = `${silentNodesOf(answer)}`;
    const before = known.get(name);
    const seconds = (performance.now() - before?.at) / 1000;
    if (seconds < 1) return before.rate;
    const isComparable = total != null && before?.total != null && total >= before.total && silent === before.silent;
    const rate = isComparable ? (total - before.total) / seconds : null;
    known.set(name, { total, rate, silent, at: performance.now() });
    return rate;
  };
}
