// The space, and the rates and latencies since the page was opened.

/** @import { Figure, Host, Report } from "./types.js" */
import { fillOf, isFull, isNearlyFull } from "./cluster-hosts.js";
import { fillBar } from "./cluster-picture.js";
import { el, svg } from "./dom.js";
import { count, latency, percent, period, size } from "./format.js";

const SPAN_MS = 120_000;
const GAP_MS = 6000;
const WIDTH = 120;
const HEIGHT = 28;
const HEADROOM = 1.2;

/** @typedef {{ timeMs: number, values: (number | null)[] }} Sample one value for each of RATES */

/**
 * @param {(values: number[]) => number} combine
 * @param {Figure[]} figures
 */
function across(combine, ...figures) {
  return (/** @type {Host[]} */ hosts) => {
    const values = hosts.flatMap((host) => figures.flatMap((figure) => host[figure] ?? []));
    return values.length ? combine(values) : null;
  };
}

const sum = (/** @type {number[]} */ values) => values.reduce((a, b) => a + b);
const worst = (/** @type {number[]} */ values) => Math.max(...values);
const traffic = (/** @type {number | null} */ bytes) => size(bytes) + (bytes === null ? "" : "/s");

// A line is scaled to at least `scaleMin`, so the noise of an idle cluster stays flat.
const RATES = [
  { title: "Reads/s", hint: "at the hosts", read: across(sum, "gets_per_s"), show: count, scaleMin: 100 },
  { title: "Writes/s", hint: "at the hosts", read: across(sum, "puts_per_s"), show: count, scaleMin: 100 },
  {
    title: "Network",
    hint: "in + out",
    read: across(sum, "bytes_in_per_s", "bytes_out_per_s"),
    show: traffic,
    scaleMin: 2 ** 20,
  },
  { title: "Read p99", hint: "worst host", read: across(worst, "get_p99_us"), show: latency, scaleMin: 5000 },
  { title: "Write p99", hint: "worst host", read: across(worst, "put_p99_us"), show: latency, scaleMin: 5000 },
];

/**
 * @param {Sample[]} samples
 * @param {Report} report
 * @param {number} timeMs
 */
export function withSample(samples, report, timeMs) {
  const values = RATES.map((rate) => rate.read(report.hosts));
  return [...samples.filter((sample) => sample.timeMs >= timeMs - SPAN_MS), { timeMs, values }];
}

/** @param {Sample[]} samples */
const spanOf = (samples) => Math.max((samples.at(-1)?.timeMs ?? 0) - (samples[0]?.timeMs ?? 0), SPAN_MS / 6);

/**
 * @param {Sample[]} samples
 * @param {number} index
 */
function peakOf(samples, index) {
  const values = samples.flatMap((sample) => sample.values[index] ?? []);
  return values.length ? worst(values) : null;
}

/**
 * The line has a gap wherever reports are missing.
 * @param {Sample[]} samples
 * @param {number} index
 * @param {number} scaleMin
 */
function sparkline(samples, index, scaleMin) {
  const top = HEADROOM * Math.max(scaleMin, peakOf(samples, index) ?? 0);
  const endMs = samples.at(-1)?.timeMs ?? 0;
  const spanMs = spanOf(samples);
  let lastMs = 0;
  const steps = samples.map(({ timeMs, values }) => {
    const value = values[index];
    if (typeof value !== "number") return "";
    const point = `${(WIDTH * (1 - (endMs - timeMs) / spanMs)).toFixed(1)} ${(HEIGHT * (1 - value / top)).toFixed(1)}`;
    const step = timeMs - lastMs > GAP_MS ? `M${point}h0` : `L${point}`;
    lastMs = timeMs;
    return step;
  });
  const frame = { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" };
  return svg("svg", { class: "sparkline", ...frame }, svg("path", { d: steps.join("") }));
}

/**
 * The fullest disk stops writes first, however empty the others are.
 * @param {Report} report
 * @param {boolean} isCurrent
 */
function space({ capacity, hosts }, isCurrent) {
  const rank = (/** @type {Host} */ host) => Number(isFull(host)) + (fillOf(host) ?? 0);
  const [host] = hosts.filter((each) => isCurrent && fillOf(each) !== null).sort((a, b) => rank(b) - rank(a));
  const { used_bytes: used, free_bytes: free } = capacity;
  return el("div", {},
    el("h3", {}, "Fullest disk ", el("small", {}, host?.id)),
    el("strong", {}, !host ? size(null) : isFull(host) ? "full" : percent(fillOf(host) ?? 0)),
    host && [isNearlyFull(host) && " nearly full", fillBar(host)],
    host && el("small", {}, `all: ${size(used)} of ${size(used + free)}`));
}

/**
 * @param {Report} report
 * @param {Sample[]} samples
 * @param {boolean} isCurrent
 */
export function rates(report, samples, isCurrent) {
  const latest = isCurrent ? samples.at(-1)?.values : undefined;
  return el("section.card.rates", { "data-key": "rates", "aria-label": "Space, rates and latency" },
    space(report, isCurrent),
    RATES.map(({ title, hint, show, scaleMin }, index) => el("div", {},
      el("h3", {}, `${title} `, el("small", {}, hint)),
      el("strong", {}, show(latest?.[index] ?? null)),
      sparkline(samples, index, scaleMin),
      el("small", {}, `peak ${show(peakOf(samples, index))}`))),
    el("p.hint", {}, `The lines show the last ${period(spanOf(samples))}. They count requests at the hosts: several ` +
      "for each operation of a client, and background work."));
}
