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

const pathOf = (name) => path`api/v1/links/${name}`;
const errorOf = (it) => it.error ?? it.push.error ?? it.pull.error;
const lagOf = ({ lag_records, lag_bytes, lag_seconds }) =>
  lag_records ? `${number(lag_records)} (${bytes(lag_bytes)}, ${duration(lag_seconds)})` : '0';
const contactOf = ({ last_contact }) => (last_contact ? ago(last_contact) : 'never');

function stateOf(it, word = it.state) {
  if (word !== 'connected') return state(word, word !== 'paused' && 'warn');
  return errorOf(it) ? state('stalled', 'bad') : state(word, 'good');
}

const LAG_COLUMNS = [
  ['To push', ({ push }) => lagOf(push)],
  ['To pull', ({ pull }) => lagOf(pull), 'minor'],
  ['Lost', ({ push, pull }) => number(push.lost + pull.lost), 'figure minor'],
  ['Last contact', contactOf, 'minor'],
];

const turn = (name, verb) =>
  ask({
    title: `${verb} ${name}?`,
    verb,
    run: async () => `The link ${name} is ${(await post(`${pathOf(name)}/${verb.toLowerCase()}`)).state}.`,
  });

const destroy = (name) =>
  askToDestroy('Delete', name, 'Its topics stay, and both sides keep their positions.', async () => {
    await remove(pathOf(name));
    go('links');
    return `Deleted ${name}.`;
  });

const describe = (it) => [
  facts({
    State: stateOf(it),
    Error: errorOf(it),
    To: it.definition.to,
    'Known there as': it.site,
    'Last contact': contactOf(it),
    Sent: bytes(it.sent_bytes),
    Received: bytes(it.received_bytes),
    'Live filters': it.definition.live?.join(', '),
  }),
  table(
    [
      ['Topic', ({ topic }) => link(topic, 'topics', { name: topic })],
      ['Direction', ({ direction }) => direction, 'narrow minor'],
      ['Name there', ({ remote_topic }) => remote_topic, 'minor'],
      ['Lag', lagOf],
      ['Lost', ({ lost }) => number(lost), 'figure minor'],
      ['Rejected', ({ rejected }) => number(rejected), 'figure minor'],
    ],
    it.topics,
    'This link carries only live messages.',
  ),
  h(
    'div.actions',
    it.state === 'paused'
      ? adminAction('Resume', () => turn(it.name, 'Resume'))
      : adminAction('Pause', () => turn(it.name, 'Pause')),
  ),
];

const oneLink = (name) => [
  headingOf('links', name, adminAction('Delete', () => destroy(name))),
  panel('Link', null, live(() => get(pathOf(name)), describe)),
];

const linkTable = ({ links: all }) =>
  table(
    [['Name', ({ name }) => link(name, 'links', { name })], ['State', (it) => stateOf(it), 'narrow'], ...LAG_COLUMNS],
    all,
    ['This broker has no links. Create one with ', code('braid link create'), '.'],
  );

const allLinks = () => [
  heading('Links', 'A link forwards topics between an edge and a cloud, and catches up after any outage.'),
  panel('Links to other brokers', null, live(() => get('api/v1/links'), linkTable)),
  list({
    things: 'sites',
    title: 'Sites that link to this broker',
    load: (query) => get('api/v1/sites', query),
    shape: [
      ['Site', ({ site, tenant }) => (tenant ? `${site} (${tenant})` : site)],
      ['State', (it) => stateOf(it, it.connected ? 'connected' : 'offline'), 'narrow'],
      ...LAG_COLUMNS,
    ],
    whenEmpty: 'No site has connected.',
  }),
];

export const links = ({ name }) => (name ? oneLink(name) : allLinks());
