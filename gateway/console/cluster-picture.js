// The picture of racks, machines and disks. Each host is one disk.

/** @import { Host, Report } from "./types.js" */
/** @import { View } from "./cluster.js" */
import { compare, fillOf, groupBy, isFull, isNearlyFull, problemOf, stateOf } from "./cluster-hosts.js";
import { el } from "./dom.js";
import { count, latency, percent, plural, size } from "./format.js";
import { button, facts } from "./widgets.js";

const LARGE_DISKS_MAX = 24;
const LISTED_MAX = 12;
const LOOKS = {
  up: { sign: "", text: "up" },
  notable: { sign: "!", text: "up, with a problem" },
  full: { sign: "!", text: "up, but full" },
  down: { sign: "×", text: "not serving" },
  gains: { sign: "+", text: "up, gaining slots" },
  loses: { sign: "−", text: "up, losing slots" },
  unknown: { sign: "?", text: "unknown" },
};

/** @param {Host} host */
export const fillBar = (host) =>
  el(`span.bar.${isFull(host) ? "bad" : isNearlyFull(host) ? "warn" : "roomy"}`, { "--fill": shownFill(host) });

/** @param {Host} host */
const shownFill = (host) => percent(isFull(host) ? 1 : (fillOf(host) ?? 0));

/**
 * @param {Host} host
 * @param {View} view
 * @returns {keyof typeof LOOKS}
 */
function lookOf(host, { report, isCurrent }) {
  if (!isCurrent) return "unknown";
  if (host.state !== "up") return "down";
  if (isFull(host)) return "full";
  if (host.notable) return "notable";
  const gain = (host.wanted_slots ?? host.slots) - host.slots;
  const changes = report.changes.filter((change) => change.shards === 1);
  if (gain > 0 || changes.some((change) => change.added.includes(host.id))) return "gains";
  return gain < 0 || changes.some((change) => change.removed.includes(host.id)) ? "loses" : "up";
}

/**
 * @param {Host} host
 * @param {View} view
 * @param {Host | undefined} tabStop the only disk that the tab key reaches
 */
function disk(host, view, tabStop) {
  const { isCurrent, choice, choose } = view;
  const look = lookOf(host, view);
  const fill = fillOf(host);
  const fillText = fill === null ? "" : `${percent(fill)} used`;
  const amount = fill === null ? "" : `${size(host.used_bytes)} · ${percent(fill)}`;
  const label = `${host.id}: ${isCurrent ? [stateOf(host), fillText].filter(Boolean).join(", ") : "unknown"}`;
  const show = () => choice.host !== host.id && choose({ host: host.id });
  const attributes = {
    "data-key": host.id,
    "data-host": host.id,
    "data-state": isCurrent ? host.state : "unknown",
    "data-marked": choice.pool && String(Object.hasOwn(host.pools, choice.pool)),
    "aria-label": label,
    "aria-current": choice.host === host.id && "true",
    "--fill": shownFill(host),
    title: label,
    tabindex: host === tabStop ? 0 : -1,
    onclick: show,
    onfocus: show,
  };
  return el(`button.disk.${look}`, attributes,
    el("b", {}, host.id),
    el("span.sign", {}, LOOKS[look].sign),
    el("small", {}, !isCurrent ? "unknown" : look === "down" ? host.state : host.notable ? problemOf(host) : amount),
    fillBar(host));
}

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  const disks = [.../** @type {HTMLElement} */ (event.currentTarget).querySelectorAll("button")];
  const at = disks.findIndex((each) => each === event.target);
  /** @type {Record<string, number>} */
  const targets = { ArrowLeft: at - 1, ArrowUp: at - 1, ArrowRight: at + 1, ArrowDown: at + 1, Home: 0, End: -1 };
  const target = targets[event.key];
  if (target === undefined || event.altKey) return;
  event.preventDefault();
  disks.at(target % disks.length)?.focus();
}

/**
 * @param {View} view
 * @param {Host | undefined} chosen
 */
