// Follows the cluster's reports while the page is visible, and decides whether the last one is still current.

/** @import { Report } from "./types.js" */
import { get } from "./api.js";
import { messageOf } from "./http.js";

const CURRENT_MS = 4900; // A report comes every 2 s, and after about 4 s when hosts begin to hang.
const ANSWER_MS = 12_000;
const RETRY_MS = 1000;
const TICK_MS = 100;

/**
 * @typedef {object} Feed
 * @property {Report} [report] the last one
 * @property {number} receivedMs
 * @property {boolean} isCurrent
 * @property {string} trouble why the report is not current; empty while the first answer is awaited
 */

/**
 * @param {AbortSignal} pageSignal
 * @param {(feed: Feed) => void} onChange
 */
export function followCluster(pageSignal, onChange) {
  /** @type {Feed} */
  let feed = { receivedMs: 0, isCurrent: false, trouble: "" };
  let polling = new AbortController();
  let heardMs = 0;
  let tickMs = Date.now();

  /** @param {Partial<Feed>} change */
  function publish(change) {
    feed = { ...feed, ...change };
    onChange(feed);
  }

  /** @param {AbortSignal} signal */
  async function poll(signal) {
    while (!signal.aborted) {
      const askedMs = Date.now();
      try {
        const query = { wait: feed.isCurrent || feed.trouble ? "10s" : undefined };
        const report = await get("cluster", { query, signal, silenceMs: ANSWER_MS });
        if (Date.now() - askedMs > ANSWER_MS) continue; // This answer has waited while the computer slept.
        heardMs = Date.now();
        publish({ report, receivedMs: heardMs, isCurrent: true, trouble: "" });
      } catch (error) {
        if (signal.aborted) return;
        publish({ isCurrent: false, trouble: messageOf(error) });
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  function restart() {
    polling.abort();
    polling = new AbortController();
    heardMs = Date.now();
    publish({ isCurrent: false, trouble: "" });
    if (!document.hidden) void poll(polling.signal);
  }

  // Timers stand still while a computer sleeps, but the wall clock does not.
  function tick() {
    const hasSlept = Math.abs(Date.now() - tickMs) > CURRENT_MS;
    tickMs = Date.now();
    if (document.hidden) return;
    if (hasSlept) restart();
    else if (!feed.trouble && tickMs - heardMs > CURRENT_MS) {
      publish({ isCurrent: false, trouble: "The gateway has sent no report for 5 seconds. It or the hosts may hang." });
    }
  }

  const ticker = setInterval(tick, TICK_MS);
  document.addEventListener("visibilitychange", restart, { signal: pageSignal });
  pageSignal.addEventListener("abort", () => {
    clearInterval(ticker);
    polling.abort();
  });
  restart();
}
