// Braid, Apache-2.0.
//
// Rules: their list, and an editor with a test bench beside it.
import { go, link } from '../lib/address.js';
import { get, path, post, queryOf, remove } from '../lib/api.js';
import { ask, askToDestroy, choicesOf, field, form } from '../lib/dialog.js';
import { fill, h } from '../lib/dom.js';
import { codeField } from '../lib/editor.js';
import { list } from '../lib/list.js';
import { later, live, problem } from '../lib/live.js';
import { objectField } from '../lib/pairs.js';
import { adminAction, buttonTo, columns, facts, heading, headingOf, note, panel, state } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { statusOf } from '../lib/status.js';
import { number } from '../lib/words.js';

const API = 'ext/rules/v1';
const pathOf = (name) => path`ext/rules/v1/rules/${name}`;
const TONES = { passed: 'good', failed: 'bad' };
const stateOf = (word) => state(word, TONES[word]);

const FIRST = `name: hot
sql: |
  SELECT payload.t AS t, clientid
  FROM "sensors/#"
  WHERE payload.t > 30
actions:
  - publish: {name: "alarms/\${clientid}"}
`;

const asLines = (all) => h('pre', { tabindex: 0 }, all.map((each) => JSON.stringify(each)).join('\n'));

const trial = ({ rule, outcome, why, rows, actions, reasons }) => [
  h('p', stateOf(outcome), ` ${rule}: ${why}`),
  reasons.map(({ item, values, excerpt }) => h('pre', item > 0 && `item ${item}: ${values}\n`, excerpt)),
  rows.length > 0 && [h('h3', 'Rows'), asLines(rows)],
  actions.length > 0 && [h('h3', 'Actions'), asLines(actions)],
];

const testOf = ({ line, passed, why }) => h('p', stateOf(passed ? 'passed' : 'failed'), ` Test in line ${line} ${why}`);

const EVENTS = ['client.connected', 'client.disconnected', 'session.subscribed', 'session.unsubscribed'];

/** `own` names the rule that is being changed. No other one is replaced. */
function editor(text, own) {
  const source = codeField('Rule, in YAML', 'text', { rows: 22, value: text, readonly: !session.administers });
  const { area } = source;
  const shown = h('div.field', { role: 'status' });
  const headers = objectField('Headers');
  const more = objectField('Other fields', { known: { username: 'text', key: 'text', reason: 'text', qos: 'number' } });

  /** A mistake in the rule is shown, and its line is selected. */
  async function tryOut({ event, topic, payload, clientid, queue, exchange }) {
    fill(shown);
    const published = { payload, headers: headers.read(), ...(queue && { queue, exchange }), ...(exchange && { exchange }) };
    const message = { topic, clientid, ...(event ? { event } : published), ...more.read() };
    try {
      const { results } = await post(`${API}/test`, { text: area.value, message });
      const { tests } = await post(`${API}/test`, { text: area.value });
      fill(shown, results.map(trial), tests.map(testOf));
    } catch (error) {
      const { line, excerpt } = error.said;
      fill(shown, problem(error), excerpt && h('pre', excerpt));
      if (!line) return;
      const endOf = (count) => area.value.split('\n', count).join('\n').length;
      area.focus();
      area.setSelectionRange(line > 1 ? endOf(line - 1) + 1 : 0, endOf(line));
    }
  }
  const apply = () =>
    ask({
      title: 'Apply this rule?',
      text: `${own ? `It replaces ${own} if it has that name, and no other rule` : 'Its name must be new'}. Its tests must pass.`,
      verb: 'Apply',
      async run() {
        const url = `${API}/apply${queryOf({ new: true, except: own })}`;
        const [{ name, change }] = (await post(url, { text: area.value })).rules;
        go('rules', { name });
        return `The rule ${name} is ${change}.`;
      },
    });
  const bench = form(
    tryOut,
    h(
      'div.row',
      field('Topic', 'topic', { value: 'sensors/7' }),
      field('Client', 'clientid', { value: 'pump-7' }),
      field('Event', 'event', { choices: { '': 'none: a message', ...choicesOf(...EVENTS) } }),
    ),
    h(
      'div.row',
      field('Exchange', 'exchange', { placeholder: 'none: by MQTT' }),
      field('Routed to the queue', 'queue', { placeholder: 'none' }),
    ),
    field('Payload', 'payload', { rows: 3, value: '{"t": 35}' }),
    headers,
    more,
    h('div.actions', h('button', 'Test')),
    shown,
  );
  return columns(
    panel('Editor', adminAction('Apply', apply, 'primary'), source),
    session.administers && panel('Test bench', 'nothing is sent', bench),
  );
}

const turn = (name, verb) =>
  ask({
    title: `${verb} ${name}?`,
    verb,
    run: async () => `The rule ${name} is ${(await post(`${pathOf(name)}/${verb.toLowerCase()}`)).state}.`,
  });

const destroy = (name) =>
  askToDestroy('Delete', name, 'What it has sent stays.', async () => {
    await remove(pathOf(name));
    go('rules');
    return `Deleted ${name}.`;
  });

const describe = (rule) => [
  facts({
    State: statusOf(rule),
    Passed: number(rule.passed),
    'Not JSON': rule.not_json ? number(rule.not_json) : null,
    Failed: number(rule.failed),
    Sent: number(rule.sent),
    'Last failure': rule.last_failure || null,
  }),
  h(
    'div.actions',
    rule.state === 'disabled'
      ? adminAction('Enable', () => turn(rule.name, 'Enable'))
      : adminAction('Disable', () => turn(rule.name, 'Disable')),
  ),
];

const oneRule = (name) => [
  headingOf(
    'rules',
    name,
    adminAction('Delete', () => destroy(name)),
  ),
  panel(
    'Now',
    null,
    live(() => get(pathOf(name)), describe),
  ),
  later(get(pathOf(name)).then(({ text }) => editor(text, name))),
];

const allRules = () => [
  heading(
    'Rules',
    'SQL rules filter, transform, forward or drop published messages.',
    session.administers && buttonTo('New rule', 'rules', { view: 'new' }),
  ),
  later(
    get(`${API}/rules`, { limit: 1 }).then(() =>
      list({
        things: 'rules',
        load: (query) => get(`${API}/rules`, query),
        shape: [
          ['Name', ({ name }) => link(name, 'rules', { name })],
          ['From', ({ from }) => from.join(', ')],
          ['State', statusOf, 'narrow'],
          ['Passed', ({ passed }) => number(passed), 'figure'],
          ['Failed', ({ failed }) => number(failed), 'figure'],
        ],
        whenEmpty: 'There are no rules. “New rule” starts with an example that you can test.',
      }),
    ),
    (error) =>
      error.status === 404 ? note('SQL rules are disabled by the setting extensions.rules.enabled.') : problem(error),
  ),
];

export const rules = ({ name, view }) =>
  name ? oneRule(name) : view === 'new' ? [headingOf('rules', 'New rule'), editor(FIRST)] : allRules();
