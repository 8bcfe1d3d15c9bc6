// Braid, Apache-2.0.
//
// The broker's overview, which the frame asks for on every view, and the last two minutes of its rates.
import { get } from './api.js';
import { speedometer } from './live.js';

export const SAMPLES = 60;

const speedOf = speedometer();
const history = [];
let asked = { at: -Infinity };

async function measure() {
  const overview = await get('api/v1/overview');
  const rates = Object.entries(overview.protocols).map(([name, counters]) => [
    name,
    { in: speedOf(`${name} in`, counters.messages_in), out: speedOf(`${name} out`, counters.messages_out) },
  ]);
  history.push(Object.fromEntries(rates));
  if (history.length > SAMPLES) history.shift();
  return { ...overview, history };
}

/** Those who ask at about the same time share an answer. */
export function pulse() {
  if (performance.now() - asked.at > 1900) asked = { at: performance.now(), answer: measure() };
  return asked.answer;
}

/** What was answered or refused to one user says nothing of the next. */
export function forgetPulse() {
  asked = { at: -Infinity };
}
