// The parts that several pages have.

/** @import { Attributes, Child } from "./types.js" */
import { spell, unspell } from "./bytes.js";
import { byId, el, patch, svg } from "./dom.js";
import { failedWith, messageOf } from "./http.js";
import { link } from "./routes.js";
import { session } from "./session.js";

const TOAST_MS = 4000;
const TYPING_PAUSE_MS = 250;
const ICONS = {
  bucket: "M2 4c0-2.5 12-2.5 12 0s-12 2.5-12 0l1.5 9c.3 2 8.7 2 9 0L14 4",
  folder: "M1.5 3h4.5l1.5 2h7v8.5h-13z",
  file: "M3.5 1.5h5.5l3.5 3.5v9.5h-9zM9 1.5V5h3.5",
};

/** For fields with names, which a browser must not correct. */
export const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

let fieldCount = 0;

/** @param {keyof typeof ICONS} name */
export const icon = (name) =>
  svg("svg", { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: ICONS[name] }));

/**
 * A name that somebody else has chosen.
 * @param {string} text
 */
export const named = (text) => el("bdi.name", {}, text);

/**
 * A text whose flags and names of programs never break at a hyphen.
 * @param {string} text
 */
export const unbroken = (text) => text.split(/(?<!\S)(--?[a-z][\w-]{0,24}|areg-\w{1,24})/).map((part, index) =>
  index % 2 ? el("span.word", {}, part) : part);

/**
 * @param {string} text
 * @param {"good" | "warn" | "bad" | "plain"} tone
 */
export const badge = (text, tone = "plain") => el(`span.badge.${tone}`, {}, text);

/**
 * @param {Child} label
 * @param {() => unknown} act if it fails, a toast says so
 * @param {Attributes} attributes
 */
export function button(label, act, attributes = {}) {
  const onclick = () => new Promise((resolve) => resolve(act())).catch(toastFailure);
  return el("button", { type: "button", onclick, ...attributes }, label);
}

/**
 * A button in the row of a table.
 * @param {string} label
 * @param {string} subject of the row, for screen readers
 * @param {() => unknown} act
 */
export const rowButton = (label, subject, act) =>
  button(label, act, { class: "quiet", "aria-label": `${label} ${subject}`, "data-key": label });

/**
 * @param {string} label
 * @param {HTMLElement} control
 * @param {string} [hint]
 */
export function field(label, control, hint) {
  control.id = `field-${++fieldCount}`;
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return el("div.field", {},
    el("label", { for: control.id }, label),
    control,
    hint && el("p.hint", { id: `${control.id}-hint` }, hint));
}

/**
 * @param {[value: string, label: string][]} options
 * @param {string} chosen
 */
export function select(options, chosen) {
  return el("select", {}, options.map(([value, label]) => el("option", { value, selected: value === chosen }, label)));
}

/**
 * @param {string} prefix
 * @param {(prefix: string) => void} onChange
 */
export function prefixFilter(prefix, onChange) {
  let timer = 0;
  const input = el("input", { type: "search", value: spell(prefix), ...VERBATIM });
  input.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(() => input.isConnected && onChange(unspell(input.value)), TYPING_PAUSE_MS);
  };
  return field("Filter by prefix", input);
}

/**
 * @param {Child} title
 * @param {Child[]} actions
 */
export const heading = (title, ...actions) =>
  el("div.heading", {}, el("h1", { tabindex: -1 }, title), el("div.actions", {}, actions));

/** @param {[label: string, href: string][]} steps */
export const breadcrumbs = (steps) =>
  el("nav.breadcrumbs", { "aria-label": "Path" }, steps.map(([label, href]) => el("a", { href }, named(label))));

/**
 * @param {string} kind the class that lays out the columns
 * @param {string[]} titles
 * @param {{ key: string, cells: Child[] }[]} rows
 */
export function table(kind, titles, rows) {
  return el(`table.${kind}`, {},
    el("thead", {}, el("tr", {}, titles.map((title) => el("th", { scope: "col" }, title)))),
    el("tbody", {}, rows.map(({ key, cells }) =>
      el("tr", { "data-key": key }, cells.map((cell, index) => el("td", { "data-title": titles[index] }, cell))))));
}

