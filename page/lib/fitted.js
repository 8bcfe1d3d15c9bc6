// Braid, Apache-2.0.
//
// A frame around a table. Where its columns have too little room, the style sheet stacks each row's cells under their
// titles. That depends on the columns and never on what is in them, so nothing jumps when a figure changes.
import { patch } from './dom.js';

/** The least width of a column in pixels, by its class. @type {Record<string, number>} */
const WIDTHS = { figure: 100, narrow: 108, buttons: 76, prose: 240, '': 112 };

class FittedTable extends HTMLElement {
  connectedCallback() {
    this.fit();
  }

  /** @param {FittedTable} fresh */
  adopt(fresh) {
    patch(this, [...fresh.childNodes]);
    this.fit();
  }

  fit() {
    const needed = [...this.querySelectorAll('th')].reduce((sum, { className }) => sum + WIDTHS[className], 0);
    this.toggleAttribute('stacked', this.clientWidth < needed);
  }
}
customElements.define('fitted-table', FittedTable);

addEventListener('resize', () => {
  for (const each of document.querySelectorAll('fitted-table')) if (each instanceof FittedTable) each.fit();
});

/** @param {HTMLElement} table */
export function fitted(table) {
  const frame = new FittedTable();
  frame.append(table);
  return frame;
}
