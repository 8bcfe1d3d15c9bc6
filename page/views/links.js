// Braid, Apache-2.0.
//
// The links of an edge, and the sites of a cloud.
import { go, link } from '../lib/address.js';
import { get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { list } from '../lib/list.js';
import { live } from '../lib/live.js';
import { adminAction, code, facts, heading, headingOf, panel, state, table } from '../lib/parts.js';
import { ago, bytes, duration, number } from '../lib/words.js';

/**
 * @typedef {{ lag_records: ?number, lag_bytes: number, lag_seconds: number, lost: number, rejected: number,
 *   error: ?string }} Lag
 * @typedef {{ push: Lag, pull: Lag, last_contact: ?number, clock_skew_ms: ?number,
 *   error?: ?string }} Progress
 * @typedef {Lag & { topic: string, direction: string, remote_topic: string }} TopicLag
 * @typedef {Progress & { name: string, state: string, site: ?string, sent_bytes: number, received_bytes: number,
 *   definition: { to: string, live?: string[] }, topics: TopicLag[] }} Link
 * @typedef {Progress & { site: string, tenant: string, connected: boolean }} Site
 * @typedef {{ name: string, state: string, error: ?string, problems: string[], lag_records: ?number,
 *   newest_record_age_seconds: ?number }} Mirror
 * @typedef {{ name: string, state: string, error: ?string, definition: { address: string } }} Bridge
 */

/** @import { Columns } from '../lib/types.js' */

/** @param {string} name */
const pathOf = (name) => path`api/v1/links/${name}`;
/** @param {Progress} it */
const errorOf = (it) => it.error ?? it.push.error ?? it.pull.error;
/** @param {Lag} lag */
function lagOf({ lag_records, lag_bytes, lag_seconds }) {
  if (lag_records === null) return 'unknown';
  return lag_records ? `${number(lag_records)} (${bytes(lag_bytes)}, ${duration(lag_seconds)})` : '0';
}
/** @param {Progress} it */
const contactOf = ({ last_contact }) => (last_contact ? ago(last_contact) : 'never');
/** @param {Progress} it */
function clockOf({ clock_skew_ms: skew }) {
  if (skew === null) return 'unknown';
  const seconds = Math.round(Math.abs(skew) / 1000);
  return seconds ? `${duration(seconds)} ${skew > 0 ? 'ahead' : 'behind'}` : 'the same';
}

/**
 * @param {Progress} it
 * @param {string} word
 */
function stateOf(it, word) {
  if (word !== 'connected') return state(word, word !== 'paused' && 'warn');
  return errorOf(it) ? state('stalled', 'bad') : state(word, 'good');
}

/** @type {Columns<Progress>} */
const LAG_COLUMNS = [
  ['To push', ({ push }) => lagOf(push)],
  ['To pull', ({ pull }) => lagOf(pull)],
  ['Lost', ({ push, pull }) => number(push.lost + pull.lost), 'figure'],
  ['Last contact', contactOf],
];

/** @type {Columns<TopicLag>} */
const TOPIC_COLUMNS = [
  ['Topic', ({ topic }) => link(topic, 'topics', { name: topic })],
  ['Direction', ({ direction }) => direction, 'narrow'],
  ['Name there', ({ remote_topic }) => remote_topic],
  ['Lag', lagOf],
  ['Lost', ({ lost }) => number(lost), 'figure'],
  ['Rejected', ({ rejected }) => number(rejected), 'figure'],
];

/** @type {Columns<Link>} */
const LINK_COLUMNS = [
  ['Name', ({ name }) => link(name, 'links', { name })],
  ['State', (it) => stateOf(it, it.state), 'narrow'],
  ...LAG_COLUMNS,
];

/** @type {Columns<Site>} */
const SITE_COLUMNS = [
  ['Site', ({ site, tenant }) => (tenant ? `${site} (${tenant})` : site)],
  ['State', (it) => stateOf(it, it.connected ? 'connected' : 'offline'), 'narrow'],
  ...LAG_COLUMNS,
  ['Clock', clockOf],
];

/**
 * @param {string} name
 * @param {'Pause' | 'Resume'} verb
 */
const turn = (name, verb) =>
  ask({
    title: `${verb} ${name}?`,
    text: verb === 'Pause' ? 'Its records wait in their topics, until retention deletes them.' : undefined,
    verb,
    run: async () => `The link ${name} is ${(await post(`${pathOf(name)}/${verb.toLowerCase()}`)).state}.`,
  });

/** @param {string} name */
const destroy = (name) =>
  askToDestroy('Delete', name, 'Its topics stay, and both sides keep their positions.', async () => {
    await remove(pathOf(name));
    go('links');
    return `Deleted ${name}.`;
  });

/** @param {Link} it */
const describe = (it) => [
  facts({
    State: stateOf(it, it.state),
    Error: errorOf(it),
    To: it.definition.to,
    'Known there as': it.site,
    'Last contact': contactOf(it),
    'Its clock': clockOf(it),
    Sent: bytes(it.sent_bytes),
    Received: bytes(it.received_bytes),
    'Live filters': it.definition.live?.join(', '),
  }),
  table(TOPIC_COLUMNS, it.topics, 'This link carries only live messages.'),
  h(
    'div.actions',
    it.state === 'paused'
      ? adminAction('Resume', () => turn(it.name, 'Resume'))
      : adminAction('Pause', () => turn(it.name, 'Pause')),
  ),
];

/** @param {string} name */
const oneLink = (name) => [
  headingOf('links', name, adminAction('Delete', () => destroy(name))),
  panel('Link', null, live(() => get(pathOf(name)), describe)),
];

/** @param {{ links: Link[] }} answer */
const linkTable = ({ links: all }) =>
  table(LINK_COLUMNS, all, ['This broker has no links. Create one with ', code('braid link create'), '.']);

/** @type {Columns<Mirror>} */
const MIRROR_COLUMNS = [
  ['Name', ({ name }) => name],
  ['State', (it) => state(it.state, it.error ? 'bad' : it.problems.length > 0 ? 'warn' : 'good'), 'narrow'],
  ['Lag', ({ lag_records }) => (lag_records === null ? 'unknown' : number(lag_records)), 'figure'],
  ['Newest record', ({ newest_record_age_seconds: age }) => (age === null ? '' : `${duration(age)} old`)],
  ['Error', ({ error, problems }) => error ?? problems.join('; '), 'prose'],
];

/** @param {{ mirrors: Mirror[] }} answer */
const mirrorTable = ({ mirrors }) =>
  table(MIRROR_COLUMNS, mirrors, ['This broker has no mirrors. Create one with ', code('braid mirror create'), '.']);

/** @type {Columns<Bridge>} */
const BRIDGE_COLUMNS = [
  ['Name', ({ name }) => name],
  ['State', (it) => state(it.state, it.state === 'connected' ? 'good' : 'warn'), 'narrow'],
  ['Address', ({ definition }) => definition.address],
  ['Error', ({ error }) => error, 'prose'],
];

/** @param {{ bridges: Bridge[] }} answer */
const bridgeTable = ({ bridges }) =>
  table(BRIDGE_COLUMNS, bridges, ['This broker has no bridges. The setting ', code('mqtt.bridges'), ' defines them.']);

const allLinks = () => [
  heading('Links', 'A link forwards topics between an edge and a cloud, and catches up after any outage.'),
  panel('Links to other brokers', null, live(() => get('api/v1/links'), linkTable)),
  panel('Mirrors', null, live(() => get('api/v1/mirrors'), mirrorTable)),
  panel('MQTT bridges', null, live(() => get('api/v1/bridges'), bridgeTable)),
  list({
    things: 'sites',
    title: 'Sites that link to this broker',
    load: (/** @type {object} */ query) => get('api/v1/sites', query),
    shape: SITE_COLUMNS,
    whenEmpty: 'No site has connected.',
  }),
];

/** @param {{ name?: string }} address */
export const links = ({ name }) => (name ? oneLink(name) : allLinks());
