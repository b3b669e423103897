// The shell: it shows the login, or the navigation and the page of the present address.

/** @import { Child, User, Visit } from "./types.js" */
import { bucketsPage } from "./buckets.js";
import { clusterPage } from "./cluster.js";
import { closeDialogs } from "./dialogs.js";
import { byId, el, patch, replace } from "./dom.js";
import { keysPage } from "./keys.js";
import { loginPage, refreshUser } from "./login.js";
import { currentRoute, link, reopen, rewrite, setTitle } from "./routes.js";
import { session, setSession, watchSession } from "./session.js";
import { dropUploads } from "./uploads.js";
import { usersPage } from "./users.js";
import { button, empty, heading, toastFailure } from "./widgets.js";

/** @type {{ path: string, title: string, isFor: (user: User) => boolean, render: (visit: Visit) => Child }[]} */
const PAGES = [
  { path: "cluster", title: "Cluster", render: clusterPage, isFor: (user) => user.admin },
  { path: "buckets", title: "Buckets", render: bucketsPage, isFor: hasBuckets },
  { path: "keys", title: "Keys", render: keysPage, isFor: (user) => user.admin || user.rights.length > 0 },
  { path: "users", title: "Users", render: usersPage, isFor: (user) => user.admin },
];

let leaving = new AbortController();
/** The token and the rights with which the present page was opened. */
let shownFor = "";

/** @param {User} user */
function hasBuckets(user) {
  return user.admin || user.create_buckets || Boolean(user.read || user.append || user.write);
}

function authority() {
  if (!session) return "";
  const { admin, create_buckets, read, append, write, rights } = session.user;
  return JSON.stringify([session.token, admin || [create_buckets, read, append, write, rights]]);
}

function logOut() {
  rewrite(link("")); // The next user may have no rights for this page.
  setSession(null);
}

function showHeader() {
  const user = session?.user;
  const [current] = currentRoute().path;
  patch(byId("pages"), PAGES.map(({ path, title, isFor }) =>
    user && isFor(user) && el("a", { href: link(path), "aria-current": path === current && "page" }, title)));
  patch(byId("account"), user && [
    el("span", {}, user.name),
    button("Log out", logOut, { class: "quiet" }),
  ]);
}

/** @param {User} user */
function pageFor(user) {
  const home = PAGES.find((page) => page.isFor(user));
  if (!currentRoute().path.length && home) rewrite(link(home.path));
  const { path, query } = currentRoute();
  const page = PAGES.find((each) => each.path === path[0]);
  setTitle(page?.title ?? "Console");
  // A user may also own a bucket, or be named in its policy. Its rights show neither.
  if (page && (page.isFor(user) || page.path === "buckets")) {
    return page.render({ path: path.slice(1), query, user, signal: leaving.signal });
  }
  if (!page && home) return [heading("No such page"), empty("Check the link, or choose a page above.")];
  return [heading("No access"), empty(`The user ${user.name} has no rights for this page. Ask an admin for them.`)];
}

function showPage(reason = "") {
  leaving.abort();
  leaving = new AbortController();
  shownFor = authority();
  closeDialogs();
  const main = byId("main");
  const fieldName = document.activeElement?.getAttribute("name"); // A field that opens a page keeps the focus.
  replace(main, session ? pageFor(session.user) : loginPage(reason));
  showHeader();
  scrollTo(0, 0);
  const field = fieldName ? main.querySelector(`[name="${fieldName}"]`) : null;
  const start = /** @type {HTMLElement | null} */ (field ?? main.querySelector(session ? "h1" : "input"));
  start?.focus({ preventScroll: true });
}

watchSession((reason) => {
  if (!session) {
    dropUploads();
    replace(byId("toasts"));
  }
  if (authority() === shownFor) showHeader();
  else showPage(reason);
});
addEventListener("hashchange", () => {
  showPage();
  void refreshUser();
});
byId("pages").addEventListener("click", ({ target }) => {
  if (target instanceof HTMLAnchorElement && target.hash === location.hash) reopen();
});
document.addEventListener("visibilitychange", () => document.hidden || refreshUser());
addEventListener("unhandledrejection", (event) => toastFailure(event.reason));
// A file that is dropped beside its target would replace the console.
for (const type of /** @type {const} */ (["dragover", "drop"])) {
  addEventListener(type, (event) => event.dataTransfer?.types.includes("Files") && event.preventDefault());
}
showPage();
void refreshUser();
