// The state of hosts, in words.

/** @import { Host } from "./types.js" */
import { plural, some } from "./format.js";

const NEARLY_FULL = 0.8; // as in areg-reconfig status
export const { compare } = new Intl.Collator("en", { numeric: true });

/**
 * @param {Host[]} hosts
 * @param {(host: Host) => string} nameOf
 */
export function groupBy(hosts, nameOf) {
  /** @type {Map<string, Host[]>} */
  const groups = new Map();
  for (const host of hosts) groups.set(nameOf(host), [...(groups.get(nameOf(host)) ?? []), host]);
  return [...groups].sort(([a], [b]) => compare(a, b));
}

/** @param {Host} host */
export const fillOf = ({ used_bytes: used, free_bytes: free }) =>
  used === null || free === null ? null : used / Math.max(used + free, 1);

/**
 * A full host keeps a reserve, so its fill may be far below 100%.
 * @param {Host} host
 */
export const isFull = (host) => host.text.includes(", full");

/** @param {Host} host */
export const isNearlyFull = (host) => !isFull(host) && (fillOf(host) ?? 0) >= NEARLY_FULL;

/** @param {Host} host */
export const stateOf = (host) => host.text + (isNearlyFull(host) ? ", nearly full" : "");

/** @param {Host} host that is up */
export const problemOf = (host) => stateOf(host).replace(", sync none", "").replace(/^up, /, "");

/** @param {Host[]} hosts */
const idsOf = (hosts) => hosts.map((host) => host.id);

/**
 * The hosts that do not serve. A rack or a machine stands for its hosts if all of them are absent.
 * @param {Host[]} hosts
 */
export function absentees(hosts) {
  const absent = new Set(hosts.filter((host) => host.state !== "up"));
  const places = /** @type {const} */ (["rack", "machine"]).flatMap((level) =>
    groupBy(hosts, (host) => host[level]).flatMap(([name, members]) => {
      if (!name || !members.every((host) => absent.has(host))) return [];
      for (const host of members) absent.delete(host);
      return `${level} ${name} (${some(idsOf(members), 4)})`;
    }));
  return some([...places, ...idsOf([...absent])]);
}

/** @param {Host[]} hosts */
export function hostsInWords(hosts) {
  const up = hosts.filter((host) => host.state === "up");
  const presence = up.length < hosts.length
    ? `${up.length} of ${plural(hosts.length, "host")} up; not serving: ${absentees(hosts)}.`
    : up.length === 1 ? "Its host is up." : `All ${up.length} hosts are up.`;
  const problems = groupBy(up.filter((host) => host.notable), problemOf).map(([problem, members]) =>
    `${some(idsOf(members), 4)} (${problem})`);
  return problems.length ? `${presence} Up with a problem: ${some(problems, 3)}.` : presence;
}
