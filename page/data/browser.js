// Braid, Apache-2.0.
//
// The messages of one source: how to read it, the rows, and the one that is chosen.
import { link, remember } from '../lib/address.js';
import { fill, h, settled } from '../lib/dom.js';
import { action, note, searchField, select } from '../lib/parts.js';
import { POSITIONS } from '../lib/position.js';
import { feed } from './feed.js';
import { describeMessage } from './message.js';
import { redrive } from './redrive.js';

/** `asked` has the values of the address. */
export function browser(source, asked) {
  const rows = h('div.fed');
  const chosen = h('aside.message', { 'aria-label': 'The chosen message', tabindex: 0 });
  const reread = settled(read);
  const contains = searchField('Containing', reread, 'Containing');
  const where = searchField('Filter', reread, "Filter: payload.t > 30 AND topic =~ 'a/+/c'");
  where.classList.add('where');
  const ways = select(
    'Which messages',
    Object.fromEntries(Object.entries(source.ways).map(([name, { title }]) => [name, title])),
    reread.now,
  );
  const position = h('input', { 'aria-label': 'Position', title: POSITIONS, oninput: reread });
  contains.value = asked.contains ?? '';
  where.value = asked.where ?? '';
  position.value = asked.from ?? '1h ago';
  if (Object.hasOwn(source.ways, asked.way)) ways.value = asked.way;

  /** A tail shows a change by itself. */
  const afterChange = () => source.ways[ways.value].tail || reread.now();
  const publish = (like) => source.publish(like).then(afterChange);
  const sendBack = (message) => redrive(source.queue, message).then(afterChange);

  function choose(message) {
    fill(
      chosen,
      describeMessage(message),
      h(
        'div.actions',
        message.death && message.id != null && action('Redrive', () => sendBack(message), 'primary'),
        // What was cut short would be published so.
        !message.truncated && action('Publish again', () => publish(message)),
      ),
    );
    // On a phone the message is below the rows, out of sight.
    if (matchMedia('(max-width: 720px) and (hover: none)').matches) chosen.scrollIntoView({ behavior: 'smooth' });
  }

  function read() {
    const way = source.ways[ways.value];
    position.hidden = !way.needsPosition;
    const filter = {
      ...(contains.value.trim() && { contains: contains.value.trim() }),
      ...(where.value.trim() && { where: where.value }),
    };
    if (rows.isConnected)
      remember({
        contains: filter.contains,
        where: filter.where,
        way: ways.selectedIndex > 0 ? ways.value : null,
        from: way.needsPosition && position.value ? position.value : null,
      });
    fill(rows, feed(way, filter, position.value, choose));
    fill(chosen, note('Choose a message to see all of it.'));
  }

  read();
  return [
    h(
      'section.messages',
      h(
        'header',
        h('h2', source.title, ' ', h('small', source.details ? link(source.kind, ...source.details) : source.kind)),
        h(
          'div.actions',
          source.queue && action('Redrive all', () => sendBack()),
          action('Publish', () => publish(), 'primary'),
        ),
      ),
      h('div.tools', contains, where, ways, position),
      rows,
    ),
    chosen,
  ];
}
