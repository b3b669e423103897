// Shows the words of `areg-reconfig status`, which come with each report.

/** @import { Child, Report, Step } from "./types.js" */
import { el } from "./dom.js";
import { sentence } from "./format.js";
import { copyable, facts, unbroken } from "./widgets.js";

/** @type {Record<string, "good" | "warn" | "bad" | "plain">} */
const TONES = { healthy: "good", degraded: "warn", at_risk: "bad", unavailable: "bad" };

const SHOWN_LINES_MAX = 5;

/** @param {string} health */
export const toneOf = (health) => TONES[health] ?? "plain";

/** @param {string | undefined} text */
export const linesOf = (text) => (text ?? "").split("\n").filter((line) => line.trim());

/**
 * An indented line belongs to the line above.
 * @param {string} text
 */
export const paragraphs = (text) =>
  linesOf(text).map((line) => el(line.startsWith(" ") ? "p.detail" : "p", {}, unbroken(line.trim())));

/**
 * A large cluster may have a line for each of its hosts.
 * @param {Child[]} lines
 */
export function folded(lines) {
  if (lines.length <= SHOWN_LINES_MAX + 1) return lines;
  const rest = lines.slice(SHOWN_LINES_MAX);
  return [lines.slice(0, SHOWN_LINES_MAX), el("details", {}, el("summary", {}, `${rest.length} more lines`), rest)];
}

/** A gateway that is cut off sees the same as if all hosts were lost, so it must not advise a rescue. */
const CUT_OFF = "No host answers this gateway. Check the hosts and the network, and run on another machine: " +
  "areg-reconfig status";

const FALLBACK = /\n +if that is impossible: /;
const MEANWHILE = /\n +the rebuild of .* need not wait; .*/;

/** @type {Record<string, string>} */
const DANGERS = { rescue: "A rescue can lose data.", start_over: "Starting over can lose data." };

/**
 * @param {string} line
 * @param {Step | null} next
 */
function instruction(line, next) {
  const commands = [next, next?.if_gone, next?.meanwhile].flatMap((step) => step?.command || []);
  commands.sort((a, b) => b.length - a.length); // One may begin with another.
  const words = line.trim().replace(/^next: /, "");
  const command = commands.find((each) => words.includes(each)) ?? /: (areg\S* [^;()]+)$/.exec(words)?.[1];
  if (!command) return el("p", {}, unbroken(sentence(words)));
  const [before = "", after] = words.split(command);
  return [
    before && el("p", {}, sentence(before).slice(0, -1)),
    copyable(command, "the command"),
    after && el("p", {}, after.replace(/^[;,. ]+/, "")),
  ];
}

/**
 * The command of a dangerous step comes after all that status says about it.
 * @param {string} text
 * @param {Step | undefined} step
 * @param {Step | null} next
 */
function branch(text, step, next) {
  const [first, ...further] = linesOf(text).map((line) => instruction(line, next));
  const danger = DANGERS[step?.step ?? ""];
  return danger ? [el("div.notice.bad", {}, el("strong", {}, danger)), further, first] : [first, further];
}

/** @param {Report} report */
export function nextStep(report) {
  const { next, hosts } = report;
  const isCutOff = hosts.every((host) => host.state === "down");
  const text = isCutOff ? CUT_OFF : report.text.next.trim();
  if (!text || (isChanging(report) && /^next: wait while .*$/.test(text))) return false;
  // Restarting with old directories is a branch of its own, before that of its step.
  const steps = isCutOff ? [] : [next, next?.if_gone].flatMap((step) =>
    step?.old_directories_first ? [undefined, step] : [step ?? undefined]);
  const [main, ...fallbacks] = text.replace(MEANWHILE, "").split(FALLBACK).map((part, index) =>
    branch(part, steps[index], next));
  return el("section.card.next", { "data-key": "next" },
    el("h2", {}, "Next step"),
    main,
    fallbacks.map((content, index) => el("details", { "data-key": steps[index + 1]?.step },
      el("summary", {}, "If that is impossible"), el("div", {}, content))),
    branch(MEANWHILE.exec(text)?.[0] ?? "", undefined, next));
}

/** @param {Report["text"]} text */
export const hasWeakMap = (text) => /^map[^:]*: (at risk|unavailable)/m.test(text.map);

/** @param {Report} report */
export const shardsLeft = ({ changes, rebalancing }) => Math.max(
  rebalancing ? rebalancing.moving + rebalancing.waiting : 0,
  changes.length);

/** @param {Report} report */
export const isChanging = (report) => shardsLeft(report) > 0;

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
    notes: texts.flatMap(({ lines, isWarning }) => (isWarning ? [] : lines.split(/\n(?! )/).filter(Boolean))),
  };
}

/** @param {Report} report */
export function warnings(report) {
  const lines = sortTexts(report).warnings;
  return lines.length > 0 &&
    el("section.card.warnings", { "data-key": "warnings" }, el("h2", {}, "Warnings"), folded(lines));
}

/**
 * @param {string} note like "scrub: the oldest ended 7 min ago", perhaps with indented lines
 * @returns {[string, Child]}
 */
function topic(note) {
  const [, name = "note", rest = note] = /^([^:\n]{1,20}): (.*)/s.exec(note) ?? [];
  return [sentence(name).slice(0, -1), folded(linesOf(rest).map((line) => el("p", {}, unbroken(line.trim()))))];
}

/** @param {Report} report */
export const notes = (report) => el("section", { "data-key": "notes" },
  el("h2", {}, "More from status"),
  el("div.card", {}, facts(sortTexts(report).notes.map(topic))));
