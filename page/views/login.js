// Braid, Apache-2.0.
//
// The way in, for a broker that asks for one.
import { field, form } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { logIn } from '../lib/session.js';

export const login = (whenDone) =>
  h(
    'main.alone',
    form(
      ({ user, password }) => logIn(user, password).then(whenDone),
      h('h1.brand', h('img', { src: 'page/icon.svg', alt: '' }), 'Braid'),
      field('User', 'user', { required: true, autocomplete: 'username', autocapitalize: 'none' }),
      field('Password', 'password', { required: true, type: 'password', autocomplete: 'current-password' }),
      h('button.primary', 'Log in'),
    ),
  );
