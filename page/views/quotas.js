// Braid, Apache-2.0.
//
// What tenants and users use beside their limits, and the quotas that have been set.
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { list, pagedHere } from '../lib/list.js';
import { code, heading, tabs } from '../lib/parts.js';
import { bytes, number } from '../lib/words.js';

/**
 * @import { Columns, PageQuery } from '../lib/types.js'
 * @typedef {{ user?: string, tenant: string, used: Record<string, number>, limits: Record<string, number>,
 *   refusals: number }} Usage
 * @typedef {{ of: Record<string, ?string>, limits: Record<string, number> }} Quota
 */

const MAX_USERS = 1000;
const HINT = 'braid quota set --tenant plant max_connections=1000';

/** @type {(name: string, value: number) => string} */
function amountOf(name, value) {
  if (value < 0) return 'unlimited';
  if (name.endsWith('byte_rate')) return `${bytes(value)}/s`;
  return name.endsWith('bytes') ? bytes(value) : number(value);
}

/** @type {(name: string, used: number, limit?: number) => unknown} */
function meter(name, used, limit) {
  const percent = limit == null ? 0 : Math.min(100, limit > 0 ? (100 * used) / limit : 100);
  return h(
    'div.gauge',
    h('span', name.replaceAll('_', ' ')),
    h('span', amountOf(name, used), limit == null ? '' : ` of ${amountOf(name, limit)}`),
    h(
      'svg',
      { class: percent > 90 && 'bad', 'aria-hidden': 'true' },
      h('rect', { width: `${percent.toFixed(1)}%`, height: '100%' }),
    ),
  );
}

/** @param {Usage} it */
function metersOf({ used, limits }) {
  const shown = Object.entries(used).filter(([name, amount]) => amount > 0 || name in limits);
  return shown.length > 0
    ? h(
        'div.meters',
        shown.map(([name, amount]) => meter(name, amount, limits[name])),
      )
    : 'nothing';
}

/** @type {Columns<Usage>} */
const USAGE_COLUMNS = [
  ['Name', ({ user, tenant }) => (user ? [user, tenant && h('small', ` in ${tenant}`)] : tenant), 'narrow'],
  ['Uses', metersOf],
  ['Refusals', ({ refusals }) => number(refusals), 'figure'],
];

/** @type {Columns<Quota>} */
const QUOTA_COLUMNS = [
  [
    'For',
    ({ of }) =>
      Object.entries(of)
        .map(([type, name]) => (name == null ? `each ${type}` : `${type} ${name}`))
        .join(', '),
  ],
  [
    'Limits',
    ({ limits }) => Object.entries(limits).map(([name, value]) => h('div', code(name), ' ', amountOf(name, value))),
  ],
];

/** @param {'tenants' | 'users'} things */
const usageList = (things) =>
  list({
    things,
    load: pagedHere(things, () => get(`api/v1/usage/${things}`, things === 'users' ? { limit: MAX_USERS } : {})),
    shape: USAGE_COLUMNS,
    title: things === 'users' ? `Usage of the first ${number(MAX_USERS)} users` : 'Usage of tenants',
    whenEmpty:
      things === 'users'
        ? 'No user has used anything.'
        : ['There are no tenants. ', code('braid user create NAME --tenant TENANT'), ' puts a user into one.'],
  });

/** @param {{ view?: string }} address */
export const quotas = ({ view }) => [
  heading('Quotas', ['What tenants and users may use. Set limits with ', code('braid quota set'), '.']),
  tabs('quotas', { '': 'Tenants', users: 'Users' }, view),
  usageList(view === 'users' ? 'users' : 'tenants'),
  list({
    things: 'quotas',
    title: 'Quotas that are set',
    load: (/** @type {PageQuery} */ query) => get('api/v1/quotas', query),
    shape: QUOTA_COLUMNS,
    whenEmpty: ['No quota is set. For example: ', code(HINT)],
  }),
];
