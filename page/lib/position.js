// Braid, Apache-2.0.
//
// A place in a topic, as people say it and as the broker does.
import { Problem } from './api.js';

export const POSITIONS = 'start, end, an offset, -100, +100, 2h ago, or 2026-03-01 17:00';

const UNITS_MS = { s: 1000, m: 60_000, min: 60_000, h: 3600_000, d: 86400_000 };

export function positionOf(said) {
  const text = said.trim();
  if (/^(start|end|[-+@]?\d+)$/.test(text)) return text;
  const [, amount, unit] = text.match(/^(\d+) ?(s|m|min|h|d) ago$/) ?? [];
  const [, day, time = '00:00'] = text.match(/^(\d{4}-\d\d-\d\d)(?:[ T](.+))?$/) ?? [];
  const ms = unit ? Date.now() - amount * UNITS_MS[unit] : day ? Date.parse(`${day}T${time}`) : NaN;
  if (Number.isNaN(ms)) throw new Problem(0, { detail: `Expected ${POSITIONS}.` });
  return `@${ms}`;
}
