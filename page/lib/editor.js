// Braid, Apache-2.0.
//
// A text area for YAML or a schema, with line numbers.
import { field } from './dialog.js';
import { h } from './dom.js';

/**
 * Returns a field whose `area` is its text area. Whoever sets that area's value calls `renumber` afterwards.
 * @param {string} label
 * @param {string} name
 * @param {Record<string, unknown>} attributes
 */
export function codeField(label, name, attributes) {
  const element = field(label, name, { ...attributes, wrap: 'off', 'aria-label': label });
  /** @type {HTMLTextAreaElement} */
  const area = element.querySelector('textarea');
  const numbers = h('div.numbers', { 'aria-hidden': 'true' });
  const frame = h('div.editor');
  area.replaceWith(frame);
  frame.append(numbers, area);

  function renumber() {
    numbers.textContent = area.value
      .split('\n')
      .map((_, at) => at + 1)
      .join('\n');
    numbers.scrollTop = area.scrollTop;
  }
  area.addEventListener('input', renumber);
  area.addEventListener('scroll', () => (numbers.scrollTop = area.scrollTop));
  renumber();
  return Object.assign(element, { area, renumber });
}
