// A user's rights: what they allow, in words, and as a form.

/** @import { Child, Report, Right, Rights } from "./types.js" */
import { get } from "./api.js";
import { fromJson, spell, toBase64, unspell } from "./bytes.js";
import { el, replace } from "./dom.js";
import { badge, button, field, named, select, VERBATIM } from "./widgets.js";

/** @type {Rights} */
export const NO_RIGHTS = { admin: false, create_buckets: false, read: "", append: "", write: "", rights: [] };

/** @param {Right} right */
export const prefixOf = (right) => fromJson(right.prefix, right.prefix_base64);

/**
 * @param {Rights} user
 * @param {string} pool
 */
export const rightsIn = (user, pool) => user.rights.filter((right) => (right.pool ?? "") === pool);

/**
 * @param {Rights} user
 * @param {string} pool
 * @param {string} key
 */
export const mayWrite = (user, pool, key) =>
  user.admin || rightsIn(user, pool).some((right) => right.access === "write" && key.startsWith(prefixOf(right)));

/**
 * @param {Rights} user
 * @returns {Child}
 */
export function describeRights(user) {
  if (user.admin) return badge("admin");
  const lines = [
    ...user.rights.map((right) => [
      `${right.access} `,
      prefixOf(right) ? ["keys ", named(`${prefixOf(right)}…`)] : "all keys",
      right.pool && [" in the pool ", named(right.pool)],
    ]),
    user.create_buckets && "create buckets",
    user.read && ["read buckets ", named(user.read)],
    user.append && ["append to buckets ", named(user.append)],
    user.write && ["write buckets ", named(user.write)],
  ].filter(Boolean);
  return lines.length ? lines.map((line) => el("div", {}, line)) : "none";
}

/**
 * The pools whose keys the API serves.
 * @param {Report} report
 */
export const keyPools = ({ pools, users_pool }) =>
  pools.filter((pool) => !pool.objects && pool.name !== users_pool).map((pool) => pool.name);

/**
 * @param {Right} right
 * @param {Promise<string[] | undefined>} pools
 * @param {() => void} onRemove
 */
function rightRow(right, pools, onRemove) {
  const access = select([["read", "read"], ["write", "write"]], right.access);
  const pool = el("input", { value: right.pool, placeholder: "by prefix", list: "pools", ...VERBATIM });
  const prefix = el("input", { value: spell(prefixOf(right)), placeholder: "all keys", ...VERBATIM });
  const warning = el("small.warn", { role: "status" });
  async function checkPool() {
    const known = await pools;
    const name = pool.value.trim();
    const isUnknown = name && known && !known.includes(name);
    replace(warning, isUnknown && ["The cluster has no pool “", named(name), "” for keys."]);
  }
  pool.oninput = checkPool;
  void checkPool();
  const node = el("div.right", {}, field("Access", access), field("Pool", pool), field("Prefix", prefix),
    button("Remove", onRemove, { class: "quiet" }), warning);
  const read = () => ({
    access: /** @type {Right["access"]} */ (access.value),
    pool: pool.value.trim(),
    prefix_base64: toBase64(unspell(prefix.value)),
  });
  return { node, read };
}

/** @param {Right[]} rights */
function keysForm(rights) {
  /** @type {Set<ReturnType<typeof rightRow>>} */
  const rows = new Set();
  const choices = el("datalist", { id: "pools" });
  const pools = get("cluster").then(keyPools, () => undefined);
  void pools.then((names) => replace(choices, names?.map((value) => el("option", { value }))));
  const adder = button("Add a right for keys", () => add({ access: "read" }).querySelector("select")?.focus());
  const node = el("fieldset", {},
    el("legend", {}, "Keys"),
    el("p.hint", {}, "Writing includes reading. An empty pool is for requests that name none."),
    adder,
    choices);

  /** @param {Right} right */
  function add(right) {
    const row = rightRow(right, pools, () => {
      rows.delete(row);
      row.node.remove();
      adder.focus();
    });
    rows.add(row);
    adder.before(row.node);
    return row.node;
  }

  rights.forEach(add);
  return { node, read: () => [...rows].map((row) => row.read()) };
}

/** @param {Rights} user */
export function rightsForm(user) {
  const admin = el("input", { type: "checkbox", checked: user.admin });
  const create = el("input", { type: "checkbox", checked: user.create_buckets });
  const patterns = (/** @type {string} */ value) => el("input", { value, ...VERBATIM });
  const [read, append, write] = [patterns(user.read), patterns(user.append), patterns(user.write)];
  const keys = keysForm(user.rights);
  const buckets = el("fieldset", {},
    el("legend", {}, "Buckets"),
    el("label.check", {}, create, "Create buckets"),
    el("div.columns", {}, field("Read", read), field("Append", append), field("Write", write)),
    el("p.hint", {}, "Names of buckets, like photos,logs-*. Appending adds objects, but never replaces or deletes."));
  admin.onchange = () => (keys.node.hidden = buckets.hidden = admin.checked);
  keys.node.hidden = buckets.hidden = user.admin;
  return {
    node: [
      el("label.check", {}, admin, "Admin"),
      el("p.hint", {}, "An admin sees the cluster, manages users, and uses all buckets and keys."),
      keys.node,
      buckets,
    ],
    /** @returns {Rights} */
    read: () => ({
      admin: admin.checked,
      create_buckets: create.checked,
      read: read.value.trim(),
      append: append.value.trim(),
      write: write.value.trim(),
      rights: keys.read(),
    }),
  };
}
