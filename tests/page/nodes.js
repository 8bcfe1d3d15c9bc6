// Braid, Apache-2.0.
//
// A cluster of three beside the broker of the suite.
'use strict';
const { execFile, spawn } = require('node:child_process');
const { once } = require('node:events');
const net = require('node:net');
const { promisify } = require('node:util');
const { eventually, host } = require('support');

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => net.createServer().listen(0, host));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

/** Where the first one has its page, and how to kill the last and all. With a `password`, admin has to log in. */
async function threeNodes(password) {
  const [amqpPort, ...ports] = await freePorts(7);
  const [seeds, pages] = [ports.slice(0, 3), ports.slice(3)];
  const nodes = seeds.map((own, at) => {
    const settings = [
      `node.id=${at + 1}`,
      'node.loops=1',
      'history.interval=1s',
      `tier.stores=[{name: cold, kind: directory, url: ${process.env.BRAID_DIRECTORY}}]`,
      'tier.upload_interval=300ms',
      'storage.retention_check_interval=100ms',
      `storage.path=${process.env.BRAID_DIRECTORY}/node-${own}`,
      `cluster.seeds=${seeds.map((each) => `${host}:${each}`)}`,
      `listeners.cluster.port=${own}`,
      `listeners.http.port=${pages[at]}`,
      `listeners.amqp.port=${at === 0 ? amqpPort : 0}`,
      ...['mqtt', 'kafka'].map((name) => `listeners.${name}.port=0`),
      ...(password ? ['security.authentication=required', `security.admin_password=${password}`] : []),
    ];
    return spawn(process.env.BRAID_BINARY, ['serve', ...settings.flatMap((each) => ['--set', each])], {
      stdio: 'ignore',
    });
  });
  const origins = pages.map((each) => `http://${host}:${each}`);
  const [origin] = origins;
  const env = { ...process.env, BRAID_BROKER: `${host}:${pages[0]}`, BRAID_USER: 'admin', BRAID_PASSWORD: password };
  return {
    origin,
    origins,
    amqpPort,
    braid: (...words) => promisify(execFile)(process.env.BRAID_BINARY, words, { env }),
    signal: (node, name) => nodes[node - 1].kill(name),
    formed: () =>
      eventually(
        () =>
          fetch(`${origin}/healthz`).then(
            ({ ok }) => ok,
            () => false,
          ),
        'a cluster',
      ),
    killLast: () => nodes.at(-1).kill('SIGKILL'),
    end: () => nodes.forEach((node) => node.kill('SIGKILL')),
  };
}

module.exports = { threeNodes };
