// Braid, Apache-2.0.
//
// The state of a rule or a connector, as every view shows it.
import { state } from './parts.js';

/** @typedef {{ state: string, failing?: boolean, holding?: boolean, dead_letters?: number }} Status */

/** @type {Record<string, string>} */
const TONES = { running: 'good', enabled: 'good', retrying: 'bad', failed: 'bad', broken: 'bad' };

/** @type {(it: Status) => { word: string, tone: string }} */
export function judge({ state: word, failing, holding, dead_letters }) {
  if (TONES[word] !== 'good') return { word: holding && TONES[word] ? 'holding' : word, tone: TONES[word] ?? 'warn' };
  if (holding || failing) return { word: holding ? 'holding' : 'failing', tone: 'bad' };
  return { word, tone: dead_letters ? 'warn' : 'good' };
}

/** @param {Status} it */
export function statusOf(it) {
  const { word, tone } = judge(it);
  return state(word, tone);
}
