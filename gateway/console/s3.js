// Requests to S3. The API signs each URL with the user's key, so the page never has a secret of S3.

/** @import { Transfer } from "./http.js" */
import { post } from "./api.js";
import { percentDecode } from "./bytes.js";
import { Failure, send, unknownOutcome } from "./http.js";

/** @typedef {{ bucket?: string, key?: string, parameters?: Record<string, string | undefined> }} Target */
/** @typedef {{ key: string, bytes: number, modifiedMs: number }} ObjectEntry */

/** The reply to HEAD has no body that could name its error. */
const ERRORS_BY_STATUS = new Map([
  [403, { code: "AccessDenied", message: "" }],
  [404, { code: "NoSuchKey", message: "This object does not exist. Somebody may have deleted it." }],
  [500, { code: "InternalError", message: "The gateway cannot read this object. Its log says why." }],
  [503, { code: "SlowDown", message: "The cluster is unavailable or busy; try again." }],
]);

/**
 * @param {ParentNode | null} parent
 * @param {string} selector
 */
export const textIn = (parent, selector) => parent?.querySelector(selector)?.textContent ?? "";

/**
 * @param {ParentNode | null} parent
 * @param {string} selector
 */
export const allIn = (parent, selector) => [...(parent?.querySelectorAll(selector) ?? [])];

/**
 * @param {string} method
 * @param {Target & { expires?: string }} target
 * @param {AbortSignal} [signal]
 * @returns {Promise<string>}
 */
async function presign(method, target, signal) {
  const body = JSON.stringify({ method, ...target, key: target.key || undefined });
  return (await post("presign", { body, signal, isHarmless: true })).url;
}

/**
 * @param {XMLHttpRequest} reply
 * @param {string} method
 * @param {string} url
 */
async function failureOf(reply, method, url) {
  const xml = reply.responseType || !reply.responseText ? null : reply.responseXML;
  const named = { code: textIn(xml, "Error > Code"), message: textIn(xml, "Error > Message") };
  const isWrite = method !== "GET" && method !== "HEAD";
  const { code, message } = (!named.code && !isWrite && ERRORS_BY_STATUS.get(reply.status)) || named;
  if (code === "InvalidAccessKeyId") await presign("GET", {}); // It ends the session if the key was revoked.
  if (code === "AccessDenied") {
    const reason = message.replace(/^$|^This user has no permission[^.]*\./, "Ask an admin for the right to do this.");
    return new Failure(code, `Access is denied. ${reason}`);
  }
  if (code) return isWrite && reply.status === 500 ? unknownOutcome(message) : new Failure(code, message);
  const cause = `S3 at ${new URL(url).origin} did not answer${reply.status ? ` (HTTP status ${reply.status})` : ""}.`;
  if (isWrite) return unknownOutcome(cause);
  return new Failure("no_answer", `${cause} If your browser must use another address, start the gateway with ` +
    "--s3-url. With HTTPS, open that address once, and check that your browser trusts its certificate.");
}

/**
 * @param {"GET" | "HEAD" | "PUT" | "POST" | "DELETE"} method
 * @param {Target} target
 * @param {Transfer} transfer
 */
export async function s3(method, target, transfer = {}) {
  const parameters = { ...target.parameters, "x-areg-origin": location.origin };
  const url = await presign(method, { ...target, parameters }, transfer.signal);
  const reply = await send(method, url, transfer);
  if (reply.status >= 200 && reply.status < 300) return reply;
  throw await failureOf(reply, method, url);
}

/**
 * @param {Target} target
 * @param {string} root the name of the document's element
 * @param {AbortSignal} [signal]
 */
export async function getXml(target, root, signal) {
  const xml = (await s3("GET", target, { signal })).responseXML?.documentElement;
  if (xml?.localName === root) return xml;
  throw new Failure("no_answer", "The reply is not from S3. Check the gateway's --s3-url, and your proxy.");
}

/** @param {string} key */
export const fileNameOf = (key) => key.split("/").filter(Boolean).at(-1) ?? "object";

