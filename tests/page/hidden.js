// Braid, Apache-2.0.
//
// Finds what a view does not show in full.
'use strict';

/** Runs in the browser. Returns a sentence for each cell, label or field that is missing, clipped or too narrow to use. */
function findHidden() {
  const { document, getComputedStyle, innerWidth } = globalThis;
  const found = [];
  const cells = 'td, dt, dd, h1, h2, li, .note, .tree a span, .top .actions span, main button, dialog button';
  for (const each of document.querySelectorAll(cells)) {
    if (!each.textContent.trim() || each.closest('details:not([open])')) continue;
    const box = each.getBoundingClientRect();
    const complain = (what) => found.push(`${what}: ${each.tagName} ${each.textContent.slice(0, 60)}`);
    const frame = (each.parentElement.closest('.panel, .rows, .message, dialog') ?? document.body).getBoundingClientRect();
    if (box.width === 0 || box.height === 0) complain('missing');
    else if (each.clientWidth > 0 && each.scrollWidth > each.clientWidth + 1) complain('clipped');
    else if (each.tagName === 'TD' && each.scrollHeight > each.clientHeight + 1) complain('cut below');
    else if (box.right > Math.min(innerWidth, frame.right) + 1) complain('outside');
    else if (each.matches('td') && each.textContent.length > 20 && box.width < 90) complain('squeezed');
    const isTitled = each.closest('table')?.tHead.offsetHeight > 0 || getComputedStyle(each, '::before').content !== 'none';
    if (each.matches('fitted-table td:not(.buttons)') && !isTitled) complain('without its title');
  }
  for (const each of document.querySelectorAll('input:not([type=checkbox], [hidden], details:not([open]) *)'))
    if (each.offsetWidth < 100) found.push(`too narrow: ${each.ariaLabel ?? each.name}`);
  for (const each of document.querySelectorAll('.flow .name'))
    if (each.getBBox().width > each.parentElement.querySelector('rect').getBBox().width - 12)
      found.push(`beyond its box: ${each.textContent}`);
  return [...new Set(found)].slice(0, 10);
}

module.exports = { findHidden };
