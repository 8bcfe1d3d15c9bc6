// Braid, Apache-2.0.
//
// The browser of data: a tree of all that holds messages, the messages of what is chosen there, and one of them in full.
import { browser } from '../data/browser.js';
import { placeOf, sourceAt } from '../data/sources.js';
import { tree } from '../data/tree.js';
import { addressOf } from '../lib/address.js';
import { fill, h } from '../lib/dom.js';
import { later } from '../lib/live.js';
import { heading } from '../lib/parts.js';

export function data(values) {
  const places = tree();
  const messages = h('div.browser');
  const view = h(
    'div.stack',
    heading('Data', 'Messages in topics, on MQTT and in queues. Looking at them consumes nothing.'),
    h('div.panel.data', places, messages),
  );
  // The tree stays as it is when something else is chosen in it.
  view.follow = (chosen) => {
    const place = placeOf(chosen);
    places.mark(addressOf('data', place));
    fill(messages, later(sourceAt(place).then((source) => browser(source, chosen))));
  };
  view.follow(values);
  return view;
}
