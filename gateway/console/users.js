// The page of the users.

/** @import { Child, NewKey, Rights, User, Visit } from "./types.js" */
import { get, post } from "./api.js";
import { ask, tell } from "./dialogs.js";
import { el } from "./dom.js";
import { date } from "./format.js";
import { Failure } from "./http.js";
import { refreshUser } from "./login.js";
import { describeRights, NO_RIGHTS, rightsForm } from "./rights.js";
import { session } from "./session.js";
import { button, copyable, field, heading, loader, named, rowButton, table, toast, VERBATIM } from "./widgets.js";

const KEYS_MAX = 2;
const WAY_BACK = "Only another admin, or the command areg-gateway user, can let you in again.";

/** @param {User} user */
const isMe = (user) => user.name === session?.user.name;

/** @param {string} text */
const warning = (text) => el("div.notice.warn", { role: "alert" }, el("p", {}, text));

/**
 * @param {string} action
 * @param {string} name a parameter, because browsers would resolve the name ".." in a path
 * @param {{ body?: string, access_key?: string }} details
 */
const change = (action, name, { body, access_key } = {}) =>
  post(`user/${action}`, { query: { name, access_key }, body });

/** @param {NewKey} key */
function showSecrets({ name, token, access_key, secret_key }) {
  const secret = (/** @type {string} */ label, /** @type {string} */ text) =>
    el("div.field", {}, el("h3", {}, label), copyable(text, `the ${label.toLowerCase()}`));
  tell(`The new access key of ${name}`,
    warning("Copy these now. The token and the secret key are never shown again."),
    secret("Token", token),
    secret("Access key", access_key),
    secret("Secret key", secret_key),
    el("p.hint", {}, "The token is for the API and this console. The access key and the secret key are for S3."));
}

/**
 * @param {string} title
 * @param {Child} body
 * @param {string} action
 * @param {() => Promise<NewKey>} create
 */
async function askForKey(title, body, action, create) {
  /** @type {NewKey | undefined} */
  let key;
  await ask({ title, body, action, run: async () => (key = await create()) });
  if (key) showSecrets(key);
}

function addUser() {
  const name = el("input", { required: true, maxlength: 32, ...VERBATIM });
  const rights = rightsForm(NO_RIGHTS);
  const body = [field("Name", name, "Letters, digits, and . _ - @"), rights.node];
  return askForKey("Add a user", body, "Add", () =>
    change("add", name.value.trim(), { body: JSON.stringify(rights.read()) }));
}

/** @param {User} user */
function rotate(user) {
  const body = el("p", {}, "This gives ", named(user.name), " a new access key, with a new token. ",
    user.keys.length > 0 && "The present one keeps working; revoke it once nothing uses it.");
  return askForKey("Rotate the access key", body, "Create access key", () => change("rotate", user.name));
}

/** @param {string} name */
async function readUser(name) {
  /** @type {{ users: User[] }} */
  const { users } = await get("users");
  const user = users.find((each) => each.name === name);
  if (!user) throw new Failure("not_found", `The user ${name} does not exist any more.`);
  return user;
}

/**
 * Saving replaces all rights, so it must not bring back those that somebody has withdrawn meanwhile.
 * @param {User} shown
 * @param {Rights} rights
 */
async function saveRights(shown, rights) {
  const withoutKeys = (/** @type {User} */ user) => JSON.stringify({ ...user, keys: [] });
  if (withoutKeys(await readUser(shown.name)) !== withoutKeys(shown)) {
    throw new Failure("stale", "The rights have changed meanwhile. Close this dialog, and open it again.");
  }
  await change("set", shown.name, { body: JSON.stringify(rights) });
}

/** @param {string} name */
async function editRights(name) {
  const user = await readUser(name);
  const rights = rightsForm(user);
  const isDone = await ask({
    title: `Rights of ${user.name}`,
    body: [isMe(user) && warning(`This is you. Without “Admin”, you lose this page. ${WAY_BACK}`), rights.node],
    action: "Save",
    run: () => saveRights(user, rights.read()),
  });
  if (isDone) toast("Saved the rights of ", named(user.name), ".");
}

/**
 * @param {User} user
 * @param {string} access_key
 */
async function revoke(user, access_key) {
  const isLast = user.keys.length === 1;
  const isDone = await ask({
    title: "Revoke this access key?",
    body: [
      el("p", {}, "This revokes the access key ", named(access_key), " of ", named(user.name),
        ". Its token, its secret key and its shared links stop working within a second.",
        isLast && " The user has no other access key."),
      isMe(user) && warning(isLast
        ? `This is your only access key, so you will lock yourself out. ${WAY_BACK}`
        : "This is your own access key. If you have logged in with it, you will need the token of the other one."),
    ],
    action: "Revoke access key",
    isDestructive: true,
    run: () => change("revoke", user.name, { access_key }),
  });
  if (isDone) toast("Revoked the access key ", named(access_key), ".");
}

/** @param {User} user */
async function remove(user) {
  const isDone = await ask({
    title: "Delete this user?",
    body: [
      el("p", {}, "This deletes the user ", named(user.name), " with its rights and access keys. ",
        "Its data stays, and a new user of this name would own its buckets."),
      isMe(user) && warning(`This is you, so you will lock yourself out. ${WAY_BACK}`),
    ],
    action: "Delete user",
    isDestructive: true,
    run: () => change("delete", user.name),
  });
  if (isDone) toast("Deleted the user ", named(user.name), ".");
}

/**
 * @param {User} user
 * @param {() => void} reload
 */
function userRow(user, reload) {
  const keys = user.keys.map(({ access_key, created_s }) => el("div.key", { "data-key": access_key },
    el("span", {}, el("code", {}, access_key), el("small", {}, date(1000 * created_s))),
    rowButton("Revoke", access_key, () => revoke(user, access_key).then(reload))));
  const actions = [
    rowButton("Edit rights", user.name, () => editRights(user.name).then(reload)),
    user.keys.length < KEYS_MAX && rowButton("Rotate", user.name, () => rotate(user).then(reload)),
    rowButton("Delete", user.name, () => remove(user).then(reload)),
  ];
  const name = [el("strong", {}, user.name), isMe(user) && el("small", {}, " you")];
  const limit = keys.length >= KEYS_MAX && el("p.hint", {}, "Two is the limit. To rotate, first revoke one.");
  return { key: user.name, cells: [name, describeRights(user), keys.length ? [keys, limit] : "none", actions] };
}

/** @param {Visit} visit */
export function usersPage({ signal }) {
  const list = loader(signal, async (loading) => {
    /** @type {[{ users: User[] }, unknown]} */
    const [{ users }] = await Promise.all([get("users", { signal: loading }), refreshUser()]);
    return table("users", ["Name", "Rights", "Access keys", "Actions"], users.map((user) => userRow(user, reload)));
  });

  function reload() {
    list.reload();
  }

  return [heading("Users", button("Add user", () => addUser().then(reload), { class: "primary" })), list.node];
}
