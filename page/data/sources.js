// Braid, Apache-2.0.
//
// Topics, MQTT names and queues, made alike for the browser. Each has `ways` to be read, and a way has either or both:
//   read(query, signal)   answers a page `{ messages, next, isLast }`
//   tail(page)            gives the path and the query of the stream that goes on behind it
import { addressOf } from '../lib/address.js';
import { get, path } from '../lib/api.js';
import { positionOf } from '../lib/position.js';
import { publishToExchange, publishToMqtt, publishToTopic } from './publish.js';

export const PAGE = 50;
/** How far back a filter looks in each partition for the newest that match. */
const SEARCHED = 10_000;

async function readPage(url, query, signal) {
  const page = await get(url, { limit: PAGE, ...query }, signal);
  return { ...page, isLast: page.at_end ?? page.next == null };
}

function topicSource(name) {
  const url = (end) => path`api/v1/topics/${name}/${end}`;
  const readFrom = (position) => (query, signal, said) =>
    readPage(url('messages'), { from: query.after ? null : position(query, said), ...query }, signal);
  return {
    address: addressOf('data', { topic: name }),
    title: name,
    kind: 'topic',
    details: ['topics', { name }],
    ways: {
      newest: {
        title: 'Newest, live',
        read: readFrom((query) => (Object.keys(query).length > 0 ? -SEARCHED : -PAGE)),
        tail: (page) => [url('tail'), { after: page.next }],
      },
      start: { title: 'From the start', read: readFrom(() => 'start') },
      position: { title: 'From …', read: readFrom((_, said) => positionOf(said)), needsPosition: true },
    },
    publish: (like) => publishToTopic(name, like),
  };
}

const mqttSource = (name) => ({
  address: addressOf('data', { mqtt: name }),
  title: name === '#' ? 'MQTT and topics' : name,
  kind: name === '#' ? 'without AMQP queues, which have their own views' : 'MQTT',
  ways: {
    live: {
      title: 'Retained and live',
      read: (query, signal) => readPage('api/v1/mqtt/retained', { name, ...query }, signal),
      tail: () => ['api/v1/mqtt/tail', { name }],
    },
    retained: {
      title: 'Retained',
      read: (query, signal) => readPage('api/v1/mqtt/retained', { name, ...query }, signal),
    },
  },
  publish: (like) => publishToMqtt(like?.name ?? name.replace(/[#+].*/, ''), like),
});

function queueSource(name, vhost) {
  const url = (end) => path`api/v1/queues/${vhost}/${name}/${end}`;
  return {
    address: addressOf('data', { queue: name, vhost }),
    title: name,
    kind: 'queue',
    details: ['queues', { name, vhost }],
    queue: { name, vhost },
    ways: {
      waiting: { title: 'Waiting', read: (query, signal) => readPage(url('messages'), query, signal) },
      arriving: { title: 'Arriving, live', tail: () => [url('tail')] },
    },
    publish: (like) => publishToExchange({ name: 'amq.default', vhost }, name, like),
  };
}

export function sourceAt({ topic, queue, vhost = '/', mqtt = '#' }) {
  if (topic) return topicSource(topic);
  return queue ? queueSource(queue, vhost) : mqttSource(mqtt);
}
