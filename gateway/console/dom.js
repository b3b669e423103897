// Builds and updates elements. A string only ever becomes text, and its hidden characters become visible escapes.

/** @import { Attributes, Child } from "./types.js" */
import { escapeOf, HIDDEN } from "./bytes.js";

const LABELS = ["title", "aria-label"];

/**
 * @param {Child} child
 * @returns {Node[]}
 */
function nodesOf(child) {
  if (!child) return [];
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (child instanceof Node) return [child];
  return child.split(HIDDEN).map((part, index) => (index % 2 ? el("span.escape", {}, escapeOf(part)) : new Text(part)));
}

/**
 * @template {HTMLElement | SVGElement} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child} children
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === false) continue;
    if (typeof value === "function") Reflect.set(element, name, value);
    else if (name.startsWith("--")) element.style.setProperty(name, String(value));
    else if (LABELS.includes(name)) element.setAttribute(name, String(value).replace(HIDDEN, escapeOf));
    else element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const node of nodesOf(children)) element.append(node);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag | `${Tag}.${string}`} selector the tag and its classes, like "p.hint"
 * @param {Attributes} attributes also handlers like `onclick`, and CSS variables like `--fill`
 * @param {Child[]} children
 */
export function el(selector, attributes = {}, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(/** @type {Tag} */ (tag));
  return fill(element, { class: classes.join(" ") || undefined, ...attributes }, children);
}

/**
 * @param {keyof SVGElementTagNameMap} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export function svg(tag, attributes, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/** @param {string} id of an element of index.html */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * @param {Element} parent
 * @param {Child[]} children
 */
export function replace(parent, ...children) {
  parent.replaceChildren(...nodesOf(children));
}

/** @param {Node} node */
const kindOf = (node) => `${node.nodeName} ${node instanceof HTMLElement ? node.dataset.key : ""}`;

/**
 * Like replace(), but keeps the nodes that are already there, and so the focus, the selection, the scroll position
 * and open <details>. The attribute data-key tells siblings apart.
 * The handlers of `children` must not refer to their own nodes.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function patch(parent, ...children) {
  const spare = [...parent.childNodes];
  const nodes = nodesOf(children).map((fresh) => {
    const index = spare.findIndex((old) => kindOf(old) === kindOf(fresh));
    const [old] = index < 0 ? [] : spare.splice(index, 1);
    if (old) update(old, fresh);
    return old ?? fresh;
  });
  for (const old of spare) old.remove();
  for (const [index, node] of nodes.entries()) {
    if (parent.childNodes[index] !== node) parent.insertBefore(node, parent.childNodes[index] ?? null);
  }
}

/**
 * @param {Node} old
 * @param {Node} fresh
 */
function update(old, fresh) {
  if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  if (old instanceof Text) return;
  const [target, source] = /** @type {[HTMLElement, HTMLElement]} */ ([old, fresh]);
  for (const name of target.getAttributeNames()) {
    if (!source.hasAttribute(name) && name !== "open") target.removeAttribute(name);
  }
  for (const { name, value } of source.attributes) {
    if (name === "style") target.style.cssText = value; // The content security policy forbids the attribute.
    else if (target.getAttribute(name) !== value) target.setAttribute(name, value);
  }
  target.onclick = source.onclick;
  target.onfocus = source.onfocus;
  patch(target, [...source.childNodes]);
}
