// Shows the words of `areg-reconfig status`, which come with each report.

/** @import { Report } from "./types.js" */
import { el } from "./dom.js";
import { sentence } from "./format.js";
import { copyable } from "./widgets.js";

/** @type {Record<string, "good" | "warn" | "bad" | "plain">} */
const TONES = { healthy: "good", degraded: "warn", at_risk: "bad", unavailable: "bad" };

/** @param {string} health */
export const toneOf = (health) => TONES[health] ?? "plain";

/** @param {string | undefined} text */
export const linesOf = (text) => (text ?? "").split("\n").filter((line) => line.trim());

/**
 * An indented line belongs to the line above.
 * @param {string} text
 */
export const paragraphs = (text) =>
  linesOf(text).map((line) => el(line.startsWith(" ") ? "p.detail" : "p", {}, line.trim()));

/** A gateway that is cut off sees the same as if all hosts were lost, so it must not advise a rescue. */
const CUT_OFF = "No host answers this gateway. Check the hosts and the network, and run on another machine: " +
  "areg-reconfig status";

/** @param {Report} report */
export function nextStep({ next, text, hosts }) {
  const commands = [next, next?.if_gone, next?.meanwhile].flatMap((step) => step?.command || []);
  commands.sort((a, b) => b.length - a.length); // One may begin with another.
  const lines = linesOf(hosts.every((host) => host.state === "down") ? CUT_OFF : text.next).map((line) => {
    const words = line.trim().replace(/^next: /, "");
    const command = commands.find((each) => words.includes(each)) ?? /: (areg\S* [^;()]+)$/.exec(words)?.[1];
    if (!command) return el("p", {}, sentence(words));
    const [before = "", after] = words.split(command);
    return [
      before && el("p", {}, sentence(before).slice(0, -1)),
      copyable(command, "the command"),
      after && el("p", {}, after.replace(/^[;,. ]+/, "")),
    ];
  });
  return lines.length > 0 && el("section.card.next", { "data-key": "next" }, el("h2", {}, "Next step"), lines);
}

/** @param {Report["text"]} text */
export const hasWeakMap = (text) => /^map[^:]*: (at risk|unavailable)/m.test(text.map);

/** @param {Report} report */
export const isChanging = ({ changes, rebalancing }) =>
  changes.length > 0 || Boolean(rebalancing?.moving || rebalancing?.waiting || rebalancing?.held);

/**
 * The texts on the map and on the data are warnings while those have a problem, and else footnotes.
 * @param {Report} report
 */
function sortTexts(report) {
  const { text, data } = report;
  const texts = [
    ...text.warnings.split(/\n(?! )/).map((lines) =>
      ({ lines: lines.replace(/^warning: /, ""), isWarning: !lines.startsWith("note: ") })),
    ...linesOf(text.map).filter((line) => /^(\S| +warning: )/.test(line)).map((line) =>
      ({ lines: line.replace(/^ +warning: /, ""), isWarning: !/^map[^:]*: (healthy|degraded)/.test(line) })),
    { lines: text.data, isWarning: data.lost + data.lacking > 0 },
    { lines: isChanging(report) ? "" : text.rebalancing, isWarning: false },
    { lines: text.security, isWarning: false },
  ];
  return {
    warnings: texts.flatMap(({ lines, isWarning }) => (isWarning ? paragraphs(lines) : [])),
    notes: texts.flatMap(({ lines, isWarning }) => (isWarning ? [] : paragraphs(lines))),
  };
}

/** @param {Report} report */
export function warnings(report) {
  const lines = sortTexts(report).warnings;
  return lines.length > 0 && el("section.card.warnings", { "data-key": "warnings" }, el("h2", {}, "Warnings"), lines);
}

/** @param {Report} report */
export const notes = (report) =>
  el("section.notes", { "data-key": "notes", "aria-label": "More from status" }, sortTexts(report).notes);
