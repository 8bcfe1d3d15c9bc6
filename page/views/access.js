// Braid, Apache-2.0.
//
// Users, rules, and what they come to.
import { checkOut, get, path, post, remove } from '../lib/api.js';
import { ask, askToDestroy, checkbox, choicesOf, field, form, withLoaded } from '../lib/dialog.js';
import { fill, h } from '../lib/dom.js';
import { list } from '../lib/list.js';
import { button, code, heading, note, panel, state, tabs } from '../lib/parts.js';
import { session } from '../lib/session.js';
import { sentence } from '../lib/words.js';

const VERBS = choicesOf(
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'describe_configs',
  'alter_configs',
  'configure',
  'replay',
  'all',
);
const RESOURCES = 'topic:orders*, group:billing, mqtt:sensors/#, queue:jobs, exchange:events, cluster';

const userAction = (...how) => session.administersUsers && button(...how);

/** Without a user that is checked out: a new one. */
const editUser = ({ current: user, save } = {}) =>
  ask({
    title: user ? `Change ${user.name}` : 'New user',
    fields: [
      !user && field('Name', 'name', { required: true }),
      field('Password', 'password', {
        type: 'password',
        autocomplete: 'new-password',
        help: user && 'Leave empty to keep the current one.',
      }),
      field('Roles', 'roles', {
        value: user?.roles.join(', '),
        // The text could not say which commas belong to a name.
        disabled: user?.roles.some((role) => /,|^\s|\s$/.test(role)),
        help: 'administrator has full access, and monitoring is read-only. ACLs can name other roles.',
      }),
      session.administers && field('Tenant', 'tenant', { value: user?.tenant }),
      checkbox('Disabled: cannot log in', 'disabled', user?.disabled),
    ],
    verb: user ? 'Change' : 'Create',
    async run({ name = user.name, password, roles, tenant = session.tenant, disabled }) {
      const said = {
        password: password || undefined,
        roles: roles
          ?.split(',')
          .map((role) => role.trim())
          .filter(Boolean),
        tenant,
        disabled: Boolean(disabled),
      };
      await (user ? save('PATCH', said) : post('api/v1/users', { name, ...said }));
      return `${user ? 'Changed' : 'Created'} ${name}.`;
    },
  });

const changeUser = ({ name }) => withLoaded(checkOut(path`api/v1/users/${name}`), editUser);

const deleteUser = ({ name }) =>
  askToDestroy('Delete', name, 'The ACLs of this user are deleted too.', async () => {
    await remove(path`api/v1/users/${name}`);
    return `Deleted ${name}.`;
  });

const addRule = () =>
  ask({
    title: 'New ACL',
    fields: [
      field('Effect', 'effect', { choices: choicesOf('allow', 'deny') }),
      field('Who', 'subject', { required: true, help: 'user:ada, role:devices, or * for everybody' }),
      field('Operation', 'verb', { choices: VERBS }),
      field('Resource', 'resource', { required: true, help: RESOURCES }),
    ],
    verb: 'Add',
    run: (rule) => post('api/v1/rules', { add: [rule] }).then(() => 'Added the ACL.'),
  });

const removeRule = (rule) =>
  askToDestroy('Remove', 'this ACL', code(Object.values(rule).join(' ')), () =>
    post('api/v1/rules', { remove: [rule] }).then(() => 'Removed the ACL.'),
  );

const users = () =>
  list({
    things: 'users',
    load: (query) => get('api/v1/users', query),
    shape: [
      ['Name', ({ name }) => name],
      ['State', ({ disabled }) => (disabled ? state('disabled', 'warn') : state('active', 'good')), 'narrow'],
      ['Roles', ({ roles }) => roles.join(', ') || null],
      ['Tenant', ({ tenant }) => tenant || null, 'narrow'],
      [
        'Authentication',
        ({ password, token }) =>
          [password !== 'none' && 'password', token && 'token'].filter(Boolean).join(', ') || null,
      ],
      session.administersUsers && ['Change', (user) => userAction('Change', () => changeUser(user), 'quiet'), 'buttons'],
      session.administersUsers && ['Delete', (user) => userAction('Delete', () => deleteUser(user), 'quiet'), 'buttons'],
    ],
    whenEmpty: 'There are no users.',
  });

const limitsOf = ({ vhost, exchange, from }) =>
  [vhost && `in ${vhost}`, exchange && `at ${exchange}`, from && `from ${from}`].filter(Boolean).join(' ');

const rules = () =>
  list({
    things: 'rules',
    called: 'ACLs',
    load: (query) => get('api/v1/rules', query),
    shape: [
      ['Who', ({ subject }) => subject],
      ['May', ({ effect, verb }) => (effect === 'allow' ? state(verb, 'good') : state(`not ${verb}`, 'bad'))],
      ['Resource', ({ resource }) => code(resource)],
      ['Only', (rule) => limitsOf(rule) || null],
      session.administersUsers && ['Remove', (rule) => userAction('Remove', () => removeRule(rule), 'quiet'), 'buttons'],
    ],
    whenEmpty: 'There are no ACLs. Anything that no ACL allows is denied, except to administrators.',
  });

function question() {
  const answer = h('div', { role: 'status' });
  async function decide(asked) {
    fill(answer);
    const { allowed, why } = await post('api/v1/rules/test', asked);
    fill(answer, h('p', allowed ? state('Allowed.', 'good') : state('Denied.', 'bad'), ' ', sentence(why)));
  }
  return panel(
    'Test access',
    null,
    form(
      decide,
      h(
        'div.row',
        field('User', 'user', { required: true }),
        field('Operation', 'verb', { choices: VERBS }),
        field('Resource', 'resource', { required: true, placeholder: 'topic:orders' }),
        h('button', 'Ask'),
      ),
      answer,
    ),
  );
}

const WITHOUT_LOGIN = {
  off: 'Authentication is off, so ACLs are not enforced. See the setting security.authentication.',
  optional:
    'Clients need not log in, because all listeners are local. ACLs apply to those that name a user. ' +
    'The others may do whatever no ACL denies to everybody.',
};

export const access = ({ view }) => [
  heading(
    'Access',
    'One set of users and ACLs for all protocols.',
    view === 'rules'
      ? userAction('New ACL', addRule, 'primary')
      : userAction('New user', () => editUser(), 'primary'),
  ),
  session.authentication !== 'required' && note(WITHOUT_LOGIN[session.authentication]),
  tabs('access', { '': 'Users', rules: 'ACLs' }, view),
  view === 'rules' ? rules() : users(),
  question(),
];
