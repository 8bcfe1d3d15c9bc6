// Braid, Apache-2.0.
//
// Topics, MQTT topics and queues as one tree. Of each branch only a few are fetched; the field narrows them down.
import { addressOf } from '../lib/address.js';
import { get } from '../lib/api.js';
import { arrowsAmong, h, settled } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { button, searchField } from '../lib/parts.js';
import { brief } from '../lib/words.js';

const FIRST = 12;
const MORE = 100;
const MOST = 1000; // that the broker gives at once

export function tree() {
  const opened = new Set(); // MQTT names
  const limits = new Map(); // by branch
  const limitOf = (branch) => limits.get(branch) ?? FIRST;
  let marked;

  const redraw = () => branches.forEach((each) => each.refresh());
  const search = searchField('Find data', settled(redraw), 'Name, or sensors/#');

  function leaf(text, values, aside) {
    const href = addressOf('data', values);
    return h('a', { href, title: text, 'aria-current': href === marked && 'true' }, h('span', text), h('small', aside));
  }

  function rest(branch, shown, total) {
    const widen = () => {
      limits.set(branch, Math.min(MOST, limitOf(branch) + MORE));
      redraw();
    };
    return (
      total > shown.length &&
      h(
        'li',
        shown.length < MOST
          ? button(`${brief(total - shown.length)} more`, widen, 'quiet')
          : h('small', 'Find the others by name.'),
      )
    );
  }

  const flatBranch = (things, query, draw) =>
    live(
      () => get(`api/v1/${things}`, { ...query, search: search.value, limit: limitOf(things) }),
      ({ [things]: shown, total }) =>
        h(
          'ul',
          shown.map((each) => h('li', draw(each))),
          rest(things, shown, total),
          total === 0 && h('li', h('small', 'none')),
        ),
    );

  /** The retained names below one, or at the top, with all that is opened below them. */
  async function loadNames(under) {
    const level = await get('api/v1/mqtt/names', {
      under,
      search: under == null ? search.value : null,
      limit: limitOf(`/${under}`),
    });
    await Promise.all(
      level.names
        .filter(({ name }) => name && opened.has(name))
        .map(async (each) => {
          each.inside = await loadNames(each.name);
        }),
    );
    return { ...level, under };
  }

  function toggle(name) {
    opened.delete(name) || opened.add(name);
    redraw();
  }

  const drawNames = ({ names, total, under }) => [
    names.map(({ name, level, below, inside }) =>
      h(
        'li',
        below > 0 &&
          name &&
          h('button.twig', {
            'aria-label': `MQTT topics below ${name}`,
            'aria-expanded': String(Boolean(inside)),
            onclick: () => toggle(name),
          }),
        leaf(level || '(empty)', { mqtt: below > 0 ? `${name}/#` : name }, below > 0 && brief(below)),
        inside && h('ul', drawNames(inside)),
      ),
    ),
    rest(`/${under}`, names, total),
  ];

  // Names that are not retained are in no list, but any filter can be listened to.
  const typed = () =>
    /[/#+]/.test(search.value)
      ? leaf(search.value, { mqtt: search.value }, 'listen')
      : leaf('MQTT and topics', { mqtt: '#' }, 'live');

  const branches = [
    flatBranch('topics', { figures: true, internal: false }, ({ name, records }) => leaf(name, { topic: name }, brief(records))),
    live(
      () => loadNames(),
      (top) => h('ul', h('li', typed()), drawNames(top)),
    ),
    flatBranch('queues', {}, ({ name, vhost, messages }) =>
      leaf(vhost === '/' ? name : `${name} in ${vhost}`, { queue: name, vhost }, brief(messages)),
    ),
  ];
  const element = h(
    'nav.tree',
    { 'aria-label': 'Topics, MQTT topics and queues', onkeydown: arrowsAmong('input, a') },
    search,
    h(
      'div',
      ['Topics', 'MQTT', 'Queues'].map((title, at) => [h('h2', title), branches[at]]),
    ),
  );
  element.mark = (address) => {
    marked = address;
    for (const each of element.querySelectorAll('a'))
      each.ariaCurrent = each.getAttribute('href') === marked ? 'true' : null;
  };
  return element;
}
