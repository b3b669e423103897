// The pools with their codes, and the changes that are under way.

/** @import { Change, Pool, Report } from "./types.js" */
/** @import { View } from "./cluster.js" */
import { folded, isChanging, linesOf, paragraphs, shardsLeft, toneOf } from "./cluster-text.js";
import { el } from "./dom.js";
import { percent, plural, sentence, size, some } from "./format.js";
import { badge, button } from "./widgets.js";

/** @param {Pool} pool */
export const toleranceOf = (pool) => Math.min(pool.read_tolerance, pool.write_tolerance);

/** @param {string} code like rs:5,3, ec:4+2, repl:3, grid:3x3 or ldr:3,2 */
function shapeOf(code) {
  const [, kind, first, second] = /^(\w+):(\d+)\D?(\d*)/.exec(code) ?? [];
  const [a, b] = [Number(first), Number(second)];
  const coded = (/** @type {number} */ data, /** @type {number} */ parity) =>
    ({ data, parity, text: `${data} data + ${parity} parity` });
  const copied = (/** @type {number} */ data) => ({ data, parity: 0, text: data === 1 ? "1 copy" : `${data} copies` });
  switch (kind) {
    case "ec": return coded(a, b);
    case "rs": return coded(b, a - b);
    case "repl": return copied(a);
    case "grid": return copied(a * b);
    case "ldr": return copied(b);
    default: return { data: 0, parity: 0, text: "" };
  }
}

/** @param {string} code */
function drawCode(code) {
  const { data, parity, text } = shapeOf(code);
  const fragments = Array.from({ length: data + parity }, (_, index) => el(index < data ? "i" : "i.parity"));
  return el("div.code", {},
    el("span.fragments", { "aria-hidden": "true" }, fragments),
    el("span", {}, el("code", {}, code), " ", el("small", {}, text)));
}

/**
 * The tolerance in status's line, which also speaks of machines and racks. Its further lines are folded.
 * @param {Pool} pool
 * @param {Report} report
 */
function verdict(pool, report) {
  const [line = "", ...more] = linesOf(report.text.pools[pool.name]);
  const [, tolerance] = /, (tolerates [^;]+)/.exec(line) ?? [];
  const stopped = Number(/ shards: (\d+)$/.exec(line)?.[1] ?? pool.shards);
  const where = stopped < pool.shards ? ` in ${stopped} of ${pool.shards} shards` : "";
  const words = tolerance?.replace("the loss of 0 more", "no further loss of a host")
    .replace(/loss of (\d+) more/, (_, number) => `loss of ${plural(Number(number), "more host")}`);
  const obstacle = pool.read_tolerance < 0 ? "has no quorum"
    : line.includes(": full,") ? "has no room for writes"
    : "cannot write every value";
  const details = more.filter((each) => !/^ +(holds:|garbage: 0 B; open uploads: 0$)/.test(each));
  return [
    el("p", {}, sentence(words ?? obstacle + where)),
    details.length > 0 && el("details", {}, el("summary", {}, "Details"), paragraphs(details.join("\n"))),
  ];
}

/** @param {Pool} pool */
function content({ usage, objects }) {
  if (!usage) return el("small", {}, "not counted yet");
  if (!usage.fragment_bytes && !usage.keys) return el("p", {}, "empty");
  return [
    el("p", {}, `about ${size(usage.value_bytes)}`, !objects && ` in ${plural(usage.keys, "key")}`),
    el("small", {}, `${size(usage.fragment_bytes)} on disks`),
  ];
}

/**
 * @param {Pool} pool
 * @param {View} view
 */
function poolRow(pool, { report, isCurrent, choice, choose }) {
  const health = isCurrent ? pool.health : "unknown";
  const word = (isCurrent && /: ([a-z ]+),/.exec(report.text.pools[pool.name] ?? "")?.[1]) || health.replace("_", " ");
  const holders = report.hosts.filter((host) => Object.hasOwn(host.pools, pool.name)).map((host) => host.id);
  const kind = pool.objects ? "objects" : pool.transactional ? "transactional" : "plain";
  const isMarked = choice.pool === pool.name;
  const mark = () => choose({ pool: isMarked ? undefined : pool.name });
  const attributes = {
    "data-key": pool.name,
    "data-pool": pool.name,
    "data-code": pool.code,
    "data-health": health,
    "data-tolerance": isCurrent ? toleranceOf(pool) : "unknown",
  };
  return el("article.pool", attributes,
    el("div", {},
      el("h3", {}, `${pool.name} `, badge(word, toneOf(health))),
      el("small", {}, `${kind}, ${plural(pool.shards, "shard")}`)),
    drawCode(pool.code),
    el("div", {}, isCurrent && verdict(pool, report)),
    el("div", {}, content(pool)),
    el("div", {},
      holders.length === report.hosts.length ? el("small", {}, "on all disks") : [
        button(`Mark its ${plural(holders.length, "disk")}`, mark, { class: "quiet", "aria-pressed": `${isMarked}` }),
        el("small", {}, some(holders, 6)),
      ]));
}

/** @param {View} view */
export function pools(view) {
  return el("section", { "data-key": "pools" },
    el("h2", {}, "Pools"),
    el("div.card.pools", {}, view.report.pools.map((pool) => poolRow(pool, view))));
}

/** @param {Change} change */
function changeRow({ pool, state, from, to, added, removed, shards, done_shards, progress, text }) {
  const amounts = [
    progress !== null && percent(progress),
    shards > 1 && `${done_shards} of ${shards} shards done`,
    // These hosts are those of one shard, so they would mislead for several.
    shards === 1 && added.length > 0 && `adds ${some(added)}`,
    shards === 1 && removed.length > 0 && `removes ${some(removed)}`,
  ];
  const title = pool === ".map" ? "The cluster's map" : `Pool ${pool}`;
  return el("div.change", { "data-key": pool, "data-change": pool },
    el("header", {}, el("h3", {}, title), badge(state, state === "moving" ? "plain" : "warn")),
    el("div.codes", {}, drawCode(from), from !== to && [el("span", { "aria-label": "to" }, "→"), drawCode(to)]),
    el("div", {},
      el("p", {}, amounts.filter(Boolean).join(" · ")),
      state !== "moving" && paragraphs(text)));
}

/**
 * The shards that are left, the most that were left at once, and the work that is left, also in shards.
 * @typedef {{ left: number, total: number, work: number }} Progress
 */

/** @type {Progress} */
export const NO_PROGRESS = { left: 0, total: 0, work: 0 };

/**
 * Many shards move at once, so their parts count, too. The bar goes back only if more shards are to move.
 * @param {Progress} before
 * @param {Report} report
 * @returns {Progress}
 */
export function advanceProgress(before, report) {
  const left = shardsLeft(report);
  if (!left) return NO_PROGRESS;
  const work = report.changes.reduce((rest, { progress, shards, done_shards }) =>
    rest - Math.max((progress ?? 0) * shards - done_shards, 0), left);
  return { left, total: Math.max(before.total, left), work: left > before.left ? work : Math.min(work, before.work) };
}

/**
 * @param {Report} report
 * @param {Progress} progress
 */
export function changes(report, { left, total, work }) {
  const rebalancing = paragraphs(report.text.rebalancing);
  return isChanging(report) && el("section.card.changes", { "data-key": "changes" },
    el("header", {}, el("h2", {}, "Changes under way"), el("strong", {}, `${plural(left, "shard")} left`)),
    el("progress", { value: total - work, max: total, "aria-label": "Progress of all changes" }),
    report.changes.map(changeRow),
    rebalancing.length > 0 && el("div.hint", {}, folded(rebalancing)));
}
