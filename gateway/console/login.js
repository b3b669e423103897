// The login page.

/** @import { Report, User } from "./types.js" */
import { get } from "./api.js";
import { el, replace } from "./dom.js";
import { failedWith, Failure, messageOf } from "./http.js";
import { NO_RIGHTS } from "./rights.js";
import { setTitle } from "./routes.js";
import { session, setSession } from "./session.js";
import { field, problem } from "./widgets.js";

const PATIENCE_MS = 1000;

/** Stands in until the cluster can tell the name. */
const SOME_ADMIN = { ...NO_RIGHTS, admin: true, name: "", keys: [] };

/**
 * Without a quorum, only the cluster's report is served, and only to admins. So that report proves an admin, too.
 * @param {string} token
 * @returns {Promise<User>}
 */
async function identify(token) {
  if (!/^[!-~]+$/.test(token)) throw new Failure("unauthorized", "This is no token. Check what you have copied.");
  const me = get("me", { token });
  const isQuick = await Promise.race([
    me.then(() => true, (error) => !failedWith(error, "unavailable")),
    new Promise((resolve) => setTimeout(resolve, PATIENCE_MS, false)),
  ]);
  if (isQuick) return me;
  return Promise.any([me, get("cluster", { token }).then(() => SOME_ADMIN)]).catch(() => me);
}

/** Learn of changed rights, and of a revoked token. */
export async function refreshUser() {
  const before = session;
  if (!before) return;
  const user = await get("me").catch(() => before.user); // Each page reports its own failures.
  if (session === before && JSON.stringify(user) !== JSON.stringify(before.user)) setSession({ ...before, user });
}

/**
 * After a login in an outage, fetch the user's name once the users can be read.
 * @param {Report} report
 */
export function completeUser({ pools, users_pool }) {
  const isReadable = pools.some((pool) => pool.name === users_pool && pool.read_tolerance >= 0);
  if (isReadable && !session?.user.name) void refreshUser();
}

/** @param {string} reason why the last login has ended */
export function loginPage(reason) {
  const input = el("input", { type: "password", required: true, autocomplete: "current-password" });
  const outcome = el("div", {}, reason && problem(new Failure("unauthorized", reason)));

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    const token = /AREG_TOKEN=["']?([^\s"';]+)/.exec(input.value)?.[1] ?? input.value.trim();
    replace(outcome, el("p.hint", { role: "status" }, "Checking the token…"));
    try {
      setSession({ token, user: await identify(token) });
    } catch (error) {
      const isUnknown = failedWith(error, "unauthorized") && messageOf(error).includes("unknown or revoked");
      const advised = new Failure("unauthorized", `${messageOf(error)} Check that you copied all of the token.`);
      replace(outcome, problem(isUnknown ? advised : error));
      input.select();
    }
  }

  setTitle("Log in");
  return el("form.card.login", { onsubmit },
    el("h1", {}, "Log in"),
    field("Token", input, "It is kept only in this tab."),
    outcome,
    el("button.primary", {}, "Log in"),
    el("p.hint", {}, "No token? An admin makes one on the page Users, or with ",
      el("code", {}, "areg-gateway user add"), "."));
}
