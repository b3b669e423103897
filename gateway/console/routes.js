// The address of a view, like #/buckets/photos?prefix=2024/. Its parameters may be any bytes.

/** @import { Query } from "./types.js" */
import { percentDecode, percentEncode } from "./bytes.js";

/** @param {Query} query */
export function queryString(query) {
  const pairs = Object.entries(query).flatMap(([name, value]) => (value ? `${name}=${percentEncode(value)}` : []));
  return pairs.length ? `?${pairs.join("&")}` : "";
}

/**
 * @param {string} path
 * @param {Query} query
 */
export const link = (path, query = {}) => `#/${percentEncode(path)}${queryString(query)}`;

export function currentRoute() {
  const [, path = "", search = ""] = /^#\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  const pairs = [...search.matchAll(/([^&=]+)=([^&]*)/g)];
  /** @type {Query} */
  const query = Object.fromEntries(pairs.map(([, name, value = ""]) => [name, percentDecode(value)]));
  return { path: path.split("/").filter(Boolean).map(percentDecode), query };
}

/**
 * Change the address, and keep the page as it is.
 * @param {string} href
 */
export const rewrite = (href) => history.replaceState(null, "", href);

/** Open the present address anew. */
export const reopen = () => dispatchEvent(new HashChangeEvent("hashchange"));

/** @param {string[]} parts */
export function setTitle(...parts) {
  document.title = [...parts, "areg"].join(" · ");
}
