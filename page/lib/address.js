// Braid, Apache-2.0.
//
// What is shown is in the address, `#/queues?name=jobs&vhost=/`, so that it can be bookmarked and sent to a colleague.
import { queryOf } from './api.js';
import { h } from './dom.js';

export const addressOf = (section, values) => `#/${section}${queryOf(values)}`;
export const link = (text, section, values) => h('a', { href: addressOf(section, values) }, text);

export function go(section, values) {
  location.hash = addressOf(section, values);
}

/** Adds these values to the address, without drawing the view again. */
export function remember(values) {
  const now = currentAddress();
  history.replaceState(null, '', addressOf(now.section, { ...now.values, ...values }));
}

export function currentAddress() {
  const [section, query] = location.hash.slice(2).split('?');
  return { section, values: Object.fromEntries(new URLSearchParams(query)) };
}
