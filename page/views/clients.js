// Braid, Apache-2.0.
//
// Who is connected, and the MQTT sessions that are kept for those who are not.
import { go, link } from '../lib/address.js';
import { get, path, remove } from '../lib/api.js';
import { askToDestroy } from '../lib/dialog.js';
import { howToConnect } from '../lib/first_client.js';
import { list } from '../lib/list.js';
import { live } from '../lib/live.js';
import {
  adminAction,
  buttonTo,
  code,
  columns,
  facts,
  figures,
  heading,
  headingOf,
  panel,
  protocol,
  state,
  table,
  tabs,
} from '../lib/parts.js';
import { ago, bytes, duration, moment, number, PROTOCOLS, yesNo } from '../lib/words.js';

const nameOf = (client) => client.client_id || client.peer;
export const clientLink = (client) => link(nameOf(client), 'clients', { id: client.id });

const kick = (client) =>
  askToDestroy('Disconnect', nameOf(client), 'The client can reconnect.', async () => {
    await remove(path`api/v1/clients/${client.id}`);
    go('clients');
    return `Disconnected ${nameOf(client)}.`;
  });

const endSession = (name, tenant) =>
  askToDestroy(
    'Delete',
    `the session of ${name}`,
    'Its subscriptions and queued messages are deleted too.',
    async () => {
      await remove(path`api/v1/sessions/${name}`, { tenant });
      go('clients', { view: 'sessions' });
      return `Deleted the session of ${name}.`;
    },
  );

const oneClient = (id) =>
  live(
    () => get(path`api/v1/clients/${id}`),
    (client) => [
      headingOf(
        'clients',
        nameOf(client),
        client.session && buttonTo('Its session', 'clients', { session: client.client_id, tenant: client.tenant }),
        adminAction('Disconnect', () => kick(client)),
      ),
      figures({
        Waiting: number(client.waiting),
        'In flight': number(client.in_flight),
        Dropped: number(client.dropped),
        Unsent: bytes(client.unsent_bytes),
      }),
      columns(
        panel(
          'Connection',
          null,
          facts({
            Protocol: `${PROTOCOLS[client.protocol]} ${client.version ?? ''}`,
            Address: client.peer,
            Node: client.node,
            Encrypted: yesNo(client.encrypted),
            User: client.user,
            Tenant: client.tenant || null,
            Since: moment(client.connected_at),
            'Keep alive': client.keep_alive_seconds && duration(client.keep_alive_seconds),
            'Virtual host': client.vhost,
            Channels: client.channels,
            Software: client.software,
          }),
        ),
        panel('Reads', null, table([['Filter or queue', code]], client.reads ?? [], 'No subscription and no queue.')),
      ),
      client.sends &&
        panel(
          'Sends',
          null,
          table(
            [
              ['Link', (sender) => sender.link],
              ['To', ({ address }) => (address ? code(address) : 'where each message says')],
              ['Credit', ({ credit }) => number(credit), 'figure'],
            ],
            client.sends,
          ),
        ),
    ],
  );

const presence = ({ connected, away_since }) =>
  connected ? state('connected', 'good') : state(away_since ? `left ${ago(away_since)}` : 'offline');
const expiry = ({ expiry_seconds }) => (expiry_seconds == null ? 'ever' : duration(expiry_seconds));

const oneSession = (name, tenant) => [
  heading(
    name,
    link('← All sessions', 'clients', { view: 'sessions' }),
    adminAction('Delete', () => endSession(name, tenant)),
  ),
  live(
    () => get(path`api/v1/sessions/${name}`, { tenant }),
    (kept) => [
      figures({
        Waiting: number(kept.waiting),
        Client: kept.connected ? 'connected' : 'offline',
        'Expiry': expiry(kept),
        Will: yesNo(kept.will),
      }),
      panel(
        'Subscriptions',
        null,
        table(
          [
            ['Filter', ({ filter }) => code(filter)],
            ['QoS', ({ qos }) => qos, 'figure'],
          ],
          kept.filters,
          'It has none.',
        ),
      ),
    ],
  ),
];

const allClients = () =>
  list({
    things: 'clients',
    load: (query) => get('api/v1/clients', query),
    orders: { id: 'Oldest first', unsent: 'Slowest first' },
    shape: [
      ['Client', clientLink],
      ['Protocol', (client) => protocol(client.protocol), 'narrow'],
      ['User', ({ user }) => user],
      ['Address', ({ peer }) => peer],
      ['Node', ({ node }) => node, 'figure'],
      ['Waiting', ({ waiting }) => number(waiting), 'figure'],
      ['Connected', ({ connected_at }) => ago(connected_at), 'figure'],
    ],
    whenEmpty: howToConnect('Nobody is connected.', 'mqtt', 'kafka', 'amqp'),
  });

const allSessions = () =>
  list({
    things: 'sessions',
    load: (query) => get('api/v1/sessions', query),
    shape: [
      ['Client', ({ client_id, tenant }) => link(client_id, 'clients', { session: client_id, tenant })],
      ['State', presence],
      ['Subscriptions', ({ subscriptions }) => number(subscriptions), 'figure'],
      ['Waiting', ({ waiting }) => number(waiting), 'figure'],
      ['Expiry', expiry, 'figure'],
    ],
    whenEmpty: howToConnect('There are no persistent MQTT sessions.', 'session'),
  });

export function clients({ id, session, tenant, view }) {
  if (id) return oneClient(id);
  if (session) return oneSession(session, tenant);
  return [
    heading('Clients', 'Connected clients and persistent sessions.'),
    tabs('clients', { '': 'Connected', sessions: 'MQTT sessions' }, view),
    view === 'sessions' ? allSessions() : allClients(),
  ];
}
