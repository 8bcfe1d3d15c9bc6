// Braid, Apache-2.0.
//
// MQTT.js, moved by lines on the standard input: python/mqtt_puppets.py says how.
'use strict';
const mqtt = require('mqtt');
const readline = require('node:readline');

const clients = new Map();
const say = (...words) => console.log(words.join(' '));

const verbs = {
  connect(name, port, clientId, username, password) {
    const url = port.startsWith('/') ? `mqtt+unix://${port}` : `mqtt://127.0.0.1:${port}`;
    const client = mqtt.connect(url, { clientId, username, password, protocolVersion: 5, reconnectPeriod: 0 });
    clients.set(name, client);
    client.on('error', () => {});
    client.on('packetreceive', (packet) => {
      if (packet.cmd === 'connack' || packet.cmd === 'puback') say(name, 'answer', packet.reasonCode ?? 0);
      if (packet.cmd === 'suback') say(name, 'answer', packet.granted[0]);
      if (packet.cmd === 'disconnect') say(name, 'ended', packet.reasonCode);
    });
    client.on('message', (topic, payload) => say(name, 'message', topic, payload));
  },
  subscribe: (name, filter, qos) => clients.get(name).subscribe(filter, { qos: Number(qos) }, () => {}),
  publish: (name, topic, payload, retain) =>
    clients.get(name).publish(topic, payload, { qos: 1, retain: retain === '1' }, () => {}),
  retain: (name, topic) => clients.get(name).publish(topic, 'x', { retain: true }, () => say(name, 'answer', 0)),
  close(name) {
    const client = clients.get(name);
    client.end(!client.connected, {}, () => say(name, 'answer', 0));
  },
};

readline
  .createInterface({ input: process.stdin })
  .on('line', (line) => {
    const [name, verb, ...words] = line.split(' ');
    verbs[verb](name, ...words);
  })
  .on('close', () => process.exit());
