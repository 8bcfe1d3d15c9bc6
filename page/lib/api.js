// Braid, Apache-2.0.
//
// The admin API. Paths are relative, so the page works below any prefix of a proxy.

/** What went wrong, in the broker's words. `status` is 0 when it has not answered. */
export class Problem extends Error {
  constructor(status, said) {
    const { detail, reason, message, error, hint } = said;
    super(detail ?? reason ?? message ?? error?.message ?? `The broker has answered with ${status}.`);
    this.status = status;
    // Those that name a request are for programs.
    this.hint = /\b(GET|PUT|POST|PATCH|DELETE|curl)\b|\/api\/|%2F|^set '|^omit /.test(hint) ? undefined : hint;
    this.said = said;
  }
}

/** path`api/v1/topics/${name}`: each name is one step of the path, whatever is in it. */
export function path(parts, ...names) {
  // Browsers resolve these two, encoded or not, and the call would be about something else.
  const dots = names.find((name) => name === '.' || name === '..');
  if (dots)
    throw new Problem(0, { detail: `A browser cannot ask for the name '${dots}'.`, hint: 'The braid command can.' });
  return String.raw(parts, ...names.map(encodeURIComponent));
}

/** "?a=b" of the values that say something. */
export function queryOf(values = {}) {
  const query = new URLSearchParams(Object.entries(values).filter(([, value]) => value != null && value !== ''));
  return `${query}` && `?${query}`;
}

async function send(method, url, { body, headers, signal } = {}) {
  const response = await fetch(url, {
    method,
    signal,
    body: JSON.stringify(body),
    // The first tells the broker that we have a log-in form of our own.
    headers: { 'X-Requested-With': 'page', 'Content-Type': 'application/json', ...headers },
  }).catch(silence);
  if (response.ok) return response;
  if (response.status === 401 && !url.endsWith('/session')) dispatchEvent(new Event('loggedout'));
  throw new Problem(response.status, inOwnWords(await response.json().catch(() => ({})), url, response.status));
}

const NOUNS = {
  queues: 'queue',
  exchanges: 'exchange',
  policies: 'policy',
  'operator-policies': 'operator policy',
  vhosts: 'virtual host',
  subjects: 'subject',
};

/** RabbitMQ's routes say only "Not Found", and a failed condition is worded for programs. */
function inOwnWords(said, url, status) {
  const [, things, first, second] = url.match(/^(?:api\/)?([\w-]+)\/([^/?]+)(?:\/([^/?]+))?/) ?? [];
  const isInVhost = second && things !== 'subjects' && things !== 'vhosts';
  const [name, vhost] = (isInVhost ? [second, first] : [first]).map((each) => decodeURIComponent(each ?? ''));
  const thing = `${NOUNS[things]} '${name}'${vhost && vhost !== '/' ? ` in ${vhost}` : ''}`;
  const words = `${said.detail ?? said.reason ?? said.message}`;
  if (status === 412 && /exists already/.test(words)) return { code: 'exists', detail: `The ${thing} exists already.` };
  if (status === 412 && /the resource/.test(words))
    return { detail: 'Somebody has changed or deleted it meanwhile. Cancel, and begin again.' };
  if (words !== 'Not Found') return said;
  return NOUNS[things] ? { code: `unknown_${things}`, detail: `There is no ${thing}.` } : { detail: 'It does not exist.' };
}

function silence() {
  throw new Problem(0, { detail: 'The broker does not answer.' });
}

export async function call(method, url, options) {
  const text = await (await send(method, url, options)).text();
  return text && JSON.parse(text);
}

export const get = (url, query, signal) => call('GET', url + queryOf(query), { signal });
export const post = (url, body = {}) => call('POST', url, { body });
export const put = (url, body) => call('PUT', url, { body });
export const change = (url, body) => call('PATCH', url, { body });
/** It is refused if one of that name exists. */
export const create = (url, body, method = 'PUT') => call(method, url, { body, headers: { 'If-None-Match': '*' } });

/** An integer that JavaScript would round is sent back as it came. */
function keepLargeNumber(key, value, context) {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  if (!context) throw new Problem(0, { detail: `This browser would round the value of ${key}.` });
  return JSON.rawJSON(context.source);
}

/** Returns what is there now as `current`, and `save(method, body)`, which is refused once that has changed. */
export async function checkOut(url) {
  const response = await send('GET', url);
  const headers = { 'If-Match': response.headers.get('ETag') };
  return { current: JSON.parse(await response.text(), keepLargeNumber), save: (method, body) => call(method, url, { body, headers }) };
}

export const remove = (url, query) => call('DELETE', url + queryOf(query));

/** The `[name, value]` of each server-sent event. EventSource would not say why a stream is refused. */
export async function* events(url, query, signal) {
  const response = await send('GET', url + queryOf(query), { signal });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value: text, done } = await reader.read().catch(silence);
    if (done) throw new Problem(0, { detail: 'The broker has ended the stream.' });
    const blocks = (rest + text).split('\n\n');
    rest = blocks.pop();
    for (const block of blocks) {
      // Not by the flag m, to which U+2028 in a message would be the end of a line.
      const data = block.match(/(?:^|\n)data: ?([^\n]*)/)?.[1];
      const name = block.match(/(?:^|\n)event: ?([^\n]*)/)?.[1] ?? 'message';
      if (name === 'problem') throw new Problem(0, JSON.parse(data));
      if (data) yield [name, JSON.parse(data)];
    }
  }
}
