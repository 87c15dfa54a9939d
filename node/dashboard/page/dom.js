// @ts-check
/** Elements from data. What users wrote becomes text nodes and attributes, never markup. */

/** @typedef {string | number | Node | null | undefined | false | any[]} Child  an array: of children */
/** @typedef {Record<string, unknown>} Props  `onclick` and the like are handlers, `class`, `data-key` … attributes */

const SVG = "http://www.w3.org/2000/svg";
const HANDLERS = Symbol("handlers");

/** @param {Element} element @param {Props | null} props */
function set(element, props) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (typeof value === "function") {
      /** @type {any} */ (element)[name] = value;
      (/** @type {any} */ (element)[HANDLERS] ??= new Set()).add(name);
    } else if (name === "style") {
      /** @type {HTMLElement} */ (element).style.cssText = String(value);
    } else if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? "" : String(value));
    }
  }
}

/** @param {Node} parent @param {Child[]} children */
function add(parent, children) {
  for (const child of children) {
    if (Array.isArray(child)) add(parent, child);
    else if (child instanceof Node) parent.appendChild(child);
    else if (child !== null && child !== undefined && child !== false) parent.appendChild(new Text(String(child)));
  }
}

/** @param {string} name @param {Props | null} [props] @param {...Child} children @returns {HTMLElement} */
export function h(name, props = null, ...children) {
  const element = document.createElement(name);
  set(element, props);
  add(element, children);
  return element;
}

/** @param {string} name @param {Props | null} [props] @param {...Child} children @returns {SVGElement} */
export function s(name, props = null, ...children) {
  const element = /** @type {SVGElement} */ (document.createElementNS(SVG, name));
  set(element, props);
  add(element, children);
  return element;
}

/** @param {Node | null | undefined} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/** @param {Element} from @param {Element} to */
function morphAttributes(from, to) {
  for (const { name } of [...from.attributes]) {
    if (!to.hasAttribute(name) && !(name === "open" && from.nodeName === "DETAILS")) from.removeAttribute(name);
  }
  for (const { name, value } of to.attributes) {
    if (from.getAttribute(name) === value) continue;
    // The page's policy forbids styles in markup, and this is not markup.
    if (name === "style") /** @type {HTMLElement} */ (from).style.cssText = value;
    else from.setAttribute(name, value);
    // Once a person has moved it, an input no longer follows its attribute.
    if (name === "value" && from instanceof HTMLInputElement && from.value !== value) from.value = value;
  }
  const old = /** @type {any} */ (from), next = /** @type {any} */ (to);
  for (const name of new Set([...(old[HANDLERS] ?? []), ...(next[HANDLERS] ?? [])])) old[name] = next[name];
  old[HANDLERS] = next[HANDLERS];
}

/** @param {Node} from @param {Node} to  Takes the children of `to`. */
function morphChildren(from, to) {
  /** @type {Map<string, Element>} */
  const keyed = new Map();
  const wanted = new Set([...to.childNodes].map(keyOf));
  for (const child of [...from.childNodes]) {
    const key = keyOf(child);
    // Those that go, go first: what is moved past them would lose its focus.
    if (key !== null && !wanted.has(key)) child.remove();
    else if (key !== null) keyed.set(key, /** @type {Element} */ (child));
  }
  const plain = (/** @type {Node} */ parent) => [...parent.childNodes].filter((child) => keyOf(child) === null).length;
  let at = from.firstChild, surplus = plain(from) - plain(to);
  for (const next of [...to.childNodes]) {
    const key = keyOf(next);
    // Surplus nodes without a key are removed here, because otherwise their later siblings would be replaced or moved.
    while (at && surplus > 0 && keyOf(at) === null && (key !== null ? keyed.has(key) : at.nodeName !== next.nodeName)) {
      const gone = at;
      at = at.nextSibling;
      gone.remove();
      surplus--;
    }
    const match = key !== null ? keyed.get(key) : keyOf(at) === null ? at : null;
    if (match && match.nodeName === next.nodeName) {
      if (match === at) at = at.nextSibling;
      else from.insertBefore(match, at);
      morph(match, next);
    } else {
      from.insertBefore(next, at);
      if (key === null) surplus++;
    }
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    from.removeChild(gone);
  }
}

/**
 * Makes a tree what another one is, and keeps its elements: focus, selection, scrolling and what a person has opened
 * stay. An element with `data-own` looks after its children itself.
 * @param {Node} from @param {Node} to
 */
export function morph(from, to) {
  if (from instanceof Element && to instanceof Element) {
    morphAttributes(from, to);
    if (!from.hasAttribute("data-own")) morphChildren(from, to);
  } else if (from.nodeValue !== to.nodeValue) {
    from.nodeValue = to.nodeValue;
  }
}

/** Shows these children in an element, in place of those it has. @param {Element} parent @param {...Child} children */
export function show(parent, ...children) {
  const next = document.createDocumentFragment();
  add(next, children);
  morphChildren(parent, next);
}

/** Lets the browser save JSON as a file. @param {string} name @param {string} text */
export function saveJson(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