/** @param {[term: string, value: Child][]} pairs those without a value are left out */
export const facts = (pairs) =>
  el("dl.facts", {}, pairs.map(([term, value]) => value && [el("dt", {}, term), el("dd", {}, value)]));

/** @param {Child[]} text */
export const empty = (...text) => el("p.empty", {}, text);

/** A listing goes only forward. This has the page before each one that was offered. */
const earlierPages = new Map();

/**
 * @param {(position: string | undefined) => string} linkTo
 * @param {string | undefined} position
 * @param {string | undefined} next
 */
export function pager(linkTo, position, next) {
  if (next) earlierPages.set(linkTo(next), linkTo(position));
  const previous = position && earlierPages.get(linkTo(position));
  return (position || next) && el("nav.pager", { "aria-label": "More entries" },
    position && el("a.button", { href: linkTo(undefined) }, "First page"),
    previous && el("a.button", { href: previous }, "Previous page"),
    next && el("a.button", { href: linkTo(next) }, "Next page"));
}

/**
 * @param {unknown} error
 * @param {Child} [action]
 */
export function problem(error, action) {
  const tone = failedWith(error, "unknown") ? "warn" : "bad";
  const outage = failedWith(error, "unavailable", "SlowDown") && [" The cluster may have an outage",
    session?.user.admin && ["; see the page ", el("a", { href: link("cluster") }, "Cluster")], "."];
  return el(`div.notice.${tone}`, { role: "alert" }, el("p", {}, unbroken(messageOf(error)), outage), action);
}

/**
 * A part of a page that shows the result of requests, or else why it cannot.
 * @param {AbortSignal} pageSignal
 * @param {(signal: AbortSignal) => Promise<Child>} render
 */
export function loader(pageSignal, render) {
  const node = el("div.loader", {}, el("p.loading", {}, "Loading…"));
  let latest = new AbortController();
  pageSignal.addEventListener("abort", () => latest.abort());
  async function load() {
    if (pageSignal.aborted) return;
    latest.abort();
    latest = new AbortController();
    const { signal } = latest;
    node.ariaBusy = "true";
    const content = await render(signal).catch((error) => problem(error, button("Try again", load)));
    if (signal.aborted) return;
    node.ariaBusy = "false";
    patch(node, content);
  }
  queueMicrotask(load);
  return { node, reload: () => void load() };
}

/** @param {Child[]} text */
export function toast(...text) {
  const node = el("div.notice.toast", { role: "status" }, el("p", {}, text));
  byId("toasts").querySelector(".toast")?.remove();
  byId("toasts").append(node);
  setTimeout(() => node.remove(), TOAST_MS);
}

/** @param {unknown} error */
export function toastFailure(error) {
  const isCanceled = error instanceof DOMException && error.name === "AbortError";
  if (isCanceled || failedWith(error, "unauthorized")) return;
  const node = problem(error, button("Dismiss", () => node.remove()));
  byId("toasts").append(node);
}

/**
 * A text, and a button that copies it.
 * @param {string} text
 * @param {string} what for screen readers
 */
export function copyable(text, what) {
  const copyButton = el("button", { type: "button", "aria-label": `Copy ${what}`, onclick: copy }, "Copy");
  return el("div.copyable", {}, el("code", {}, unbroken(text)), copyButton);
}

/** @param {Event} event */
async function copy(event) {
  const source = /** @type {HTMLElement} */ (event.currentTarget);
  const code = /** @type {HTMLElement} */ (source.previousElementSibling);
  let isCopied = true;
  try {
    await navigator.clipboard.writeText(code.textContent);
  } catch {
    // On plain HTTP, only pages of localhost have a clipboard.
    getSelection()?.selectAllChildren(code);
    isCopied = document.execCommand("copy");
  }
  source.textContent = isCopied ? "Copied" : "Press Ctrl+C";
  setTimeout(() => (source.textContent = "Copy"), 2000);
}

/**
 * Let the browser save the bytes. Their type keeps them from ever running as a page.
 * @param {BlobPart[]} parts
 * @param {string} name
 */
export function saveFile(parts, name) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  el("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