/** With these, a browser gets the stored bytes, and never runs them. */
export const AS_STORED = {
  "response-content-type": "application/octet-stream",
  "response-content-encoding": "identity",
};

/**
 * @param {string} bucket
 * @param {string} key
 * @param {string} [expires]
 */
export function downloadUrl(bucket, key, expires) {
  const name = encodeURIComponent(fileNameOf(key).replace(/[\p{Cc}\p{Cf}]/gu, "_"))
    .replace(/['()*]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);
  const parameters = { ...AS_STORED, "response-content-disposition": `attachment; filename*=UTF-8''${name}` };
  return presign("GET", { bucket, key, parameters, expires });
}

/**
 * The URL without a signature. Only the gateway knows the address of S3.
 * @param {string} bucket
 * @param {string} key
 * @param {AbortSignal} signal
 */
export const plainUrl = async (bucket, key, signal) =>
  (await presign("GET", { bucket, key }, signal)).replace(/\?.*/, "");

/** @param {AbortSignal} signal */
export async function listBuckets(signal) {
  const buckets = [];
  let token;
  do {
    const xml = await getXml({ parameters: { "continuation-token": token } }, "ListAllMyBucketsResult", signal);
    for (const bucket of allIn(xml, "Bucket")) {
      buckets.push({ name: textIn(bucket, "Name"), createdMs: Date.parse(textIn(bucket, "CreationDate")) });
    }
    token = textIn(xml, "ContinuationToken");
  } while (token);
  return buckets;
}

/**
 * One page. With a delimiter, it has the folders instead of their objects.
 * @param {string} bucket
 * @param {{ prefix: string, delimiter?: string, limit?: number, token?: string }} query
 * @param {AbortSignal} [signal]
 */
export async function listObjects(bucket, { prefix, delimiter, limit = 1000, token }, signal) {
  const paging = { "max-keys": String(limit), "continuation-token": token || undefined };
  const parameters = { "list-type": "2", "encoding-type": "url", prefix, delimiter, ...paging };
  const xml = await getXml({ bucket, parameters }, "ListBucketResult", signal);
  const decode = (/** @type {string} */ name) => percentDecode(name.replaceAll("+", " "));
  return {
    folders: allIn(xml, "CommonPrefixes").map((folder) => decode(textIn(folder, "Prefix"))),
    objects: allIn(xml, "Contents").map((object) => ({
      key: decode(textIn(object, "Key")),
      bytes: Number(textIn(object, "Size")),
      modifiedMs: Date.parse(textIn(object, "LastModified")),
    })),
    next: textIn(xml, "NextContinuationToken") || undefined,
  };
}

/**
 * @param {string} bucket
 * @param {string} prefix
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<ObjectEntry[]>}
 */
export async function* pagesBelow(bucket, prefix, signal) {
  /** @type {string | undefined} */
  let token;
  do {
    const page = await listObjects(bucket, { prefix, token }, signal);
    yield page.objects;
    token = page.next;
  } while (token);
}

/**
 * @param {string} bucket
 * @param {string[]} keys at most 1,000
 */
export async function deleteObjects(bucket, keys) {
  const fitsXml = (/** @type {string} */ key) => !/[\p{Cc}\ufffe\uffff]/u.test(key);
  for (const key of keys.filter((each) => !fitsXml(each))) await s3("DELETE", { bucket, key });
  const entries = keys.filter(fitsXml).map((key) =>
    `<Object><Key>${key.replace(/[&<> ]/g, (character) => `&#${character.charCodeAt(0)};`)}</Key></Object>`);
  if (!entries.length) return;
  const body = `<Delete><Quiet>true</Quiet>${entries.join("")}</Delete>`;
  const reply = await s3("POST", { bucket, parameters: { delete: "" } }, { body, silenceMs: 60_000 });
  if (!reply.responseXML) throw unknownOutcome("The reply of S3 is unreadable.");
  const [error] = allIn(reply.responseXML, "Error");
  if (!error) return;
  const [code, message] = [textIn(error, "Code"), `${textIn(error, "Key")}: ${textIn(error, "Message")}`];
  throw code === "InternalError" ? unknownOutcome(message) : new Failure(code, message);
}
