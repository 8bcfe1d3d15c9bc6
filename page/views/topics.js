// Braid, Apache-2.0.
//
// Topics, their partitions and their settings.
import { go, link } from '../lib/address.js';
import { change, checkOut, get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, askToSet, checkbox, field, withLoaded } from '../lib/dialog.js';
import { howToConnect } from '../lib/first_client.js';
import { busiestHistory, itemHistory } from '../lib/history.js';
import { list } from '../lib/list.js';
import { live, refreshAll, speedometer } from '../lib/live.js';
import { objectField } from '../lib/pairs.js';
import { action, buttonTo, code, figures, heading, headingOf, panel, table } from '../lib/parts.js';
import { positionOf, POSITIONS } from '../lib/position.js';
import { session } from '../lib/session.js';
import { bytes, count, number, rate, sumOf } from '../lib/words.js';
import { GROUP_COLUMNS } from './groups.js';

const SHOWN_PARTITIONS = 500;
const pathOf = (name) => path`api/v1/topics/${name}`;

function create() {
  const settings = objectField('Settings');
  return ask({
    title: 'New topic',
    fields: [
      field('Name', 'name', { required: true, help: 'It also stores MQTT topics with this first level.' }),
      field('Partitions', 'partitions', { type: 'number', min: 1, value: 1, required: true }),
      settings,
    ],
    verb: 'Create',
    async run({ name, partitions }) {
      await post('api/v1/topics', { name, partitions: Number(partitions), config: settings.read() });
      return `Created ${name}.`;
    },
  });
}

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
  const url = `${pathOf(name)}/trim`;
  ask({
    title: `Trim ${name}`,
    fields: field('Delete records before', 'said', { value: '7d ago', help: POSITIONS }),
    async preview({ said }) {
      const { records, partitions } = await post(url, { before: positionOf(said), dry_run: true });
      return { shown: `${count(records, 'record')} would be deleted.`, plan: partitions };
    },
    verb: 'Trim',
    isDestructive: true,
    run: async (_, offsets) => `Deleted ${count((await post(url, { offsets })).records, 'record')}.`,
  });
}

const configure = (name, setting) =>
  withLoaded(checkOut(pathOf(name)), ({ current, save }) =>
    askToSet({
      setting,
      value: current.settings[setting].value,
      save: (text) => save('PATCH', { config: { [setting]: text } }),
    }),
  );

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
    const sum = (of) => sumOf(partitions.map((each) => (each.end == null ? null : of(each))));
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
            ['Leader', ({ leader }) => (leader == null || leader < 0 ? 'none' : `node ${leader}`), 'narrow'],
            ['Replicas', replicasOf],
            ['First offset', ({ log_start }) => number(log_start), 'figure'],
            ['Next offset', ({ end }) => number(end), 'figure'],
            ['Stored', (each) => bytes(each.bytes), 'figure'],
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
            ['From', ([, each]) => (each.default ? 'default' : 'this topic'), 'narrow'],
            !session.isReader && [
              'Change',
              ([setting]) => action('Change', () => configure(name, setting), 'quiet'),
              'buttons',
            ],
          ],
          Object.entries(settings),
          'You may not see the settings of this topic.',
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
      shape: (page) => [
        ['Name', ({ name }) => link(name, 'topics', { name })],
        ['Partitions', ({ partitions }) => number(partitions), 'figure'],
        ['Records', ({ records }) => number(records), 'figure'],
        ['Records/s', ({ name, appended }) => rate(speedOf(name, appended, page)), 'figure'],
        ['Stored', (topic) => bytes(topic.bytes), 'figure'],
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
