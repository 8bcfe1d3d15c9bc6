// Braid, Apache-2.0.
//
// What an empty list says: how to connect a client to this broker.
import { h } from './dom.js';
import { code, facts, note } from './parts.js';
import { latestOverview } from './pulse.js';

/** @typedef {{ name: string, port: ?number, tls: boolean }} Listener */

/** @type {Record<string, [title: string, protocol: string, command: (host: string, it: Listener) => string]>} */
const EXAMPLES = {
  mqtt: [
    'Publish over MQTT',
    'mqtt',
    (host, { port, tls }) => `mosquitto_pub -L ${tls ? 'mqtts' : 'mqtt'}://${host}:${port}/sensors/room1 -m 21.5`,
  ],
  session: [
    'Keep an MQTT session',
    'mqtt',
    (host, { port, tls }) =>
      `mosquitto_sub -L '${tls ? 'mqtts' : 'mqtt'}://${host}:${port}/sensors/#' -c -i display -q 1`,
  ],
  kafka: [
    'Produce over Kafka',
    'kafka',
    (host, { port, tls }) =>
      `echo 21.5 | kcat -b ${host}:${port}${tls ? ' -X security.protocol=ssl' : ''} -P -t sensors`,
  ],
  group: [
    'Consume in a group',
    'kafka',
    (host, { port, tls }) => `kcat -b ${host}:${port}${tls ? ' -X security.protocol=ssl' : ''} -G billing sensors`,
  ],
  amqp: [
    'Declare a queue over AMQP',
    'amqp',
    (host, { port, tls }) => `amqp-declare-queue -u ${tls ? 'amqps' : 'amqp'}://${host}:${port} -d -q jobs`,
  ],
};

/**
 * Returns the `whenEmpty` of a table. It leaves out protocols whose port is not known.
 * @param {string} sentence
 * @param {string[]} examples
 */
export const howToConnect =
  (sentence, ...examples) =>
  () => {
    const commands = examples.map((example) => {
      const [title, protocol, commandOf] = EXAMPLES[example];
      /** @type {Listener[]} */
      const listeners = latestOverview()?.protocols[protocol].listeners ?? [];
      const listener =
        listeners.find(({ name }) => name === protocol) ?? listeners.find(({ name }) => name === `${protocol}_tls`);
      return [title, listener?.port != null && code(commandOf(location.hostname, listener))];
    });
    return h('div.first', note(sentence), facts(commands));
  };
