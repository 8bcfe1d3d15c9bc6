// Braid, Apache-2.0.
//
// One field that finds anything by its name.
import { addressOf } from '../lib/address.js';
import { get } from '../lib/api.js';
import { openDialog } from '../lib/dialog.js';
import { arrowsAmong, h, patch, settled } from '../lib/dom.js';
import { problem } from '../lib/live.js';
import { note, searchField } from '../lib/parts.js';

const KINDS = { topics: 'topic', queues: 'queue', exchanges: 'exchange', groups: 'group', clients: 'client' };

async function find(search) {
  const answers = await Promise.allSettled(
    Object.entries(KINDS).map(async ([things, kind]) =>
      (await get(`api/v1/${things}`, { search, limit: 4, internal: things === 'topics' ? false : null }))[things].map(
        ({ name, vhost, id, client_id, peer }) =>
          h(
            'a',
            { href: addressOf(things, name == null ? { id } : { name, vhost }) },
            h('span', name || client_id || peer),
            h('small', kind),
          ),
      ),
    ),
  );
  // A user may be refused some of the lists.
  if (answers.every(({ reason }) => reason)) return problem(answers[0].reason);
  const found = answers.flatMap(({ value }) => value ?? []);
  return found.length > 0 ? found : note('Nothing has that name.');
}

export function openSearch() {
  const results = h('div.results', { onclick: () => dialog.close() });
  const input = searchField('Find a topic, queue, group or client', settled(show));
  async function show() {
    const { value } = input;
    const found = value && (await find(value));
    if (value === input.value) patch(results, found); // the arrows may have led there already
  }
  input.onkeydown = async ({ key }) => {
    if (key === 'Escape') dialog.close();
    if (key !== 'Enter') return;
    await show();
    results.querySelector('a')?.click();
  };
  const dialog = openDialog('Find', h('div.search', { onkeydown: arrowsAmong('input, a') }, input, results));
}
