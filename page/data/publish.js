// Braid, Apache-2.0.
//
// Publishing from the page: a new message, or one `like` a message that is there.
import { get, path, post, Problem } from '../lib/api.js';
import { ask, checkbox, choicesOf, field, withLoaded } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { pairsField } from '../lib/pairs.js';
import { note } from '../lib/parts.js';

const rowOf = ({ name, value, encoding }) => ({ name, value, type: value == null ? 'no value' : encoding, text: value ?? '' });
const headerOf = ({ name, value, type }) => ({ name, value, encoding: type === 'base64' ? type : 'text' });

/** A field changes the ends of lines and knows no null, so what nobody has edited goes out as it came. */
function copyingField(label, name, original, attributes) {
  const element = field(label, name, { value: original ?? '', ...attributes });
  const control = element.querySelector('[name]');
  const shown = control.value;
  element.read = () => (control.value === shown && original !== undefined ? original : control.value);
  return element;
}

/**
 * `send(content, values)`: `content` has the value and the headers, `values` what the other `fields` say. `types` are
 * those that a header can have; without them the headers are not offered.
 */
function askToPublish({ where, like, fields, types, send }) {
  const value = copyingField('Value', 'value', like?.value, { rows: 5 });
  const headers = types && pairsField('Headers', { rows: like?.headers.map(rowOf), types });
  return ask({
    title: `Publish to ${where}`,
    fields: [
      fields,
      value,
      checkbox('The value is in base64', 'isBinary', like?.value_encoding === 'base64'),
      headers || note('Its headers and properties are copied exactly.'),
    ],
    verb: 'Publish',
    run: (values) =>
      send(
        { value: value.read(), value_encoding: values.isBinary ? 'base64' : 'text', headers: headers?.read().map(headerOf) },
        values,
      ),
  });
}

export function publishToTopic(topic, like) {
  const keyField = copyingField('Key', 'key', like ? like.key : null);
  return askToPublish({
    where: topic,
    like,
    fields: [like?.protocol === 'amqp' && note('The copy has no AMQP properties, and its headers are texts.'), keyField],
    types: ['text', 'base64', 'no value'],
    async send(content) {
      const typed = keyField.read();
      const keyed = typed === like?.key ? { key: typed, key_encoding: like.key_encoding } : { key: typed || null };
      const { partition, offset } = await post(path`api/v1/topics/${topic}/messages`, { ...content, ...keyed });
      return `Stored in partition ${partition} at offset ${offset}.`;
    },
  });
}

/** An MQTT subscriber gets only a part of a record, so the copy is made from the record in its topic. */
export function publishRecordAgain({ topic, key, value, timestamp }) {
  async function findRecord() {
    const query = { from: -10_000, limit: 1000, where: `timestamp = ${timestamp}` };
    const { messages } = await get(path`api/v1/topics/${topic}/messages`, query);
    const record = messages.findLast((each) => (each.key ?? '') === (key ?? '') && (each.value ?? '') === value);
    if (record && !record.truncated) return record;
    throw new Problem(0, { detail: `The record is not among the newest of the topic '${topic}'. Choose it there.` });
  }
  return withLoaded(findRecord(), (record) => publishToTopic(topic, record));
}

export function publishToMqtt(suggested, like) {
  const fields = [
    h(
      'div.row',
      field('Name', 'name', { required: true, value: suggested }),
      field('QoS', 'qos', { choices: choicesOf(0, 1, 2), value: like?.qos ?? 1 }),
    ),
    checkbox('Retain it; an empty value clears what is retained', 'retain', like?.retain),
  ];
  async function send(content, { name, qos, retain }) {
    const { topic, reached } = await post('api/v1/mqtt/messages', {
      ...content,
      value: content.value ?? '',
      name,
      qos: Number(qos),
      retain: Boolean(retain),
    });
    if (topic) return `Published, and stored in ${topic}.`;
    return reached || retain ? 'Published.' : 'Published, but there is no subscriber and no topic stores it.';
  }
  return askToPublish({ where: 'an MQTT topic', like, fields, types: ['text', 'base64'], send });
}

/** With a `queue`: straight into it, by the default exchange. */
export function publishToExchange({ vhost, name }, queue, like) {
  const encoded_properties = like?.encoded_properties;
  async function send({ value, value_encoding, headers }, { key = queue }) {
    const table = Object.fromEntries(headers?.map((each) => [each.name, each.value]) ?? []);
    const { routed } = await post(path`api/exchanges/${vhost}/${name}/publish`, {
      routing_key: key,
      payload: value ?? '',
      payload_encoding: value_encoding === 'base64' ? 'base64' : 'string',
      ...(encoded_properties ? { encoded_properties } : { properties: { delivery_mode: 2, headers: table } }),
    });
    if (!routed) throw new Problem(0, { detail: 'No queue is bound for it, so it was dropped.' });
    return 'Published.';
  }
  return askToPublish({
    where: queue ?? name,
    like,
    fields: !queue && field('Routing key', 'key'),
    types: encoded_properties ? undefined : ['text', 'number', 'true or false'],
    send,
  });
}
