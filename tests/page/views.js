// Braid, Apache-2.0.
//
// The addresses of the page that the tests walk.
'use strict';

const SECTIONS = [
  'overview',
  'data',
  'topics',
  'groups',
  'schemas',
  'tables',
  'queues',
  'exchanges',
  'policies',
  'policies?view=operator',
  'vhosts',
  'flow',
  'connectors',
  'connectors?view=new',
  'rules',
  'rules?view=new',
  'links',
  'clients',
  'clients?view=sessions',
  'cluster',
  'access',
  'access?view=rules',
  'quotas',
  'quotas?view=users',
  'diagnosis',
  'diagnosis?view=settings',
];
// Each view of the plant, and something that it has to show.
const VIEWS = {
  overview: 'billing',
  'data?topic=orders': 'order-119',
  'data?queue=resize.dead': '{"image":3}',
  topics: 'sensors',
  'topics?name=orders': 'retention.ms',
  groups: 'billing',
  'groups?name=billing': '100',
  queues: 'resize.dead',
  'queues?name=resize': 'uploaded',
  exchanges: 'images',
  'exchanges?name=images': 'resize',
  vhosts: 'classic',
  'quotas?view=users': 'connections',
  links: 'plant-7',
  'links?name=loop': 'archived-orders',
  clients: 'sensor-0412',
  'clients?view=sessions': 'display-hall',
  'clients?session=display-hall': 'sensors/hall/#',
  cluster: 'alone',
  access: 'watcher',
  'access?view=rules': 'topic:orders',
  diagnosis: 'All components',
  'diagnosis?view=settings': 'topic_defaults.retention',
};

module.exports = { SECTIONS, VIEWS };
