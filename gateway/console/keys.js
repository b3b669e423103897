// The page that lists the keys of a pool.

/** @import { Entry, User, Visit } from "./types.js" */
import { get } from "./api.js";
import { fromJson } from "./bytes.js";
import { el, patch } from "./dom.js";
import { size } from "./format.js";
import { keyPools, prefixOf, rightsIn } from "./rights.js";
import { link, rewrite } from "./routes.js";
import { createKey, valuePage } from "./value.js";
import { button, empty, field, heading, loader, named, pager, prefixFilter, table } from "./widgets.js";

const PAGE_ENTRIES = 100;
const NO_POOL = "by prefix (no pool named)";

/** @typedef {{ pool: string, prefix: string, after?: string }} Position */

/**
 * @param {Visit} visit
 * @param {string} pool
 */
function poolChooser({ user, signal }, pool) {
  const chooser = el("select", { name: "pool" });
  chooser.onchange = () => location.assign(link("keys", { pool: chooser.value }));

  /** @param {string[]} pools */
  function offer(pools) {
    patch(chooser, [...new Set([...pools, pool])].sort().map((name) =>
      el("option", { value: name, selected: name === pool, "data-key": name }, name || NO_POOL)));
  }

  offer(user.admin ? [""] : user.rights.map((right) => right.pool ?? ""));
  const showFailure = () => chooser.append(el("option", { disabled: true }, "other pools are unknown; reload"));
  if (user.admin) get("cluster", { signal }).then((report) => offer(["", ...keyPools(report)]), showFailure);
  return field("Pool", chooser);
}

/**
 * @param {Position} position
 * @param {AbortSignal} signal
 */
async function listing(position, signal) {
  const { pool, prefix, after } = position;
  /** @type {{ entries: Entry[], more: boolean }} */
  const { entries, more } = await get("keys", { query: { ...position, limit: String(PAGE_ENTRIES) }, signal });
  const rows = entries.map((entry) => {
    const key = fromJson(entry.key, entry.key_base64);
    const target = el("a", { href: link("keys", { pool, key }) }, named(key));
    return { key, cells: [target, entry.message ?? size(entry.bytes)] };
  });
  const nothing = after ? "There are no further keys."
    : prefix ? ["No key begins with ", named(prefix), "."]
    : "There are no keys yet.";
  return [
    rows.length ? table("keys", ["Key", "Size"], rows) : empty(nothing),
    pager((key) => link("keys", { pool, prefix, after: key }), after, more ? rows.at(-1)?.key : undefined),
  ];
}

/**
 * Without a choice, a user begins where it has rights.
 * @param {User} user
 * @param {Visit["query"]} query
 * @returns {Position}
 */
function positionOf(user, query) {
  const pool = query.pool ?? (user.admin || rightsIn(user, "").length ? "" : (user.rights[0]?.pool ?? ""));
  const [first = ""] = user.admin ? [] : rightsIn(user, pool).map(prefixOf).sort();
  return { pool, prefix: query.prefix ?? first, after: query.after };
}

/** @param {Visit} visit */
export function keysPage(visit) {
  const { user, query, signal } = visit;
  if (query.key) return valuePage({ pool: query.pool ?? "", key: query.key }, visit);
  let position = positionOf(user, query);
  const { pool } = position;
  const prefixes = user.admin ? [""] : [...new Set(rightsIn(user, pool).map(prefixOf))];
  const mayCreate = user.admin || rightsIn(user, pool).some((right) => right.access === "write");
  const list = loader(signal, async (loading) => {
    const isAllowed = prefixes.some((prefix) => position.prefix.startsWith(prefix));
    if (isAllowed || !prefixes.length) return listing(position, loading);
    return empty("You may list only keys that begin with one of your prefixes.");
  });

  /** @param {string} prefix */
  function filter(prefix) {
    position = { pool, prefix };
    rewrite(link("keys", position));
    list.reload();
  }

  const create = () => createKey(pool, position.prefix).then(list.reload);
  return [
    heading("Keys", mayCreate && button("Create key", create, { class: "primary" })),
    el("div.toolbar.filters", {}, poolChooser(visit, pool), prefixFilter(position.prefix, filter)),
    prefixes.length > 0 && !prefixes.includes("") && el("p.prefixes", {}, "Your prefixes:",
      prefixes.map((prefix) => el("a", { href: link("keys", { pool, prefix }) }, named(prefix)))),
    list.node,
  ];
}
