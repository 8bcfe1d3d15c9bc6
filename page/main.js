// Braid, Apache-2.0.
//
// The frame: who is looking, the sections, and which of them the address names.
import { addressOf, currentAddress } from './lib/address.js';
import { notices } from './lib/dialog.js';
import { fill, h, patch } from './lib/dom.js';
import { live, problem } from './lib/live.js';
import { button, heading, note, state } from './lib/parts.js';
import { forgetPulse, pulse } from './lib/pulse.js';
import { findSession, logOut, session } from './lib/session.js';
import { access } from './views/access.js';
import { clients } from './views/clients.js';
import { cluster } from './views/cluster.js';
import { connectors } from './views/connectors.js';
import { data } from './views/data.js';
import { diagnosis } from './views/diagnosis.js';
import { exchanges } from './views/exchanges.js';
import { flow } from './views/flow.js';
import { groups } from './views/groups.js';
import { links } from './views/links.js';
import { login } from './views/login.js';
import { overview } from './views/overview.js';
import { policies } from './views/policies.js';
import { queues } from './views/queues.js';
import { quotas } from './views/quotas.js';
import { rules } from './views/rules.js';
import { schemas } from './views/schemas.js';
import { openSearch } from './views/search.js';
import { tables } from './views/tables.js';
import { topics } from './views/topics.js';
import { vhosts } from './views/vhosts.js';

// A view is a function from the values of the address to what is shown. `needs` names a right in `session`.
const SECTIONS = [
  { name: 'overview', title: 'Overview', view: overview, needs: 'seesCluster' },
  { name: 'data', title: 'Data', view: data },
  { name: 'topics', title: 'Topics', view: topics },
  { name: 'groups', title: 'Groups', view: groups },
  { name: 'schemas', title: 'Schemas', view: schemas },
  { name: 'tables', title: 'Tables', view: tables, needs: 'seesCluster' },
  { name: 'queues', title: 'Queues', view: queues },
  { name: 'exchanges', title: 'Exchanges', view: exchanges },
  { name: 'policies', title: 'Policies', view: policies, needs: 'seesCluster' },
  { name: 'vhosts', title: 'Virtual hosts', view: vhosts, needs: 'seesCluster' },
  { name: 'flow', title: 'Flow', view: flow, needs: 'seesCluster' },
  { name: 'connectors', title: 'Connectors', view: connectors, needs: 'seesCluster' },
  { name: 'rules', title: 'Rules', view: rules, needs: 'seesCluster' },
  { name: 'links', title: 'Links', view: links, needs: 'seesCluster' },
  { name: 'clients', title: 'Clients', view: clients, needs: 'seesCluster' },
  { name: 'cluster', title: 'Cluster', view: cluster, needs: 'seesCluster' },
  { name: 'access', title: 'Access', view: access, needs: 'seesUsers' },
  { name: 'quotas', title: 'Quotas', view: quotas, needs: 'seesCluster' },
  { name: 'diagnosis', title: 'Diagnosis', view: diagnosis, needs: 'seesCluster' },
];
const NOWHERE = { title: 'Not found', view: () => heading('Not found', 'The console has no page at this address.') };

const menu = h('nav.menu', { 'aria-label': 'Sections' });
const main = h('main', { tabindex: -1 });

function showAddress() {
  if (!main.isConnected) return;
  const { section, values } = currentAddress();
  const offered = SECTIONS.filter(({ needs }) => !needs || session[needs]);
  const current = section ? (SECTIONS.find(({ name }) => name === section) ?? NOWHERE) : offered[0];
  document.title = `${values.name ?? current.title} · Braid`;
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  fill(
    menu,
    offered.map(({ name, title }) =>
      h('a', { href: addressOf(name), 'aria-current': name === current.name && 'page' }, title),
    ),
  );
  menu.scrollLeft = (menu.querySelector('[aria-current]')?.offsetLeft ?? 0) - menu.clientWidth / 3;

  // A view with `follow` stays, and is told the new values.
  const follower = main.dataset.section === section && main.firstChild?.follow;
  if (follower) return follower(values);
  main.dataset.section = section;
  fill(main, current.view(values));
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
}

const health = () =>
  live(
    () =>
      pulse().then(
        ({ healthy }) => (healthy ? state('Healthy', 'good') : state('Unhealthy', 'bad')),
        () => state('No answer', 'warn'),
      ),
    (word) => h('a', { href: addressOf('overview') }, word),
  );

function showFrame() {
  forgetPulse();
  fill(main);
  fill(
    document.body,
    button('Skip to the content', () => main.focus(), 'skip'),
    h(
      'header.top',
      h('a.brand', { href: '#/' }, h('img', { src: 'page/icon.svg', alt: '' }), h('span', 'Braid')),
      h(
        'button.find',
        { onclick: openSearch },
        h('span', 'Find', h('span', ' a topic, queue, group or client')),
        h('kbd', '/'),
      ),
      session.seesCluster && health(),
      session.needsLogin &&
        h(
          'div.actions',
          h('span', session.user, session.isReader && ', read-only'),
          session.isAnonymous ? button('Log in', showLogin) : button('Log out', () => logOut().then(start, start)),
        ),
    ),
    menu,
    main,
    notices,
  );
  showAddress();
}

function showLogin() {
  document.title = 'Log in · Braid';
  fill(document.body, login(start));
  document.querySelector('input').focus();
}

let restart;

async function start() {
  clearTimeout(restart);
  try {
    await findSession();
    showFrame();
  } catch (error) {
    if (error.status === 401) return showLogin();
    const logIn = () => {
      clearTimeout(restart);
      showLogin();
    };
    // The node that has the session may be down, and this one can begin another.
    const way = error.status === 503 && button('Log in again', logIn);
    const page = h('main.alone.waiting', h('h1', 'Braid'), problem(error), note('This page keeps trying.'), way);
    (document.querySelector('.waiting') ? patch : fill)(document.body, page);
    restart = setTimeout(start, 2000);
  }
}

addEventListener('hashchange', showAddress);
// To who has not logged in, 401 is just how a rule says no.
addEventListener('loggedout', () => main.isConnected && !(session.isAnonymous && session.needsLogin) && showLogin());
addEventListener('keydown', (event) => {
  if (event.key !== '/' || !main.isConnected || event.target.closest('input, textarea, select, dialog')) return;
  event.preventDefault();
  openSearch();
});
start();
