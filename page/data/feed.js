// Braid, Apache-2.0.
//
// The rows of messages that one way of reading a source yields, with one filter.
import { events } from '../lib/api.js';
import { arrowsAmong, fill, h, patch } from '../lib/dom.js';
import { problem } from '../lib/live.js';
import { button, protocol } from '../lib/parts.js';
import { bytes, clock, count, number } from '../lib/words.js';
import { PAGE } from './sources.js';

/** Of a tail. However quick the topic, the page draws so many rows at most, and only so often. */
const KEPT = 200;
const DRAW_MS = 200;

/** A row shows so many characters of a key or a value. Choosing it shows all. */
const GLIMPSE = 120;

const shortened = (text) => (text.length > GLIMPSE ? `${text.slice(0, GLIMPSE)}…` : text);
const keyOf = ({ key }) => (key == null ? h('small', 'no key') : shortened(key));
function glimpseOf({ value, value_encoding, value_bytes, decoded }) {
  if (decoded?.json) return shortened(decoded.json);
  if (value == null) return h('small', 'no value');
  return value_encoding === 'base64' ? h('small', `${bytes(value_bytes)}, binary`) : shortened(value);
}

/** It reads for as long as it is in the document. `onChoice(message)`: somebody wants to see one in full. */
export function feed(way, filter, position, onChoice) {
  const ending = new AbortController();
  const rows = h('tbody', { onkeydown: arrowsAmong('button') });
  const status = h('footer');
  const element = h(
    'div.feed',
    { 'aria-busy': 'true' },
    h(
      'div.rows',
      h(
        'table',
        h('thead', h('tr', h('th.time', 'Time'), h('th.by', 'By'), h('th.key', 'Key'), h('th', 'Value'))),
        rows,
      ),
    ),
    status,
  );
  const tail = { isOpen: false, isPaused: false, waiting: [], unseen: 0, dropped: 0, kept: KEPT, next: null };

  function rowOf(message) {
    const choose = () => {
      rows.querySelector('.chosen')?.classList.remove('chosen');
      row.classList.add('chosen');
      tail.isPaused = true; // or it would run away
      onChoice(message);
    };
    const row = h(
      'tr',
      { onclick: () => row.querySelector('button').focus() },
      h('td.time', h('button', { onfocus: choose }, clock(message.timestamp))),
      h('td.by', protocol(message.protocol)),
      h('td.key', keyOf(message)),
      h('td.value', glimpseOf(message)),
    );
    return row;
  }

  const say = (...what) => {
    element.ariaBusy = null;
    patch(status, what);
  };
  const fail = (error) => {
    tail.isOpen = false;
    say(
      problem(error),
      button('Try again', () => element.replaceWith(feed(way, filter, position, onChoice))),
    );
  };

  /** A search is answered in parts, so it goes on until it has found a page full. */
  async function readOn(after) {
    let page = { next: after };
    for (let found = 0, scanned = 0; found < PAGE && !page.isLast; found += page.messages.length) {
      say(scanned > 0 ? `Searching, ${number(scanned)} scanned …` : 'Reading …');
      page = await way.read({ ...filter, after: page.next }, ending.signal, position);
      rows.append(...page.messages.map(rowOf));
      scanned += page.scanned ?? 0;
    }
    say(
      rows.children.length > 0 ? count(rows.children.length, 'message') : 'No messages.',
      !page.isLast && button('Load more', () => readOn(page.next).catch(fail)),
    );
  }

  async function follow() {
    const page = await way.read?.(filter, ending.signal);
    fill(rows, page?.messages.map(rowOf).reverse());
    if (way.readsOn && !page.isLast) tail.next = page.next;
    const [url, query] = way.tail(page);
    for await (const [name, value] of events(url, { ...query, ...filter }, ending.signal)) {
      if (name === 'ready') tail.isOpen = true;
      if (name === 'dropped') tail.dropped += value.messages;
      if (name !== 'message') continue;
      ++tail.unseen;
      if (tail.waiting.push(value) > KEPT) tail.waiting.shift();
    }
  }

  async function loadMore() {
    const after = tail.next;
    tail.next = null;
    const page = await way.read({ ...filter, after }, ending.signal);
    tail.kept = Math.max(tail.kept, rows.children.length) + page.messages.length;
    rows.append(...page.messages.map(rowOf));
    if (!page.isLast) tail.next = page.next;
  }

  function drawTail() {
    if (!tail.isPaused) {
      rows.prepend(...tail.waiting.splice(0).map(rowOf).reverse());
      while (rows.children.length > tail.kept) rows.lastChild.remove();
      tail.unseen = 0;
    }
    const word = tail.isPaused
      ? `Paused, ${number(tail.unseen)} new`
      : rows.firstChild
        ? 'Live'
        : 'Live, waiting for a message';
    say(
      h(
        'span.state',
        { class: !tail.isPaused && 'good' },
        word,
        tail.dropped > 0 && `; ${number(tail.dropped)} came too fast to be shown`,
        tail.next != null && '; more are retained',
      ),
      button(tail.isPaused ? 'Resume' : 'Pause', () => {
        tail.isPaused = !tail.isPaused;
        drawTail();
      }),
      tail.next != null && button('Load more', () => loadMore().catch(fail)),
    );
  }

  const timer = setInterval(() => {
    if (element.isConnected) return tail.isOpen && drawTail();
    clearInterval(timer);
    ending.abort();
  }, DRAW_MS);
  (way.tail ? follow() : readOn()).catch(fail);
  return element;
}
