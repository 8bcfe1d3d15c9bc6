// Braid, Apache-2.0.
//
// The broker's overview, which the frame asks for on every view, with the rates since the last answer.
import { get } from './api.js';
import { speedometer } from './live.js';

const speedOf = speedometer();
let asked = { at: -Infinity };
let latest;

async function measure() {
  const overview = await get('api/v1/overview');
  for (const [name, it] of Object.entries(overview.protocols))
    it.rates = {
      in: speedOf(`${name} in`, it.messages_in, overview),
      out: speedOf(`${name} out`, it.messages_out, overview),
    };
  return (latest = overview);
}

/** Those who ask at about the same time share an answer. */
export function pulse() {
  if (performance.now() - asked.at > 1900) asked = { at: performance.now(), answer: measure() };
  return asked.answer;
}

/** Returns the last answer, if there has been one. */
export const latestOverview = () => latest;

/** What was answered or refused to one user says nothing of the next. */
export function forgetPulse() {
  asked = { at: -Infinity };
  latest = undefined;
}
