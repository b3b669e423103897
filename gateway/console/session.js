// The login of this tab. It survives a reload, and ends with the tab.

/** @import { User } from "./types.js" */

/** @typedef {{ token: string, user: User }} Session */

const STORAGE_KEY = `areg ${location.pathname}`;

/** @type {Session | null} */
export let session = restore();

/** @type {(reason: string) => void} */
let listener = () => {};

function restore() {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null");
  } catch {
    return null;
  }
}

/** @param {typeof listener} onChange */
export function watchSession(onChange) {
  listener = onChange;
}

/**
 * @param {Session | null} next
 * @param {string} reason why the login has ended, if the user did not ask for that
 */
export function setSession(next, reason = "") {
  session = next;
  try {
    if (next) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(next));
    else sessionStorage.removeItem(STORAGE_KEY);
  } catch {
    // The browser forbids storage, so the login lasts until a reload.
  }
  listener(reason);
}
