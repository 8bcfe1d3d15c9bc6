// Braid, Apache-2.0.
//
// Dead letters go back to the queues where they died: one, or all.
import { path, post } from '../lib/api.js';
import { ask, field } from '../lib/dialog.js';
import { note, table } from '../lib/parts.js';
import { count, number } from '../lib/words.js';

const skippedText = (skipped) =>
  `${count(skipped, 'message')} skipped: not a dead letter, or its queue is missing or full.`;

export function redrive({ vhost, name }, message) {
  const request = async ({ to }, more) =>
    post(path`api/v1/queues/${vhost}/${name}/redrive`, { ids: message && [message.id], to: to || undefined, ...more });
  return ask({
    title: message ? 'Redrive this message' : `Redrive all of ${name}`,
    fields: field('To the queue', 'to', { placeholder: 'the original queue of each' }),
    async preview(values) {
      const { moved, to, skipped, more, until } = await request(values, { dry_run: true });
      const shown = [
        table(
          [
            ['Back to', ([queue]) => queue],
            ['Messages', ([, moved]) => number(moved), 'figure'],
          ],
          Object.entries(to),
          'Nothing would be moved.',
        ),
        skipped > 0 && note(skippedText(skipped)),
        more && note('There are more than were counted. They stay.'),
      ];
      return { shown, plan: moved > 0 && { until: until || undefined, limit: moved } };
    },
    verb: 'Redrive',
    async run(values, plan) {
      const { moved, skipped, more } = await request(values, plan);
      return [
        `Moved ${count(moved, 'message')}.`,
        skipped > 0 && skippedText(skipped),
        more && moved < plan.limit && 'Timed out. Redrive again for the rest.',
      ]
        .filter(Boolean)
        .join(' ');
    },
  });
}
