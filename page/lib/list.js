// Braid, Apache-2.0.
//
// A list of any length: the broker searches, sorts and cuts it, and the page never has more than one page of it.
import { h, settled } from './dom.js';
import { live } from './live.js';
import { button, searchField, select, table } from './parts.js';
import { contains, number } from './words.js';

const PAGE = 50;

/**
 * `load({ search, sort, after, limit })` answers `{ [things]: rows, total, next }`.
 * `called` is what users call the rows, where that differs from `things`.
 * `shape` is that of `table`, or a function of the answer that returns it.
 * `orders` is `{ sort: title }`; `title` and `aside` are those of a `panel`.
 * @param {{ things: string, called?: string, load: (query: any) => Promise<any>, shape: unknown[] | Function,
 *   whenEmpty?: unknown, orders?: object, title?: string, aside?: unknown }} how
 */
export function list({ things, called = things, load, shape, whenEmpty, orders, title, aside }) {
  let cursors = []; // of the pages that led here
  const turnTo = (way) => {
    cursors = way;
    rows.refresh();
  };
  const beginAnew = settled(() => turnTo([]));
  const search = searchField(`Find ${called}`, beginAnew);
  const order = orders && select('Order', orders, beginAnew.now);

  function pager({ [things]: shown, total, next }) {
    const skipped = cursors.length * PAGE;
    const turn = (text, way) =>
      Object.assign(
        button(text, () => turnTo(way)),
        { disabled: !way },
      );
    return (
      (total > shown.length || skipped > 0) &&
      h(
        'footer',
        `${number(skipped + 1)} to ${number(skipped + shown.length)} of ${number(total)}`,
        h(
          'div.actions',
          turn('Previous', skipped > 0 && cursors.slice(0, -1)),
          turn('Next', next != null && [...cursors, next]),
        ),
      )
    );
  }

  const shapeOf = (page) => (typeof shape === 'function' ? shape(page) : shape);
  const rows = live(
    () => load({ search: search.value, sort: order?.value, after: cursors.at(-1), limit: PAGE }),
    (page) => [
      table(shapeOf(page), page[things], search.value ? `No ${called} have “${search.value}” in their name.` : whenEmpty),
      pager(page),
    ],
  );
  return h(
    'section.panel',
    title && h('header', h('h2', title), h('div.actions', aside)),
    h('div.tools', search, order),
    rows,
  );
}

/** The `load` of a list that the broker gives only whole. */
export const pagedHere =
  (things, loadAll) =>
  async ({ search, after = 0, limit }) => {
    const all = await loadAll();
    const found = all[things].filter((row) => contains(Object.values(row).join(' '), search));
    const end = after + limit;
    return { ...all, [things]: found.slice(after, end), total: found.length, next: end < found.length ? end : null };
  };
