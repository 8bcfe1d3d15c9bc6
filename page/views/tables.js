// Braid, Apache-2.0.
//
// Topics that are kept as Iceberg tables. Each table is written by a connector of the same name.
import { go, link } from '../lib/address.js';
import { get, path, post, Problem, put } from '../lib/api.js';
import { ask, checkbox, field } from '../lib/dialog.js';
import { list, pagedHere } from '../lib/list.js';
import { later, live } from '../lib/live.js';
import {
  adminAction,
  buttonTo,
  code,
  columns,
  facts,
  figures,
  heading,
  headingOf,
  note,
  panel,
  table,
} from '../lib/parts.js';
import { statusOf } from '../lib/status.js';
import { ago, bytes, number } from '../lib/words.js';
import { deadLettersOf, ifOff } from './connectors.js';

/**
 * @import { Columns } from '../lib/types.js'
 * @typedef {{ name: string, type: string, state: string, error: string, lag: ?number, dead_letters: number,
 *   dead_letter_topic: string, table_topics?: string[] }} Writer
 * @typedef {{ name: string, type: string | { type: string } }} Column
 * @typedef {{ location: string, 'current-snapshot-id': number, 'current-schema-id': number,
 *   snapshots?: { 'snapshot-id': number, 'timestamp-ms': number, summary: Record<string, string> }[],
 *   schemas: { 'schema-id': number, fields: Column[] }[] }} Metadata
 */

/** @param {string} name */
const writerPath = (name) => path`ext/connect/v1/connectors/${name}`;
/** @param {Writer} writer */
const topicLinks = ({ table_topics = [] }) => table_topics.map((name) => [link(name, 'topics', { name }), ' ']);

const create = () =>
  ask({
    title: 'New table',
    text: 'It gets all records of the topic, and its columns are inferred from them.',
    fields: [
      field('Topic', 'topic', { required: true }),
      field('Name', 'named', { placeholder: 'the topic’s, with _ for . and -' }),
      checkbox('If a table of that name has rows of another topic, add to them', 'adopts'),
    ],
    verb: 'Create',
    async run({ topic, named, adopts }) {
      const name = named.trim() || topic.replace(/[.-]/g, '_');
      const settings = { name, type: 'iceberg', 'from.topics': topic };
      await get(path`api/v1/topics/${topic}`);
      const [{ notes }] = (await post('ext/connect/v1/probe', settings)).connectors;
      if (notes.length > 0 && !adopts) throw new Problem(0, { detail: `${notes.join('; ')}.`, hint: 'Choose another name.' });
      await put(`${writerPath(name)}?new=true`, settings);
      go('tables', { name });
      return `Created the table braid.${name}.`;
    },
  });

/** @type {Columns<Column>} */
const COLUMN_COLUMNS = [
  ['Column', ({ name }) => name],
  ['Type', ({ type }) => (typeof type === 'string' ? type : type.type)],
];

/** @param {[Writer, Metadata | undefined]} answers */
function describe([writer, metadata]) {
  const snapshot = metadata?.snapshots?.find((each) => each['snapshot-id'] === metadata['current-snapshot-id']);
  const total = (/** @type {string} */ name) => metadata && Number(snapshot?.summary[name] ?? 0);
  const fields = metadata?.schemas.find((each) => each['schema-id'] === metadata['current-schema-id'])?.fields;
  return [
    figures({
      Rows: number(total('total-records')),
      Size: bytes(total('total-files-size')),
      Lag: number(writer.lag),
      'Last commit': ago(snapshot?.['timestamp-ms']),
    }),
    columns(
      panel(
        'Table',
        null,
        facts({
          State: statusOf(writer),
          Error: writer.error || null,
          'Dead letters': deadLettersOf(writer),
          Topics: topicLinks(writer),
          Location: metadata?.location,
          Catalog: code(new URL('iceberg', location.href).href),
        }),
        note(code(`braid table describe ${writer.name}`), ' shows how to query it with DuckDB, PyIceberg and Spark.'),
      ),
      panel(
        'Columns',
        null,
        table(COLUMN_COLUMNS, fields ?? [], 'They are not known: the table is new, or you may not read its topics.'),
      ),
    ),
  ];
}

/** @param {string} name */
function oneTable(name) {
  const loadMetadata = () =>
    get(path`iceberg/v1/namespaces/braid/tables/${name}`).then(
      ({ metadata }) => metadata,
      (error) => ([403, 404].includes(error.status) ? undefined : Promise.reject(error)),
    );
  return [
    headingOf('tables', name, buttonTo('Its connector', 'connectors', { name })),
    live(() => Promise.all([get(writerPath(name)), loadMetadata()]), describe, 5000),
  ];
}

async function loadTables() {
  /** @type {Writer[]} */
  const all = (await get('ext/connect/v1/connectors')).connectors;
  return { tables: all.filter(({ type }) => type === 'iceberg') };
}

/** @type {Columns<Writer>} */
const TABLE_COLUMNS = [
  ['Name', ({ name }) => link(name, 'tables', { name })],
  ['Topics', topicLinks],
  ['State', statusOf, 'narrow'],
  ['Lag', ({ lag }) => number(lag), 'figure'],
  ['Dead letters', ({ dead_letters }) => number(dead_letters), 'figure'],
];

const tableList = () =>
  list({
    things: 'tables',
    load: pagedHere('tables', loadTables),
    shape: TABLE_COLUMNS,
    whenEmpty: ['There are no tables. Create one here, or with ', code('braid table create TOPIC'), '.'],
  });

const allTables = () => [
  heading(
    'Tables',
    'Topics kept as Iceberg tables, to query them with SQL.',
    adminAction('New table', create, 'primary'),
  ),
  later(loadTables().then(tableList), ifOff),
];

/** @param {{ name?: string }} address */
export const tables = ({ name }) => (name ? oneTable(name) : allTables());
