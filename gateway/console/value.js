// The page of one key, and the form for a new one.

/** @import { Visit } from "./types.js" */
/** @import { Address } from "./register.js" */
import { post } from "./api.js";
import { fromBytes, HIDDEN, spell, toBytes, unspell } from "./bytes.js";
import { ask } from "./dialogs.js";
import { el, replace } from "./dom.js";
import { chooser } from "./files.js";
import { clock, date, duration, size } from "./format.js";
import { queueView } from "./queue.js";
import { kindOf, readValue, stat, writeIf } from "./register.js";
import { mayWrite, prefixOf, rightsIn } from "./rights.js";
import { link, reopen } from "./routes.js";
import {
  breadcrumbs, button, facts, field, heading, loader, named, problem, saveFile, toast, VERBATIM,
} from "./widgets.js";

/** @typedef {Awaited<ReturnType<typeof readValue>>} Value */

const EDITED_BYTES_MAX = 256 * 2 ** 10;
const KEPT_BY_TEXTAREA = "\n\t";
const ENCRYPTED = "The gateway lacks the value keys, so the console can neither show nor edit this value.";
const TTL_HINT = "Like 30s, 15m, 12h or 7d. Empty: the key never expires.";

/**
 * A text area would change or hide some bytes. So a value with those is edited with escapes.
 * @param {Uint8Array<ArrayBuffer>} bytes
 * @param {{ isWritable: boolean }} options
 */
function valueInput(bytes, { isWritable }) {
  const isLarge = bytes.length > EDITED_BYTES_MAX;
  const text = isLarge ? "" : fromBytes(bytes);
  const hasEscapes = (text.match(HIDDEN) ?? []).some((character) => !KEPT_BY_TEXTAREA.includes(character));
  const area = el("textarea", { rows: 10, readonly: !isWritable, ...VERBATIM });
  area.value = hasEscapes ? spell(text, KEPT_BY_TEXTAREA) : text;
  const hint = "This value is not plain text. \\xNN stands for a byte, and \\u{N} for a character.";
  const place = el("div", {}, isLarge
    ? el("p", {}, `This value is too large to show here (over ${size(EDITED_BYTES_MAX)}). You can download it.`)
    : field("Value", area, hasEscapes ? hint : undefined));
  /** @type {Blob | undefined} */
  let blob = isLarge ? new Blob([bytes]) : undefined;

  /** @param {{ file: File }[]} picked */
  function useFile([first]) {
    if (!first) return;
    blob = first.file;
    replace(place, el("p", {}, "The new value is the file ", named(first.file.name), ` (${size(blob.size)}).`));
  }

  return {
    node: [place, isWritable && el("div", {}, chooser("Use a file as the value", useFile, {}))],
    read: () => blob ?? toBytes(hasEscapes ? unspell(area.value) : area.value),
  };
}

/**
 * @param {string} pool
 * @param {string} prefix
 */
export async function createKey(pool, prefix) {
  const name = el("input", { required: true, value: spell(prefix), ...VERBATIM });
  const value = valueInput(new Uint8Array(), { isWritable: true });
  const ttl = el("input", VERBATIM);
  const isDone = await ask({
    title: "Create a key",
    body: [field("Key", name, "\\xNN stands for any byte."), value.node, field("Time to live", ttl, TTL_HINT)],
    action: "Create",
    run: () => writeIf("kv", { pool, key: unspell(name.value), ttl: ttl.value.trim() }, undefined, value.read()),
  });
  if (isDone) location.assign(link("keys", { pool, key: unspell(name.value) }));
}

/**
 * Once the form is edited, ask before a link or a reload leaves it.
 * @param {HTMLElement} form
 * @param {AbortSignal} signal
 */
