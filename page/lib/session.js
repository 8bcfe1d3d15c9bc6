// Braid, Apache-2.0.
//
// Who is looking. The broker decides what they may; the page only leaves out what is sure to be refused.
import { call, get, remove } from './api.js';

/** @type {Record<string, any>} */
export const session = {};

export async function findSession() {
  // A refusal takes an old cookie away, and this broker may need none.
  const ask = () => get('api/v1/session');
  const { user, tenant, roles, login_needed, authentication, may } = await ask().catch(ask);
  Object.assign(session, {
    user,
    tenant,
    needsLogin: login_needed,
    authentication,
    isAnonymous: user === 'ANONYMOUS',
    administers: may.administer,
    administersUsers: may.administer || may.administer_tenant,
    seesUsers: may.describe_cluster || may.administer_tenant,
    seesCluster: may.describe_cluster,
    // Rules may let anybody else change some topics or queues.
    isReader: !may.administer && !may.administer_tenant && roles.includes('monitoring'),
  });
}

/** The password goes out once; what stays is a cookie that no script can read. */
export function logIn(user, password) {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  return call('POST', 'api/v1/session', { headers: { Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}` } });
}

export const logOut = () => remove('api/v1/session');
