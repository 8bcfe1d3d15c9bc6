// Braid, Apache-2.0.
//
// Topics, MQTT names and queues, made alike for the browser. Each has `ways` to be read, and a way has either or both:
//   read(query, signal)   answers a page `{ messages, next, isLast }`
//   tail(page)            gives the path and the query of the stream that goes on behind it
// With `readsOn`, further pages are no part of that stream, and can be loaded beside it.
import { get, path } from '../lib/api.js';
import { positionOf } from '../lib/position.js';
import { session } from '../lib/session.js';
import { publishRecordAgain, publishToExchange, publishToMqtt, publishToTopic } from './publish.js';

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
  title: name === '#' ? 'MQTT and topics' : name,
  kind: name === '#' ? 'without AMQP queues, which have their own views' : 'MQTT',
  ways: {
    live: {
      title: 'Retained and live',
      read: (query, signal) => readPage('api/v1/mqtt/retained', { name, ...query }, signal),
      tail: () => ['api/v1/mqtt/tail', { name }],
      readsOn: true,
    },
    retained: {
      title: 'Retained',
      read: (query, signal) => readPage('api/v1/mqtt/retained', { name, ...query }, signal),
    },
  },
  publish: (like) =>
    like?.protocol === 'kafka' && like.topic
      ? publishRecordAgain(like)
      : publishToMqtt(like?.name ?? name.replace(/[#+].*/, ''), like),
});

async function queueSource(name, vhost) {
  const url = (end) => path`api/v1/queues/${vhost}/${name}/${end}`;
  const { topic } = await get(path`api/queues/${vhost}/${name}`);
  const ways = {
    waiting: { title: 'Waiting', read: (query, signal) => readPage(url('messages'), query, signal) },
    arriving: { title: 'Arriving, live', tail: () => [url('tail')] },
  };
  // A stream keeps its messages in a topic, which a tenant knows without its prefix.
  const stream = topic && topicSource(session.tenant ? topic.slice(session.tenant.length + 1) : topic);
  return {
    title: name,
    kind: stream ? 'stream' : 'queue',
    details: ['queues', { name, vhost }],
    queue: !stream && { name, vhost },
    ways: stream ? stream.ways : ways,
    publish: (like) =>
      stream && like && !like.encoded_properties
        ? stream.publish(like)
        : publishToExchange({ name: 'amq.default', vhost }, name, like),
  };
}

/** The values of an address that choose the source. */
export const placeOf = ({ topic, queue, vhost = '/', mqtt = '#' }) => (topic ? { topic } : queue ? { queue, vhost } : { mqtt });

export async function sourceAt({ topic, queue, vhost, mqtt }) {
  if (topic) return topicSource(topic);
  return queue ? queueSource(queue, vhost) : mqttSource(mqtt);
}
