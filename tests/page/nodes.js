// Braid, Apache-2.0.
//
// A cluster of three beside the broker of the suite.
'use strict';
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const net = require('node:net');
const { eventually, host } = require('support');

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => net.createServer().listen(0, host));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

/** Where the first one has its page, and how to kill the last and all. */
async function threeNodes() {
  const [http, ...seeds] = await freePorts(4);
  const nodes = seeds.map((own, at) => {
    const settings = [
      `node.id=${at + 1}`,
      'node.loops=1',
      'history.interval=1s',
      `tier.stores=[{name: cold, kind: directory, url: ${process.env.BRAID_DIRECTORY}}]`,
      'tier.upload_interval=300ms',
      'storage.retention_check_interval=100ms',
      `storage.path=${process.env.BRAID_DIRECTORY}/node-${at + 1}`,
      `cluster.seeds=${seeds.map((each) => `${host}:${each}`)}`,
      `listeners.cluster.port=${own}`,
      `listeners.http.port=${at === 0 ? http : 0}`,
      ...['mqtt', 'kafka', 'amqp'].map((name) => `listeners.${name}.port=0`),
    ];
    return spawn(process.env.BRAID_BINARY, ['serve', ...settings.flatMap((each) => ['--set', each])], {
      stdio: 'ignore',
    });
  });
  const origin = `http://${host}:${http}`;
  return {
    origin,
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
