// Braid, Apache-2.0.
//
// Topics, their partitions and their settings.
import { go, link } from '../lib/address.js';
import { change, get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, checkbox, field, pairsIn } from '../lib/dialog.js';
import { howToConnect } from '../lib/first_client.js';
import { busiestHistory, itemHistory } from '../lib/history.js';
import { list } from '../lib/list.js';
import { live, refreshAll, speedometer } from '../lib/live.js';
import { action, buttonTo, code, figures, heading, headingOf, panel, table } from '../lib/parts.js';
import { positionOf, POSITIONS } from '../lib/position.js';
import { session } from '../lib/session.js';
import { bytes, count, number, rate } from '../lib/words.js';
import { GROUP_COLUMNS } from './groups.js';

const SHOWN_PARTITIONS = 500;
const pathOf = (name) => path`api/v1/topics/${name}`;

const create = () =>
  ask({
    title: 'New topic',
    fields: [
      field('Name', 'name', { required: true, help: 'It also stores MQTT topics with this first level.' }),
      field('Partitions', 'partitions', { type: 'number', min: 1, value: 1, required: true }),
      field('Settings', 'config', { rows: 2, placeholder: 'retention.ms=3600000' }),
    ],
    verb: 'Create',
    async run({ name, partitions, config }) {
      await post('api/v1/topics', {
        name,
        partitions: Number(partitions),
        config: Object.fromEntries(pairsIn(config)),
      });
      return `Created ${name}.`;
    },
  });

const destroy = (name) =>
  askToDestroy('Delete', name, 'All its records are deleted too.', async () => {
    await remove(pathOf(name));
    go('topics');
    return `Deleted ${name}.`;
  });

const grow = (name, partitions) =>
  ask({
    title: `More partitions for ${name}`,
    text: 'Keys then map to different partitions. This cannot be undone.',
    fields: field('Partitions', 'wanted', {
      type: 'number',
      min: partitions + 1,
      value: partitions + 1,
      required: true,
    }),
    verb: 'Add',
    async run({ wanted }) {
      await change(pathOf(name), { partitions: Number(wanted) });
      return `${name} has ${wanted} partitions.`;
    },
  });

function trim(name) {
  let before; // as it was shown: "2h ago" moves on
  const request = (dry_run) => post(`${pathOf(name)}/trim`, { before, dry_run });
  ask({
    title: `Trim ${name}`,
    fields: field('Delete records before', 'said', { value: '7d ago', help: POSITIONS }),
    async preview({ said }) {
      before = positionOf(said);
      return `${count((await request(true)).records, 'record')} would be deleted.`;
    },
    verb: 'Trim',
    isDestructive: true,
    run: async () => `Deleted ${count((await request(false)).records, 'record')}.`,
  });
}

const configure = (name, setting, value) =>
  ask({
    title: `Change ${setting}`,
    fields: field('Value', 'text', { value, help: 'Empty: the broker’s default.' }),
    verb: 'Change',
    async run({ text }) {
      await change(pathOf(name), { config: { [setting]: text || null } });
      return `Changed ${setting}.`;
    },
  });

const replicasOf = ({ replicas, in_sync }) =>
  replicas.map((node) => (in_sync.includes(node) ? node : `${node} (not in sync)`)).join(', ');

function oneTopic(name) {
  const speedOf = speedometer();
  let asked = { at: -Infinity };
  /** The figures and the tables share an answer, unless a change has made the page refresh. */
  function load() {
    if (performance.now() - asked.at > 100) asked = { at: performance.now(), answer: get(pathOf(name)) };
    return asked.answer;
  }
  const drawFigures = ({ partitions }) => {
    const sum = (of) => partitions.reduce((total, each) => total + of(each), 0);
    const appended = sum((each) => each.end);
    return figures({
      Records: number(sum((each) => each.end - each.log_start)),
      'Records/s': rate(speedOf(name, appended)),
      Stored: bytes(sum((each) => each.bytes)),
      Partitions: number(partitions.length),
    });
  };
  const draw = ({ partitions, settings }) => {
    return [
      panel(
        partitions.length > SHOWN_PARTITIONS ? `The first ${SHOWN_PARTITIONS} partitions` : 'Partitions',
        action('Add partitions', () => grow(name, partitions.length)),
        table(
          [
            ['Partition', ({ partition }) => partition, 'narrow'],
            ['Leader', ({ leader }) => `node ${leader}`, 'narrow'],
            ['Replicas', replicasOf],
            ['First offset', ({ log_start }) => number(log_start), 'figure minor'],
            ['Next offset', ({ end }) => number(end), 'figure minor'],
            ['Stored', (each) => bytes(each.bytes), 'figure minor'],
          ],
          partitions.slice(0, SHOWN_PARTITIONS),
        ),
      ),
      panel(
        'Settings',
        null,
        table(
          [
            ['Setting', ([setting]) => setting],
            ['Value', ([, { value }]) => code(value)],
            ['From', ([, each]) => (each.default ? 'default' : 'this topic'), 'narrow minor'],
            !session.isReader && [
              'Change',
              ([setting, { value }]) => action('Change', () => configure(name, setting, value), 'quiet'),
              'buttons',
            ],
          ],
          Object.entries(settings),
        ),
      ),
    ];
  };
  return [
    headingOf(
      'topics',
      name,
      buttonTo('Browse', 'data', { topic: name }),
      action('Trim', () => trim(name)),
      action('Delete', () => destroy(name)),
    ),
    live(load, drawFigures),
    itemHistory(
      { scope: 'topics', name },
      { Written: { in: 'records' }, Kept: { records: 'records' }, Size: { stored: 'on one replica' } },
    ),
    live(
      () => load().catch(() => null),
      (topic) => topic && draw(topic),
    ),
    panel(
      'Read by',
      null,
      live(
        () => get('api/v1/groups', { topic: name }),
        ({ groups }) => table(GROUP_COLUMNS, groups, 'No group reads it.'),
      ),
    ),
  ];
}

function allTopics() {
  const speedOf = speedometer();
  const internal = checkbox('Show internal topics', 'internal');
  internal.onchange = refreshAll;
  return [
    heading('Topics', 'Logs that store messages from all protocols.', action('New topic', create, 'primary')),
    list({
      things: 'topics',
      load: (query) => get('api/v1/topics', { ...query, figures: true, internal: internal.control.checked }),
      title: 'All topics',
      aside: internal,
      shape: [
        ['Name', ({ name }) => link(name, 'topics', { name })],
        ['Partitions', ({ partitions }) => number(partitions), 'figure minor'],
        ['Records', ({ records }) => number(records), 'figure'],
        ['Records/s', ({ name, appended }) => rate(speedOf(name, appended)), 'figure minor'],
        ['Stored', (topic) => bytes(topic.bytes), 'figure minor'],
      ],
      whenEmpty: howToConnect(
        'There are no topics. Without one, MQTT messages are delivered but not stored.',
        'kafka',
        'mqtt',
      ),
    }),
    busiestHistory('Busiest topics', { scope: 'topics' }, { in: 'Written', stored: 'Size' }),
  ];
}

export const topics = ({ name }) => (name ? oneTopic(name) : allTopics());
