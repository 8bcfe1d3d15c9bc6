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
  if (value !== '') control.value = control.given = value;
  return h('div.field', h('label', h('span', label), control), help && h('small', help));
}

export const checkbox = (label, name, checked) =>
  h('label.check', h('input', { type: 'checkbox', name, checked }), label);
export const choicesOf = (...words) => Object.fromEntries(words.map((word) => [word, word]));

/** A form whose `run(values)` cannot be started twice, and whose failure is shown in it. */
export function form(run, ...content) {
  const trouble = h('div');
  const element = h('form', content, trouble);
  element.values = () => {
    const values = Object.fromEntries(new FormData(element));
    // A field of one line drops the line breaks of its text, also if nobody has edited it.
    for (const { name, value, given } of element.elements)
      if (name in values && typeof given === 'string' && value === given.replace(/[\r\n]/g, '')) values[name] = given;
    return values;
  };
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
 * `run(values, plan)` makes the change, and returns a sentence that says what was done. `preview(values)` returns
 * `{ shown, plan }`: what would happen, and what `run` needs to do exactly that. Without a plan nothing can be run.
 * The promise is kept when the change is made.
 * @param {{ title: string, text?: unknown, fields?: unknown, verb: string, isDestructive?: boolean,
 *   preview?: (values: any) => Promise<{ shown: unknown, plan?: unknown }>,
 *   run: (values: any, plan?: any) => Promise<string> }} how
 */
export function ask({ title, text, fields, preview, verb, isDestructive, run }) {
  const outlook = h('div.preview', { 'aria-live': 'polite', tabindex: 0 });
  const confirm = h('button', { class: isDestructive ? 'danger' : 'primary' }, verb);
  let whenMade, previews;
  const made = new Promise((resolve) => (whenMade = resolve));
  const questions = form(
    async (values) => {
      try {
        tell(await run(values, previews?.plan));
      } catch (error) {
        previews?.renew(); // It may be out of date, or done in part.
        throw error;
      }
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
  if (preview) previews = keepPreviewing(preview, questions, outlook, confirm);
  return made;
}

/** Returns the `plan` of the preview that is on the screen, and `renew()`. */
function keepPreviewing(preview, questions, outlook, confirm) {
  let edits = 0;
  const lookSoon = settled(async () => {
    const edit = edits;
    const { shown, plan } = await preview(questions.values()).catch((error) => ({ shown: problem(error) }));
    if (edit !== edits) return;
    fill(outlook, shown);
    previews.plan = plan;
    confirm.disabled = !plan;
  });
  const previews = {
    renew() {
      ++edits;
      confirm.disabled = true;
      lookSoon();
    },
  };
  questions.oninput = previews.renew;
  previews.renew();
  return previews;
}

/** Calls `open(await loading)`, or shows why that is not possible. */
export const withLoaded = (loading, open) =>
  loading.then(open, (error) => {
    const close = button('Close', () => dialog.close());
    const dialog = openDialog('Problem', h('div.stack', problem(error), h('div.actions', close)));
  });

/**
 * Changes one setting. `save(text)` gets null for the default, and is not called if nothing was edited.
 * @param {{ setting: string, value: string, text?: string, save: (text: ?string) => Promise<unknown> }} how
 */
export function askToSet({ setting, value, text, save }) {
  const isSecret = value === '(secret)';
  const input = isSecret
    ? field('New value', 'text', { type: 'password', autocomplete: 'new-password', help: 'Empty: it stays.' })
    : field('Value', 'text', { value, rows: value.includes('\n') ? 6 : null });
  const before = input.querySelector('[name]').value;
  return ask({
    title: `Change ${setting}`,
    text,
    fields: [input, checkbox('Use the default instead', 'isDefault')],
    verb: 'Change',
    async run(values) {
      if (!values.isDefault && values.text.replaceAll('\r\n', '\n') === before) return 'Nothing was changed.';
      await save(values.isDefault ? null : values.text);
      return `Changed ${setting}.`;
    },
  });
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
