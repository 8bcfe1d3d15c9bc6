// Braid, Apache-2.0.
//
// Figures as people read them. What is not known is a dash, and never 0.

export const UNKNOWN = '–';
export const PROTOCOLS = { mqtt: 'MQTT', kafka: 'Kafka', amqp: 'AMQP', rocketmq: 'RocketMQ' };

const ifKnown = (word) => (value) => (value == null ? UNKNOWN : word(value));
const rounded = (value) => value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 });

export const number = ifKnown((value) => value.toLocaleString('en'));
export const brief = ifKnown((value) =>
  value.toLocaleString('en', { notation: value < 10_000 ? 'standard' : 'compact' }),
);
export const rate = ifKnown(rounded);
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
/** Returns null if any of them is not known. */
export const sumOf = (values) => (values.includes(null) ? null : values.reduce((sum, each) => sum + each, 0));
export const yesNo = ifKnown((value) => (value ? 'yes' : 'no'));
export const contains = (text, part) => text.toLowerCase().includes(part.toLowerCase());
export const sentence = (text) =>
  text.replace(/^(the|there|this|a|no|node|it|expected|too|one|partition)\b/, (word) => word[0].toUpperCase() + word.slice(1));

export const bytes = ifKnown((value) => {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = value < 1 ? 0 : Math.floor(Math.log2(value) / 10);
  return `${rounded(value / 1024 ** power)} ${units[power]}`;
});

export const duration = ifKnown((seconds) => {
  const [size, unit] = [
    [86400, 'd'],
    [3600, 'h'],
    [60, 'min'],
  ].find(([each]) => seconds >= 2 * each) ?? [1, 's'];
  return `${Math.round(seconds / size)} ${unit}`;
});

export const ago = ifKnown((ms) => `${duration(Math.max(0, Date.now() - ms) / 1000)} ago`);

/** "2026-03-01 17:04:11.482", in the reader's own time. */
export const moment = ifKnown((ms) => {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  // A producer may claim any time at all.
  return local.toJSON()?.replace('T', ' ').slice(0, -1) ?? String(ms);
});

/** The time of day for today, else the day. */
export const clock = ifKnown((ms) => {
  const [day, time] = moment(ms).split(' ');
  return moment(Date.now()).startsWith(day) ? time : day;
});
