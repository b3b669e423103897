// The page of the cluster.

/** @import { Report, Visit } from "./types.js" */
/** @import { Feed } from "./cluster-feed.js" */
/** @import { Sample } from "./cluster-rates.js" */
import { followCluster } from "./cluster-feed.js";
import { absentees, hostsInWords } from "./cluster-hosts.js";
import { picture } from "./cluster-picture.js";
import { advanceProgress, changes, NO_PROGRESS, pools, toleranceOf } from "./cluster-pools.js";
import { rates, withSample } from "./cluster-rates.js";
import { hasWeakMap, isChanging, nextStep, notes, toneOf, warnings } from "./cluster-text.js";
import { el, patch } from "./dom.js";
import { clock, plural, some } from "./format.js";
import { completeUser } from "./login.js";
import { link, rewrite, setTitle } from "./routes.js";

/**
 * @typedef {{ host?: string, pool?: string }} Choice the host with details, and the pool whose disks are marked
 * @typedef {{ report: Report, isCurrent: boolean, choice: Choice, choose: (change: Choice) => void }} View
 */

/** @type {Record<string, string>} */
const SIGNS = { healthy: "✓", degraded: "!", at_risk: "!", unavailable: "×", unknown: "?" };

/**
 * The cause of a bad verdict may also be the map, lost values or full disks. So this reassures only if all agree.
 * @param {Report} report
 */
function poolsInWords({ pools, health, text }) {
  const worst = pools.filter((pool) => pool.health === health).map((pool) => pool.name);
  const tolerance = Math.min(...pools.map(toleranceOf));
  const serves = health === "at_risk" ? `It still serves${tolerance < 0 ? " reads" : ""}. ` : "";
  if (!worst.length) return pools.length ? `${serves}The cause is not in a pool; see below.` : "";
  if (health === "unavailable" || health === "at_risk") return `${serves}Affected pools: ${some(worst, 4)}.`;
  if (tolerance < 1 || hasWeakMap(text)) return "";
  return `Every pool tolerates the loss of ${plural(tolerance, "more host")}.`;
}

/** @param {Report} report */
function changeInWords(report) {
  const { changes, rebalancing } = report;
  const isHalted = changes.length
    ? changes.every((change) => ["paused", "blocked", "stuck"].includes(change.state))
    : rebalancing?.paused || rebalancing?.held === rebalancing?.waiting;
  return isChanging(report) && (isHalted ? "A change cannot go on; see below." : "A change is under way.");
}

/** @param {Feed} feed */
function verdictOf({ report, isCurrent, trouble, receivedMs }) {
  if (report && isCurrent) {
    const text = [hostsInWords(report.hosts), poolsInWords(report), changeInWords(report)].filter(Boolean).join(" ");
    return { health: report.health, title: `The cluster is ${report.text.health.trim()}`, text };
  }
  const absent = report && absentees(report.hosts);
  const text = [
    trouble && `${trouble} This page keeps trying.`,
    report && `The layout below is from ${clock(receivedMs)}.`,
    absent && `Not serving then: ${absent}.`,
  ];
  const title = trouble ? "The state of the cluster is unknown" : "Checking the cluster…";
  return { health: "unknown", title, text: text.filter(Boolean).join(" ") };
}

/** @param {Feed} feed */
function banner(feed) {
  const { health, title, text } = verdictOf(feed);
  setTitle(title);
  return el(`section.health.${toneOf(health)}`, { "data-key": "health", "data-health": health, id: "health" },
    el("span.sign", { "aria-hidden": "true" }, SIGNS[health]),
    el("div", { role: "status" }, el("h1", { tabindex: -1 }, title), el("p", {}, text)),
    feed.report && el("small", {}, "Cluster ", el("strong", {}, feed.report.cluster)));
}

/** @param {Visit} visit */
export function clusterPage({ query, signal }) {
  const page = el("div.cluster");
  /** @type {Choice} */
  const choice = { host: query.host, pool: query.pool };
  /** @type {Sample[]} */
  let samples = [];
  /** @type {Feed} */
  let feed;
  let progress = NO_PROGRESS;

  /** @param {Choice} change */
  function choose(change) {
    rewrite(link("cluster", Object.assign(choice, change)));
    draw();
    const target = page.querySelector(change.pool ? "#picture" : ".disk[aria-current]");
    if (change.pool || change.host) target?.scrollIntoView({ block: "nearest" });
  }

  function draw() {
    const { report, isCurrent } = feed;
    const view = report && { report, isCurrent, choice, choose };
    page.classList.toggle("stale", !isCurrent);
    patch(page, banner(feed), view && [
      isCurrent && [nextStep(report), warnings(report), changes(report, progress)],
      rates(report, samples, isCurrent),
      picture(view),
      pools(view),
      isCurrent && notes(report),
    ]);
  }

  followCluster(signal, (next) => {
    feed = next;
    const { report } = feed;
    if (report && feed.isCurrent) {
      samples = withSample(samples, report, feed.receivedMs);
      progress = advanceProgress(progress, report);
      completeUser(report);
    }
    draw();
  });
  return page;
}
