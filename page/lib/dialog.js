// Braid, Apache-2.0.
//
// Every change is asked for in a dialog, which stays open with the broker's words when it is refused.
import { fill, h, settled } from './dom.js';
import { problem, refreshAll } from './live.js';
import { button } from './parts.js';

/**
 * A field of a form. With `choices` it is a select, with `rows` a text area; the rest are attributes.
 * @param {string} label
 * @param {string} name
 * @param {Record<string, any>} [how]
 */
export function field(label, name, { choices, value = '', help, ...attributes } = {}) {
  const control = choices
    ? h(
        'select',
        { name, ...attributes },
        Object.entries(choices).map(([each, text]) => h('option', { value: each }, text)),
      )
    : h(attributes.rows ? 'textarea' : 'input', { name, autocomplete: 'off', spellcheck: 'false', ...attributes });
  if (value !== '') control.value = value;
  return h('div.field', h('label', h('span', label), control), help && h('small', help));
}

export const checkbox = (label, name, checked) =>
  h('label.check', h('input', { type: 'checkbox', name, checked }), label);
export const choicesOf = (...words) => Object.fromEntries(words.map((word) => [word, word]));

/** The `[name, value]` of each line "name=value". */
export const pairsIn = (text) =>
  text
    .split('\n')
    .filter((line) => line.trim())
    .map((line) => line.match(/^([^=]*)=?(.*)$/s).slice(1));

/** AMQP's arguments have types: what reads as a whole number or a truth value is one. */
export const argumentsIn = (text) =>
  Object.fromEntries(
    pairsIn(text).map(([name, value]) => [
      name.trim(),
      /^(-?[1-9]\d*|0|true|false)$/.test(value) ? JSON.parse(value) : value,
    ]),
  );

/** A form whose `run(values)` cannot be started twice, and whose failure is shown in it. */
export function form(run, ...content) {
  const trouble = h('div');
  const element = h('form', content, trouble);
  element.values = () => Object.fromEntries(new FormData(element));
  element.onsubmit = async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    fill(trouble);
    try {
      await run(element.values());
    } catch (error) {
      fill(trouble, problem(error));
    }
    element.ariaBusy = null;
  };
  return element;
}

export function openDialog(label, content) {
  const dialog = h('dialog', { 'aria-label': label, onclose: () => dialog.remove() }, content);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * `run(values)` makes the change, and returns a sentence that says what was done. With `preview(values)`, which returns
 * what would happen, nothing can be run but what has been shown. The promise is kept when the change is made.
 * @param {{ title: string, text?: unknown, fields?: unknown, preview?: (values: any) => Promise<unknown>, verb: string,
 *   isDestructive?: boolean, run: (values: any) => Promise<string> }} how
 */
export function ask({ title, text, fields, preview, verb, isDestructive, run }) {
  const outlook = h('div.preview', { 'aria-live': 'polite', tabindex: 0 });
  const confirm = h('button', { class: isDestructive ? 'danger' : 'primary' }, verb);
  let whenMade;
  const made = new Promise((resolve) => (whenMade = resolve));
  const questions = form(
    async (values) => {
      tell(await run(values));
      dialog.close();
      refreshAll();
      whenMade();
    },
    h('h2', title),
    text && h('p', text),
    fields,
    preview && outlook,
    h(
      'div.actions',
      button('Cancel', () => dialog.close()),
      confirm,
    ),
  );
  const dialog = openDialog(title, questions);
  if (preview) keepPreviewing(preview, questions, outlook, confirm);
  return made;
}

function keepPreviewing(preview, questions, outlook, confirm) {
  let edits = 0;
  async function look() {
    const edit = edits;
    const [shown, isFit] = await preview(questions.values()).then(
      (it) => [it, true],
      (error) => [problem(error), false],
    );
    if (edit !== edits) return;
    fill(outlook, shown);
    confirm.disabled = !isFit;
  }
  const lookSoon = settled(look);
  questions.oninput = () => {
    ++edits;
    confirm.disabled = true;
    lookSoon();
  };
  confirm.disabled = true;
  look();
}

/** For what cannot be taken back. */
export const askToDestroy = (verb, what, text, run) =>
  ask({ title: `${verb} ${what}?`, text, verb, isDestructive: true, run });

export const notices = h('div.notices', { role: 'status' });

function tell(text) {
  const notice = h('p', text);
  fill(notices, notice);
  setTimeout(() => notice.remove(), 6000);
}
