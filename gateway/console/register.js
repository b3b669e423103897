// Reads and writes one key, and never overwrites a value that the user has not seen.

/** @import { Stat } from "./types.js" */
import { get, post, request } from "./api.js";
import { failedWith, Failure } from "./http.js";

/** @typedef {{ pool: string, key: string }} Address */

const SILENCE_MS = 30_000;
const KINDS = new Map([
  ["que", "a queue"],
  ["lck", "a lock"],
  ["log", "a part of a log"],
  ["fnc", "a fenced value"],
  ["enc", "an encrypted value"],
  ["rpl", "the reply of a transaction"],
]);

/**
 * The kind of a value that only areg's own calls may write. It begins with "areg", three letters and a version.
 * @param {Uint8Array} bytes
 */
export function kindOf(bytes) {
  const head = String.fromCharCode(...bytes.subarray(0, 7));
  return head.startsWith("areg") && (bytes[7] ?? 0xff) < 9 ? KINDS.get(head.slice(4)) : undefined;
}

/**
 * @param {Address} address
 * @param {AbortSignal} signal
 */
export async function readValue(address, signal) {
  const reply = await request("GET", "kv", { query: address, signal }).catch((error) => {
    if (!failedWith(error, "not_found")) throw error;
    throw new Failure("not_found", "This key does not exist. It may have expired, or somebody has deleted it.");
  });
  const ttl = reply.getResponseHeader("Areg-TTL-Ms");
  return {
    bytes: new Uint8Array(/** @type {ArrayBuffer} */ (reply.response)),
    tag: (reply.getResponseHeader("ETag") ?? "").replace(/^W\/|"/g, ""),
    ttlMs: ttl === null ? undefined : Number(ttl),
  };
}

/**
 * @param {Address} address
 * @returns {Promise<Stat | undefined>}
 */
export async function stat(address) {
  try {
    return await get("stat", { query: address });
  } catch (error) {
    if (failedWith(error, "not_found")) return undefined;
    throw error;
  }
}

/** @param {string | undefined} tag */
function conflict(tag) {
  return new Failure("stale", tag
    ? "The value has changed or is gone since you opened it, so nothing was written. Reload to see it."
    : "This key exists already, so nothing was written. Open the key to edit it.");
}

/**
 * A plain pool has no conditions. There, only a look just before the write protects the writes of others.
 * @param {"kv" | "delete"} route
 * @param {Address & { ttl?: string }} query
 * @param {string | undefined} tag that the key must have; without it, the key must be new
 * @param {XMLHttpRequestBodyInit} [body]
 */
export async function writeIf(route, query, tag, body) {
  const options = { query, body, silenceMs: SILENCE_MS };
  try {
    await post(route, { ...options, headers: tag ? { "If-Match": `"${tag}"` } : { "If-None-Match": "*" } });
  } catch (error) {
    if (failedWith(error, "stale")) throw conflict(tag);
    if (!failedWith(error, "invalid") || !String(error).includes("no compare-and-set")) throw error;
    if ((await stat({ pool: query.pool, key: query.key }))?.tag !== tag) throw conflict(tag);
    await post(route, options);
  }
}
