// Braid, Apache-2.0.
//
// Making elements, and bringing them up to date. A text only ever becomes a text node here, so nothing that a client has
// named or published can be markup.

const SVG_TAGS = new Set(['svg', 'path', 'rect', 'text', 'title', 'svg:a']);

/** Lists may be nested, and `null`, `undefined` and `false` are left out: `isEmpty && h('p', ...)`. */
const flat = (children) => children.flat(Infinity).filter((child) => child != null && child !== false);

/** `h('a.button', { href, onclick }, 'text', ...)`. The attributes are optional. */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith('on')) element[name] = value;
    else if (value != null && value !== false) element.setAttribute(name, value === true ? '' : value);
  }
  element.classList.add(...classes);
  element.append(...flat(children));
  return element;
}

/** Gives `parent` these children in place of those that it has. */
export function fill(parent, ...children) {
  parent.replaceChildren(...flat(children));
}

/** As `fill`, but what is alike stays: focus, a selected text and the place of a scroll bar outlive new figures. */
export function patch(parent, ...children) {
  const wanted = flat(children).map((child) => (child instanceof Node ? child : new Text(child)));
  const present = [...parent.childNodes];
  present.slice(wanted.length).forEach((node) => node.remove());
  wanted.forEach((node, at) => (present[at] ? become(present[at], node) : parent.append(node)));
}

function become(old, fresh) {
  if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
  if (old instanceof Text) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  if (old.adopt) return old.adopt(fresh);
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  old.onclick = fresh.onclick;
  patch(old, [...fresh.childNodes]);
}

/**
 * `act`, but only once somebody has stopped typing; or with `.now()`, in place of what waits. All that leads to one `act` shares
 * one of these: a second, late one would undo what was done with the result of the first.
 */
export function settled(act) {
  let timer;
  const soon = () => {
    clearTimeout(timer);
    timer = setTimeout(act, 150);
  };
  soon.now = () => {
    clearTimeout(timer);
    act();
  };
  return soon;
}

/** A handler of keys that moves the focus among the `selector`s of its element with the arrows. */
export const arrowsAmong = (selector) => (event) => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const all = [...event.currentTarget.querySelectorAll(selector)];
  all[all.indexOf(document.activeElement) + step]?.focus();
};
