// Numbers and times as text.

const NONE = "–";

/** @param {number} number */
const rounded = (number) => String(Number(number.toFixed(number < 100 ? 1 : 0)));

/** @param {number | null | undefined} bytes */
export function size(bytes) {
  if (typeof bytes !== "number") return NONE;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${rounded(bytes / 1024 ** power)} ${units[power]}`;
}

/** @param {number | null} number */
export const count = (number) => (number === null ? NONE : Math.round(number).toLocaleString("en"));

/**
 * @param {number} number
 * @param {string} noun
 */
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** @param {number} ratio */
export const percent = (ratio) => `${Math.floor(100 * ratio)}%`;

/** @param {number | null} us */
export function latency(us) {
  if (us === null) return NONE;
  return us < 1000 ? `${Math.round(us)} µs` : us < 1e6 ? `${rounded(us / 1000)} ms` : `${rounded(us / 1e6)} s`;
}

/**
 * @param {number} ms
 * @returns {[number, string]}
 */
function inUnit(ms) {
  const units = { d: 86_400_000, h: 3_600_000, m: 60_000 };
  const [unit, unitMs] = Object.entries(units).find(([, each]) => ms >= 2 * each) ?? ["s", 1000];
  return [ms / unitMs, unit];
}

/**
 * In the spelling of the API, like "2.5h".
 * @param {number} ms
 */
export function duration(ms) {
  const [number, unit] = inUnit(ms);
  return rounded(number) + unit;
}

/**
 * For reading, like "58 min".
 * @param {number} ms
 */
export function period(ms) {
  const [number, unit] = inUnit(ms);
  return `${count(number)} ${{ m: "min", d: "days" }[unit] ?? unit}`;
}

/** @param {number} ms since 1970 */
export const clock = (ms) => new Date(ms).toLocaleTimeString("en-GB");

/** @param {number} ms since 1970 */
export const date = (ms) => new Date(ms).toLocaleString("sv", { dateStyle: "short", timeStyle: "short" });

/**
 * A message of a program, as a sentence.
 * @param {string} text
 */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.?]$/.test(text) ? "" : ".");

/**
 * @param {string[]} names
 * @param {number} shownMax
 */
export function some(names, shownMax = 8) {
  const rest = names.length - shownMax;
  return names.slice(0, shownMax).join(", ") + (rest > 0 ? ` and ${count(rest)} more` : "");
}
