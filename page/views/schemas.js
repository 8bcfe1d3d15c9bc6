// Braid, Apache-2.0.
//
// The subjects of the schema registry, their versions and their compatibility.
import { go, link } from '../lib/address.js';
import { create, get, path, post, put, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { codeField } from '../lib/editor.js';
import { list } from '../lib/list.js';
import { live } from '../lib/live.js';
import { action, facts, heading, headingOf, panel } from '../lib/parts.js';
import { contains } from '../lib/words.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ subject: string, version: number, id: number, schemaType?: string, schema: string,
 *   references?: { name: string, subject: string, version: number }[] }} Version
 */

/** @type {Record<string, string>} */
const LANGUAGES = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' };
const LEVELS = choicesOf('NONE', ...['BACKWARD', 'FORWARD', 'FULL'].flatMap((level) => [level, `${level}_TRANSITIVE`]));
const FIRST = '{\n  "type": "record",\n  "name": "Reading",\n  "fields": [{"name": "celsius", "type": "double"}]\n}\n';

/** @param {string} subject */
const pathOf = (subject) => path`subjects/${subject}`;
/** @param {Version} it */
const languageOf = ({ schemaType = 'AVRO' }) => LANGUAGES[schemaType];

/** A schema with a long number is left as it is, because JSON.parse would round that. @param {Version} it */
const textOf = ({ schemaType, schema }) =>
  schemaType === 'PROTOBUF' || /\d{16}/.test(schema) ? schema : JSON.stringify(JSON.parse(schema), null, 2);

/** @param {Version} [latest] */
const register = (latest) =>
  ask({
    title: latest ? `New version of ${latest.subject}` : 'New subject',
    fields: [
      !latest &&
        field('Subject', 'subject', { required: true, help: 'The subject of a topic’s values is TOPIC-value.' }),
      field('Language', 'schemaType', { choices: LANGUAGES, value: latest?.schemaType ?? 'AVRO' }),
      codeField('Schema', 'schema', { rows: 12, required: true, value: latest ? textOf(latest) : FIRST }),
    ],
    verb: 'Register',
    async run({ subject = latest?.subject, ...schema }) {
      const url = `${pathOf(subject)}/versions`;
      const { id } = await (latest ? post(url, { ...schema, references: latest.references }) : create(url, schema, 'POST'));
      go('schemas', { name: subject });
      return `Registered with the id ${id}.`;
    },
  });

/**
 * @param {string} subject
 * @param {string} value
 */
const changeLevel = (subject, value) =>
  ask({
    title: `Compatibility of ${subject}`,
    fields: field('Level', 'compatibility', { choices: LEVELS, value }),
    verb: 'Change',
    run: async (level) => `The level is ${(await put(path`config/${subject}`, level)).compatibility}.`,
  });

/** @param {string} subject */
const destroy = (subject) =>
  askToDestroy('Delete', subject, 'Consumers can still get its schemas by their ids.', async () => {
    await remove(pathOf(subject));
    go('schemas');
    return `Deleted ${subject}.`;
  });

/** @param {[Version, number[], { compatibilityLevel: string }]} answers */
function describe([it, versions, { compatibilityLevel }]) {
  const { subject: name } = it;
  const versionLink = (/** @type {number} */ version) => [
    version === it.version ? h('b', version) : link(version, 'schemas', { name, version }),
    ' ',
  ];
  return [
    panel(
      'Subject',
      action('Change compatibility', () => changeLevel(name, compatibilityLevel)),
      facts({
        Versions: versions.slice(-100).map(versionLink),
        Compatibility: compatibilityLevel,
        Language: languageOf(it),
        'Schema id': it.id,
        References: it.references?.map((each) => [
          link(each.name, 'schemas', { name: each.subject, version: each.version }),
          ' ',
        ]),
      }),
    ),
    panel(
      `Version ${it.version}`,
      action('New version', () => register(it)),
      h('pre.tall', { tabindex: 0 }, textOf(it)),
    ),
  ];
}

/**
 * @param {string} name
 * @param {string} version
 */
const oneSubject = (name, version) => [
  headingOf(
    'schemas',
    name,
    action('Delete', () => destroy(name)),
  ),
  live(
    () =>
      Promise.all([
        get(path`subjects/${name}/versions/${version}`),
        get(`${pathOf(name)}/versions`),
        get(path`config/${name}`, { defaultToGlobal: true }),
      ]),
    describe,
  ),
];

/** The registry counts nothing, so the names come whole and the latest versions by the page. @param {PageQuery} query */
async function loadSubjects({ search = '', after = 0, limit }) {
  /** @type {string[]} */
  const names = (await get('subjects')).filter((/** @type {string} */ name) => contains(name, search));
  const end = Number(after) + limit;
  const latest = (/** @type {string} */ name) => get(`${pathOf(name)}/versions/latest`).catch(() => null);
  const subjects = (await Promise.all(names.slice(Number(after), end).map(latest))).filter(Boolean);
  return { subjects, total: names.length, next: end < names.length ? end : null };
}

/** @type {Columns<Version>} */
const COLUMNS = [
  ['Subject', ({ subject }) => link(subject, 'schemas', { name: subject })],
  ['Language', languageOf, 'narrow'],
  ['Version', ({ version }) => version, 'figure'],
  ['Id', ({ id }) => id, 'figure'],
];

const allSubjects = () => [
  heading(
    'Schemas',
    'The schema registry, by subject.',
    action('New subject', () => register(), 'primary'),
  ),
  list({
    things: 'subjects',
    load: loadSubjects,
    shape: COLUMNS,
    whenEmpty: `There are no schemas. Serializers register them when their schema.registry.url is ${new URL('.', location.href)}.`,
  }),
];

/** @param {{ name?: string, version?: string }} address */
export const schemas = ({ name, version = 'latest' }) => (name ? oneSubject(name, version) : allSubjects());