function racks(view, chosen) {
  const hosts = [...view.report.hosts].sort((a, b) => compare(a.id, b.id));
  const tabStop = chosen ?? hosts[0];
  const machine = (/** @type {[string, Host[]]} */ [name, members]) =>
    el(name ? "div.machine" : "div.loose", { "data-key": name, role: "group", "aria-label": name || undefined },
      name && el("h4", { title: name }, name),
      el("div.disks", {}, members.map((host) => disk(host, view, tabStop))));
  const rack = (/** @type {[string, Host[]]} */ [name, members]) =>
    el(name ? "div.rack" : "div.unracked", { "data-key": name },
      name && el("h3", {}, `Rack ${name}`),
      el("div.machines", {}, groupBy(members, (host) => host.machine).map(machine)));
  return el(hosts.length > LARGE_DISKS_MAX ? "div.racks.dense" : "div.racks", { onkeydown: moveFocus },
    groupBy(hosts, (host) => host.rack).map(rack));
}

/**
 * @param {Host} host
 * @param {View} view
 */
function details(host, { isCurrent, choose }) {
  const wanted = host.wanted_slots ?? host.slots;
  const load = (/** @type {number | null} */ rate, /** @type {number | null} */ p99) =>
    isCurrent && rate !== null && `${count(rate)}/s${p99 ? `, p99 ${latency(p99)}` : ""}`;
  return el("aside.details.chosen", { "aria-label": "Details of the host" },
    el("header", {}, el("h3", {}, `Host ${host.id}`), button("Close", () => choose({ host: undefined }), {
      class: "quiet",
    })),
    facts([
      ["State", isCurrent ? stateOf(host) : "unknown"],
      ["Address", host.address],
      ["Place", [host.rack && `rack ${host.rack}`, host.machine].filter(Boolean).join(", ")],
      ["Space", host.used_bytes !== null && `${size(host.used_bytes)} used, ${size(host.free_bytes)} free`],
      ["Slots", wanted === host.slots ? count(host.slots) : `${host.slots} → ${wanted}`],
      ["Shards", Object.entries(host.pools).map(([name, shards]) => `${shards} of ${name}`).join(", ")],
      ["Reads", load(host.gets_per_s, host.get_p99_us)],
      ["Writes", load(host.puts_per_s, host.put_p99_us)],
      ["Commits", isCurrent && host.commit_p99_us ? `p99 ${latency(host.commit_p99_us)}` : ""],
    ]));
}

/**
 * The hosts that have each problem.
 * @param {View} view
 */
function problems({ report, isCurrent, choose }) {
  const hosts = isCurrent ? report.hosts.filter((host) => host.notable || host.state !== "up") : [];
  return groupBy(hosts, stateOf).slice(0, LISTED_MAX).map(([text, members]) => el("div.problem", { "data-key": text },
    el("h3", {}, text),
    members.slice(0, LISTED_MAX).map(({ id }) => button(id, () => choose({ host: id }), { class: "quiet" })),
    members.length > LISTED_MAX && el("small", {}, `and ${count(members.length - LISTED_MAX)} more`)));
}

/** @param {View} view */
function overview(view) {
  const looks = view.report.hosts.map((host) => lookOf(host, view));
  const legend = Object.entries(LOOKS).map(([look, { sign, text }]) => {
    const total = looks.filter((each) => each === look).length;
    return total > 0 && el("p", {}, el(`i.${look}`, {}, sign), `${count(total)} ${text}`);
  });
  return el("aside.details", { "data-key": "overview", "aria-label": "Legend" },
    el("div.legend", {}, legend),
    problems(view),
    el("p.hint", {}, "Each host is one disk, and shows how full it is. Choose one for its details."));
}

/** @param {Report} report */
function census({ hosts }) {
  const groups = /** @type {const} */ (["rack", "machine"]).flatMap((level) => {
    const names = new Set(hosts.flatMap((host) => host[level] || []));
    return names.size ? plural(names.size, level) : [];
  });
  return [...groups, plural(hosts.length, "disk")].join(", ");
}

/** @param {View} view */
export function picture(view) {
  const { report, choice, choose } = view;
  const chosen = report.hosts.find((host) => host.id === choice.host);
  return el("section", { "data-key": "picture", id: "picture" },
    el("header", {},
      el("h2", {}, "Disks ", el("small", {}, census(report))),
      choice.pool && el("p", {}, `Marked: pool ${choice.pool} `,
        button("Show all", () => choose({ pool: undefined }), { class: "quiet" }))),
    el("div.card.picture", {},
      racks(view, chosen),
      chosen ? details(chosen, view) : overview(view)));
}