function guardEdits(form, signal) {
  /** @param {MouseEvent} event */
  function onClick(event) {
    const target = event.target instanceof Element && event.target.closest("a");
    if (!target || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    void ask({
      title: "Discard your edit?",
      body: el("p", {}, "You have not saved this value."),
      action: "Discard edit",
      isDestructive: true,
      run: async () => location.assign(target.href),
    });
  }

  form.addEventListener("input", () => {
    addEventListener("click", onClick, { signal });
    addEventListener("beforeunload", (event) => event.preventDefault(), { signal });
  }, { once: true });
  return form;
}

/**
 * @param {Address} address
 * @param {Value} value
 */
function editor(address, { bytes, tag, ttlMs }) {
  const value = valueInput(bytes, { isWritable: true });
  const ttl = el("input", { value: ttlMs === undefined ? "" : duration(ttlMs), ...VERBATIM });
  const submit = el("button.primary", {}, "Save");
  const outcome = el("div");

  // Each write replaces the TTL. A renewal keeps the tag, so ask for the time that is left now.
  async function wantedTtl() {
    if (ttl.value !== ttl.defaultValue) return ttl.value.trim();
    const leftMs = (await stat(address))?.ttl_ms;
    return leftMs === undefined ? undefined : `${Math.max(leftMs, 1)}ms`;
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (submit.ariaDisabled) return;
    submit.ariaDisabled = "true";
    replace(outcome, el("p.hint", {}, "Saving…"));
    try {
      await writeIf("kv", { ...address, ttl: await wantedTtl() }, tag, value.read());
      toast("Saved ", named(address.key), ".");
      if (submit.isConnected) reopen();
    } catch (error) {
      if (submit.isConnected) replace(outcome, problem(error, button("Discard my edit and reload", reopen)));
      else throw error;
    } finally {
      submit.ariaDisabled = null;
    }
  }

  const hint = ttlMs === undefined ? TTL_HINT : `${TTL_HINT} Unchanged: the key keeps the time that is left.`;
  return el("form.card", { onsubmit }, value.node, field("Time to live", ttl, hint), outcome, el("div", {}, submit));
}

/**
 * @param {Address} address
 * @param {Value} value
 * @param {string} listHref
 */
async function remove(address, { bytes, tag }, listHref) {
  const kind = kindOf(bytes);
  const isQueue = kind === "a queue";
  const isDone = await ask({
    title: isQueue ? "Delete this queue?" : "Delete this key?",
    body: [
      el("p", {}, "This deletes ", named(address.key), address.pool && [" from the pool ", named(address.pool)],
        isQueue ? ", with all its jobs." : `, with its value of ${size(bytes.length)}.`, " There is no undo."),
      kind && !isQueue && el("div.notice.warn", {}, `This is ${kind}. Deleting it can break the programs that use it.`),
    ],
    action: isQueue ? "Delete queue" : "Delete key",
    isDestructive: true,
    run: () => (isQueue ? post("queue/delete", { query: address }) : writeIf("delete", address, tag)),
  });
  if (!isDone) return;
  toast("Deleted ", named(address.key), ".");
  location.assign(listHref);
}

/** @param {Value} value */
function description({ bytes, tag, ttlMs }) {
  const endMs = Date.now() + (ttlMs ?? 0);
  const end = (ttlMs ?? 0) < 3_600_000 ? clock(endMs) : date(endMs);
  return facts([
    ["Kind", kindOf(bytes)],
    ["Size", size(bytes.length)],
    ["Tag", tag],
    ["Expires", ttlMs === undefined ? "never" : `at ${end}`],
  ]);
}

/**
 * @param {Address} address
 * @param {Visit} visit
 */
export function valuePage(address, { user, signal }) {
  const { pool, key } = address;
  const isWritable = mayWrite(user, pool, key);
  const allowed = rightsIn(user, pool).map(prefixOf).find((prefix) => key.startsWith(prefix)) ?? "";
  const folder = key.slice(0, Math.max(key.lastIndexOf("/") + 1, allowed.length));
  const listHref = link("keys", { pool, prefix: folder });
  const actions = el("div.actions");

  const content = loader(signal, async (loading) => {
    const value = await readValue(address, loading);
    const kind = kindOf(value.bytes);
    replace(actions,
      isWritable && button("Delete", () => remove(address, value, listHref)),
      button("Download", () => saveFile([value.bytes], key.split("/").at(-1) || "value")));
    // The key makes patch() mount these very nodes, to which their handlers refer.
    return el("div.value", { "data-key": "value" },
      el("div.card", {}, description(value)),
      kind === "a queue" ? queueView(address, { isWritable, signal })
      : kind === "an encrypted value" ? el("div.notice.warn", {}, ENCRYPTED)
      : kind ? el("p.hint", {}, `This is ${kind} in areg's own format, so the console does not edit it.`)
      : isWritable ? guardEdits(editor(address, value), signal)
      : el("div.card", {}, valueInput(value.bytes, { isWritable }).node));
  });

  /** @type {[string, string][]} */
  const steps = [[pool ? `Keys of ${pool}` : "Keys", link("keys", { pool })]];
  if (folder) steps.push([folder.replace(/(?<=.)\/$/, ""), listHref]);
  return [breadcrumbs(steps), heading(named(key), actions), content.node];
}
