// Braid, Apache-2.0.
//
// Publishing from the page: a new message, or one `like` a message that is there.
import { path, post, Problem } from '../lib/api.js';
import { ask, checkbox, choicesOf, field, pairsIn } from '../lib/dialog.js';
import { h } from '../lib/dom.js';

const lineOf = ({ name, value }) => `${name}=${value ?? ''}`;

/** `send(content, values)`: `content` has the value and the headers, `values` what the other `fields` say. */
function askToPublish(where, like, fields, send) {
  const known = (like?.headers ?? []).filter(({ name }) => !/^x-(first-|last-)?death/.test(name));
  const said = { value: like?.value ?? '', headers: known.map(lineOf).join('\n') };
  // A text area changes the ends of lines and knows no null, so what nobody has edited goes out as it came.
  const isUntouched = (values, name) => like && values[name] === said[name].replace(/\r\n?/g, '\n');
  const headerOf = ([name, value]) =>
    known.find((each) => lineOf(each) === lineOf({ name, value })) ?? { name: name.trim(), value };
  return ask({
    title: `Publish to ${where}`,
    fields: [
      fields,
      field('Value', 'value', { rows: 5, value: said.value }),
      checkbox('The value is in base64', 'isBinary', like?.value_encoding === 'base64'),
      field('Headers', 'headers', { rows: 2, value: said.headers, placeholder: 'name=value' }),
    ],
    verb: 'Publish',
    run: (values) =>
      send(
        {
          value: isUntouched(values, 'value') ? like.value : values.value,
          value_encoding: values.isBinary ? 'base64' : 'text',
          headers: isUntouched(values, 'headers') ? known : pairsIn(values.headers).map(headerOf),
        },
        values,
      ),
  });
}

export const publishToTopic = (topic, like) =>
  askToPublish(topic, like, field('Key', 'key', { value: like?.key ?? '' }), async (content, { key }) => {
    const keyed = key && { key, key_encoding: key === like?.key ? like.key_encoding : 'text' };
    const { partition, offset } = await post(path`api/v1/topics/${topic}/messages`, { ...content, ...keyed });
    return `Stored in partition ${partition} at offset ${offset}.`;
  });

export function publishToMqtt(suggested, like) {
  const fields = [
    h(
      'div.row',
      field('Name', 'name', { required: true, value: suggested }),
      field('QoS', 'qos', { choices: choicesOf(0, 1, 2), value: like?.qos ?? 1 }),
    ),
    checkbox('Retain it; an empty value clears what is retained', 'retain', like?.retain),
  ];
  return askToPublish('an MQTT topic', like, fields, async (content, { name, qos, retain }) => {
    const { topic, reached } = await post('api/v1/mqtt/messages', {
      ...content,
      value: content.value ?? '',
      name,
      qos: Number(qos),
      retain: Boolean(retain),
    });
    if (topic) return `Published, and stored in ${topic}.`;
    return reached || retain ? 'Published.' : 'Published, but there is no subscriber and no topic stores it.';
  });
}

/** With a `queue`: straight into it, by the default exchange. */
export const publishToExchange = ({ vhost, name }, queue, like) =>
  askToPublish(
    queue ?? name,
    like,
    !queue && field('Routing key', 'key'),
    async ({ value, value_encoding, headers }, { key = queue }) => {
      const { routed } = await post(path`api/exchanges/${vhost}/${name}/publish`, {
        routing_key: key,
        payload: value ?? '',
        payload_encoding: value_encoding === 'base64' ? 'base64' : 'string',
        properties: {
          delivery_mode: 2,
          ...like?.properties,
          headers: Object.fromEntries(headers.map((each) => [each.name, each.value])),
        },
      });
      if (!routed) throw new Problem(0, { detail: 'No queue is bound for it, so it was dropped.' });
      return 'Published.';
    },
  );
