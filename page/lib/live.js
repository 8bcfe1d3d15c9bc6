// Braid, Apache-2.0.
//
// Parts of the page that keep themselves current.
import { h, patch } from './dom.js';
import { sentence } from './words.js';

const EVERY_MS = 2000;

export const problem = (error) => h('p.problem', { role: 'alert' }, sentence(error.message), hintOf(error.hint));
/** One that ends in ^ points at a place in the line above it. */
const hintOf = (hint) => hint && (hint.endsWith('^') ? h('span.place', hint) : h('span', sentence(hint)));

/**
 * An element that shows `draw(await load())`: at once, every two seconds for as long as it is in sight, and on `refresh()`.
 * When `load` fails it says why, above what it last knew. What `draw` makes is patched in, so it holds no fields and no
 * `live` of its own.
 */
export function live(load, draw, everyMs = EVERY_MS) {
  const trouble = h('div');
  const content = h('div');
  const element = h('div.live', { 'aria-busy': 'true' }, trouble, content);
  let timer;
  let latest = 0;

  element.refresh = async () => {
    clearTimeout(timer);
    const turn = ++latest;
    try {
      const value = await load();
      if (turn !== latest) return;
      patch(content, draw(value));
      patch(trouble);
    } catch (error) {
      if (turn !== latest) return;
      patch(trouble, problem(error));
    }
    element.removeAttribute('aria-busy');
    timer = setTimeout(() => element.isConnected && !document.hidden && element.refresh(), everyMs);
  };
  element.refresh();
  return element;
}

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

/** Returns a function that is told counters by name, and says how much each has grown in a second since it last was. */
export function speedometer() {
  const known = new Map();
  return (name, total) => {
    const before = known.get(name);
    const seconds = (performance.now() - before?.at) / 1000;
    if (seconds < 1) return before.rate;
    const rate = total >= before?.total ? (total - before.total) / seconds : null;
    known.set(name, { total, rate, at: performance.now() });
    return rate;
  };
}
