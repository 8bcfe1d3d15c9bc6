// Braid, Apache-2.0.
//
// One message in full: its value decoded, its headers, and where it came from.
import { link } from '../lib/address.js';
import { fill, h } from '../lib/dom.js';
import { asTexts, facts, note, protocol, select } from '../lib/parts.js';
import { bytes, count, moment, number } from '../lib/words.js';

const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const DEEPEST_INDENT = 20;

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Indented token by token: by way of JSON.parse a number of 64 bits would be shown as another. */
function indented(text) {
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, DEEPEST_INDENT))}`;
  return text.match(JSON_TOKEN).map((token, at, all) => {
    if (token === '{' || token === '[') ++depth;
    if (token === '}' || token === ']') --depth;
    if ('{[,'.includes(token)) return token + newLine();
    if ('}]'.includes(token)) return newLine() + token;
    if (token === ':') return ': ';
    return all[at + 1] === ':' ? h('span.name', token) : token;
  });
}

function hexDump(octets) {
  const lines = [];
  for (let at = 0; at < octets.length; at += 8) {
    const line = [...octets.subarray(at, at + 8)];
    const digits = line.map((octet) => octet.toString(16).padStart(2, '0')).join(' ');
    const letters = line.map((octet) => (octet >= 32 && octet < 127 ? String.fromCharCode(octet) : '.')).join('');
    lines.push(`${digits.padEnd(23)}  ${letters}`);
  }
  return lines.join('\n');
}

const LANGUAGES = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' };
const schemaOf = ({ schema_type, schema_id }) => `${LANGUAGES[schema_type]}, schema ${schema_id} of the registry.`;

function decodedValue({ value, value_encoding, value_bytes, truncated, decoded }) {
  if (value == null) return [h('h2', 'Value'), note('No value. In a compacted topic, this tombstone deletes its key.')];
  const isBinary = value_encoding === 'base64';
  const octets = isBinary
    ? Uint8Array.from(atob(value), (letter) => letter.charCodeAt(0))
    : new TextEncoder().encode(value);
  const decoders = {
    ...(decoded?.json && { Decoded: () => indented(decoded.json) }),
    ...(!isBinary && isJson(value) && { JSON: () => indented(value) }),
    ...(!isBinary && { Text: () => value }),
    Hex: () => hexDump(octets),
  };
  const shown = h('pre', { tabindex: 0 });
  const decode = () => fill(shown, decoders[choice.value]());
  const choice = select('Shown as', Object.fromEntries(Object.keys(decoders).map((name) => [name, name])), decode);
  decode();
  return [
    h(
      'header',
      h('h2', 'Value ', h('small', truncated && `the first ${bytes(octets.length)} of `, bytes(value_bytes))),
      choice,
    ),
    shown,
    decoded && note(decoded.error ? `Not decoded: ${decoded.error}.` : schemaOf(decoded)),
  ];
}

const encoded = (text, encoding) => (encoding === 'base64' ? [text, h('small', ' base64')] : text);
const part = (title, pairs) => pairs.length > 0 && [h('h2', title), facts(pairs)];

const origin = (message) =>
  facts({
    'Protocol': protocol(message.protocol),
    Time: moment(message.timestamp),
    'MQTT topic': message.name,
    Key: message.key == null ? h('small', 'none') : message.key !== message.name && encoded(message.key, message.key_encoding),
    QoS: message.qos,
    Retained: message.retain && 'yes',
    Exchange: message.exchange === '' ? 'the default' : message.exchange,
    'Routing key': message.routing_key,
    'Stored in': message.topic && link(message.topic, 'data', { topic: message.topic }),
    Partition: message.partition,
    Offset: message.offset != null && number(message.offset),
    Delivered: message.deliveries > 0 && count(message.deliveries, 'time'),
  });

const death = ({ queue, reason, count: times, time }) => [
  h('h2', 'Dead letter'),
  facts({ 'Original queue': queue, Why: times > 1 ? `${reason}, ${times} times` : reason, When: time && moment(time) }),
];

export const describeMessage = (message) => [
  decodedValue(message),
  message.death && death(message.death),
  h('h2', 'Where it came from'),
  origin(message),
  part(
    'Headers',
    message.headers.map(({ name, value, encoding }) => [name, encoded(value ?? '', encoding)]),
  ),
  part(
    'Properties',
    asTexts(message.properties).filter(([name]) => name !== 'headers'),
  ),
];
