// Who may use a bucket: this user, and everybody.

/** @import { User } from "./types.js" */
import { ask, tell } from "./dialogs.js";
import { el } from "./dom.js";
import { failedWith, Failure } from "./http.js";
import { allIn, getXml, s3, textIn } from "./s3.js";
import { named, toast } from "./widgets.js";

/**
 * @typedef {{ Principal?: unknown, Action?: unknown, Resource?: unknown, Condition?: unknown }} Statement
 * @typedef {{ Statement: Statement | Statement[] }} Policy
 * @typedef {{ owner: string, publicGrants: string[], policy: Policy }} Settings
 * @typedef {{ mayAdd: boolean, mayWrite: boolean, mayManage: boolean }} Access
 */

const ANONYMOUS_NOTE = "If the gateway has a file of users, its user “anonymous” can also open a bucket. " +
  "The console cannot see that.";

/**
 * @param {string} patterns like "photos,logs-*"
 * @param {string} bucket
 */
function matches(patterns, bucket) {
  return patterns.split(",").some((pattern) =>
    new RegExp(`^${pattern.trim().replaceAll(".", "\\.").replaceAll("?", ".").replace(/\*+/g, ".*")}$`).test(bucket));
}

/**
 * @param {User} user
 * @param {string} bucket
 * @param {string} [owner]
 * @returns {Access}
 */
export function accessOf(user, bucket, owner) {
  const mayManage = user.admin || user.name === owner;
  const mayWrite = mayManage || matches(user.write, bucket);
  return { mayManage, mayWrite, mayAdd: mayWrite || matches(user.append, bucket) };
}

/**
 * @param {string} bucket
 * @param {AbortSignal} [signal]
 * @returns {Promise<Policy>}
 */
async function readPolicy(bucket, signal) {
  try {
    return JSON.parse((await s3("GET", { bucket, parameters: { policy: "" } }, { signal })).responseText);
  } catch (error) {
    if (failedWith(error, "NoSuchBucketPolicy")) return { Statement: [] };
    throw error;
  }
}

/**
 * @param {string} bucket
 * @param {AbortSignal} [signal]
 * @returns {Promise<Settings>}
 */
export async function readSettings(bucket, signal) {
  const [acl, policy] = await Promise.all([
    getXml({ bucket, parameters: { acl: "" } }, "AccessControlPolicy", signal),
    readPolicy(bucket, signal),
  ]);
  const grants = allIn(acl, "Grant").filter((grant) => textIn(grant, "URI").endsWith("/AllUsers"));
  return { owner: textIn(acl, "Owner > ID"), publicGrants: grants.map((grant) => textIn(grant, "Permission")), policy };
}

/** @param {Settings} settings */
const statementsOf = (settings) => [settings.policy.Statement].flat();

/** @param {Statement} statement */
const isForEverybody = (statement) => JSON.stringify(statement.Principal ?? "").includes('"*"');

/**
 * Whether it allows just what "Make public" allows.
 * @param {Statement} statement
 * @param {string} bucket
 */
const isPlainDownload = ({ Action, Resource, Condition }, bucket) =>
  !Condition && String(Action) === "s3:GetObject" && String(Resource) === `arn:aws:s3:::${bucket}/*`;

/** @param {Settings} settings */
export const isPublic = (settings) => settings.publicGrants.length > 0 || statementsOf(settings).some(isForEverybody);

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
export const hasPublicDownloads = (bucket, settings) =>
  statementsOf(settings).some((statement) => isForEverybody(statement) && isPlainDownload(statement, bucket));

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
function openings(bucket, settings) {
  const { publicGrants } = settings;
  return el("ul", {},
    statementsOf(settings).filter(isForEverybody).map((statement) => el("li", {},
      isPlainDownload(statement, bucket)
        ? "The policy lets anybody download every object whose name they know."
        : ["The policy has this statement for everybody:", el("pre", {}, JSON.stringify(statement))])),
    publicGrants.length > 0 && el("li", {},
      "The bucket's ACL lets anybody list all names, and download the objects that have a public ACL.",
      publicGrants.includes("WRITE") && el("strong", {}, " Anybody can also write and delete objects.")));
}

/**
 * S3 has no conditional write of a policy, so look at it once more just before.
 * @param {string} bucket
 * @param {Settings} shown
 * @param {Statement[]} statements
 */
async function writePolicy(bucket, shown, statements) {
  if (JSON.stringify(await readPolicy(bucket)) !== JSON.stringify(shown.policy)) {
    throw new Failure("stale", "The policy has changed meanwhile. Close this dialog, and look at it again.");
  }
  const target = { bucket, parameters: { policy: "" } };
  const body = JSON.stringify({ Version: "2012-10-17", ...shown.policy, Statement: statements });
  await (statements.length ? s3("PUT", target, { body }) : s3("DELETE", target));
}

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
function makePublic(bucket, settings) {
  const statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${bucket}/*` };
  return ask({
    title: "Make this bucket public?",
    body: [
      el("p", {}, "Anybody who reaches S3 can then download every object of ", named(bucket),
        " whose name they know, also later uploads. They cannot list, write or delete."),
      statementsOf(settings).length > 0 && el("p", {}, "The present statements of the bucket's policy stay."),
      el("p.hint", {}, ANONYMOUS_NOTE),
    ],
    action: "Make public",
    isDestructive: true,
    run: () => writePolicy(bucket, settings, [...statementsOf(settings), statement]),
  });
}

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
function makePrivate(bucket, settings) {
  const kept = statementsOf(settings).filter((statement) => !isForEverybody(statement));
  return ask({
    title: "Make this bucket private?",
    body: [
      el("p", {}, "This removes the following from ", named(bucket), ":"),
      openings(bucket, settings),
      el("p", {}, "Statements for named users stay, and shared links work until they expire."),
      el("p.hint", {}, ANONYMOUS_NOTE),
    ],
    action: "Make private",
    isDestructive: true,
    async run() {
      if (statementsOf(settings).some(isForEverybody)) await writePolicy(bucket, settings, kept);
      if (settings.publicGrants.length) await s3("PUT", { bucket, parameters: { acl: "", "x-amz-acl": "private" } });
    },
  });
}

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
export async function togglePublic(bucket, settings) {
  const [change, result] = isPublic(settings) ? [makePrivate, "private"] : [makePublic, "public"];
  if (await change(bucket, settings)) toast("The bucket ", named(bucket), ` is ${result} now.`);
}

/**
 * @param {string} bucket
 * @param {Settings} settings
 */
export const showOpenings = (bucket, settings) => tell("What is public", openings(bucket, settings));
