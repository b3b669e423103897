// Gets files and whole folders from the user, by choosing or dropping.

import { el } from "./dom.js";
import { Failure } from "./http.js";
import { button, toastFailure } from "./widgets.js";

/** @typedef {{ path: string, file: File }} Picked */

/**
 * @param {string} label
 * @param {(files: Picked[]) => void} onPicked
 * @param {{ multiple?: boolean, webkitdirectory?: boolean }} kind
 */
export function chooser(label, onPicked, kind) {
  const input = el("input", { type: "file", hidden: true, ...kind });
  input.onchange = () => {
    onPicked([...(input.files ?? [])].map((file) => ({ path: file.webkitRelativePath || file.name, file })));
    input.value = "";
  };
  return [button(label, () => input.click(), { class: kind.multiple && "primary" }), input];
}

/**
 * @param {FileSystemEntry} entry
 * @returns {Promise<Picked[]>}
 */
async function walk(entry) {
  if (entry.isFile) {
    const file = await new Promise((...settle) => /** @type {FileSystemFileEntry} */ (entry).file(...settle));
    return [{ path: entry.fullPath.slice(1), file }];
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  const found = [];
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const batch = await new Promise((...settle) => reader.readEntries(...settle));
    if (!batch.length) return found.flat();
    found.push(...(await Promise.all(batch.map(walk))));
  }
}

/** @param {DataTransferItem} item */
async function filesOf(item) {
  const entry = item.webkitGetAsEntry();
  const file = item.getAsFile();
  return entry?.isDirectory ? walk(entry) : file ? [{ path: file.name, file }] : [];
}

/**
 * Take the files that are dropped anywhere in the window.
 * @param {HTMLElement} zone has the class "dropping" while files are above the window
 * @param {AbortSignal} signal
 * @param {(files: Picked[]) => void} onPicked
 */
export function acceptDrops(zone, signal, onPicked) {
  addEventListener("dragover", (event) => {
    zone.classList.toggle("dropping", Boolean(event.dataTransfer?.types.includes("Files")));
  }, { signal });
  addEventListener("dragleave", (event) => event.relatedTarget || zone.classList.remove("dropping"), { signal });
  addEventListener("drop", (event) => {
    zone.classList.remove("dropping");
    if (!event.dataTransfer?.types.includes("Files")) return;
    Promise.all([...event.dataTransfer.items].map(filesOf)).then(
      (lists) => onPicked(lists.flat()),
      () => toastFailure(new Failure("invalid", "The browser cannot read this folder, so nothing was uploaded.")));
  }, { signal });
}
