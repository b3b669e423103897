// Requests to the gateway's API, and the meaning of their failures.

/** @import { Query } from "./types.js" */
/** @import { Transfer } from "./http.js" */
import { sentence } from "./format.js";
import { Failure, send, unknownOutcome } from "./http.js";
import { queryString } from "./routes.js";
import { session, setSession } from "./session.js";

/**
 * @typedef {object} Call
 * @property {Query} [query]
 * @property {string} [token] instead of the session's
 * @property {boolean} [isHarmless] a POST that changes nothing
 * @typedef {Call & Transfer} Options
 */

/** @type {Record<string, string>} */
const ADVICE = {
  denied: "Ask an admin for this right.",
  unavailable: "Try again in a moment.",
  full: "Free some space, and try again.",
};

/** @param {XMLHttpRequest} reply */
function parse(reply) {
  try {
    return JSON.parse(new TextDecoder().decode(reply.response));
  } catch {
    return undefined;
  }
}

/**
 * @param {XMLHttpRequest} reply
 * @param {{ isWrite: boolean }} request
 */
function failureOf(reply, { isWrite }) {
  const code = reply.getResponseHeader("Areg-Error");
  if (!code) {
    const cause = `The gateway did not answer${reply.status ? ` (HTTP status ${reply.status})` : ""}.`;
    if (isWrite) return unknownOutcome(cause);
    return new Failure("no_answer", `${cause} Check that it runs, and that your network reaches it.`);
  }
  const words = parse(reply)?.message ?? code;
  const message = sentence(words.replace(/; GET \/v1\/me .*/, "").replace(/^ttl is/, "the time to live must be"));
  if (code === "unknown") return unknownOutcome(message);
  // The gateway's own keys can be denied, too. No right of a user helps then.
  const needsAdvice = code === "denied" ? message.startsWith("The user ") : !/try again/i.test(message);
  const advice = needsAdvice && ADVICE[code];
  return new Failure(code, [message, isWrite && "Nothing was changed.", advice].filter(Boolean).join(" "));
}

/**
 * @param {"GET" | "POST"} method
 * @param {string} route
 * @param {Options} options
 */
export async function request(method, route, { query = {}, token = session?.token, isHarmless, ...transfer }) {
  const headers = { ...transfer.headers, Authorization: `Bearer ${token}` };
  const url = `v1/${route}${queryString(query)}`;
  const reply = await send(method, url, { ...transfer, headers, responseType: "arraybuffer" });
  if (reply.status === 200) return reply;
  const failure = failureOf(reply, { isWrite: method === "POST" && !isHarmless });
  if (failure.code === "unauthorized" && session && token === session.token) {
    setSession(null, "You were logged out, because your token was revoked. Log in with another token.");
  }
  throw failure;
}

/**
 * @param {string} route
 * @param {Options} options
 */
export async function get(route, options = {}) {
  const reply = await request("GET", route, options);
  const result = parse(reply);
  if (!result) throw failureOf(reply, { isWrite: false });
  return result;
}

/**
 * Every write is a POST, because proxies repeat a PUT or a DELETE.
 * @param {string} route
 * @param {Options} options
 */
export async function post(route, options = {}) {
  const reply = await request("POST", route, options);
  const result = parse(reply);
  if (!result) throw failureOf(reply, { isWrite: !options.isHarmless });
  return result;
}
