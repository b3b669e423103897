// What a user can do with an object, a folder or a whole bucket.

/** @import { Work } from "./dialogs.js" */
/** @import { ObjectEntry } from "./s3.js" */
import { ask, tell } from "./dialogs.js";
import { el } from "./dom.js";
import { count, plural, size } from "./format.js";
import { Failure } from "./http.js";
import { AS_STORED, deleteObjects, downloadUrl, fileNameOf, listObjects, pagesBelow, s3 } from "./s3.js";
import { isUploading } from "./uploads.js";
import { copyable, field, named, saveFile, select, toast, VERBATIM } from "./widgets.js";
import { safePaths, zip } from "./zip.js";

const ZIP_BYTES_MAX = 2 ** 30;
const ZIP_FILES_MAX = 10_000;
const PARALLEL_DOWNLOADS = 4;

/** @type {[string, string][]} */
const LIFETIMES = [["15m", "15 minutes"], ["1h", "1 hour"], ["24h", "1 day"], ["168h", "7 days"]];

/**
 * @param {string} bucket
 * @param {string} key
 */
export async function downloadObject(bucket, key) {
  await s3("HEAD", { bucket, key }); // Otherwise the page of an error would replace the console.
  const href = await downloadUrl(bucket, key);
  el("a", { href, target: isUploading() && "_blank" }).click(); // A navigation may end this tab's uploads.
}

/**
 * @param {string} bucket
 * @param {string} key
 */
export async function shareObject(bucket, key) {
  const lifetime = select(LIFETIMES, "24h");
  let url = "";
  const isMade = await ask({
    title: "Share a link",
    body: [el("p", {}, "Anybody with the link can download ", named(key), "."), field("Expires after", lifetime)],
    action: "Create link",
    run: async () => (url = await downloadUrl(bucket, key, lifetime.value)),
  });
  if (!isMade) return;
  tell("Your link",
    copyable(url, "the link"),
    el("p.hint", {}, `It works for ${lifetime.selectedOptions[0]?.text}, or until your access key is revoked.`));
}

/**
 * @param {string} bucket
 * @param {string} prefix
 * @param {AbortSignal} signal
 */
async function listForZip(bucket, prefix, signal) {
  /** @type {ObjectEntry[]} */
  const objects = [];
  for await (const page of pagesBelow(bucket, prefix, signal)) {
    objects.push(...page);
    if (objects.length > ZIP_FILES_MAX || totalOf(objects) > ZIP_BYTES_MAX) {
      throw new Failure("too_big", "This folder is too large for a zip. Use an S3 client: aws s3 sync, or rclone.");
    }
  }
  if (!objects.length) throw new Failure("not_found", "This folder has no objects.");
  return objects;
}

/** @param {ObjectEntry[]} objects */
const totalOf = (objects) => objects.reduce((sum, object) => sum + object.bytes, 0);

/**
 * @param {string} bucket
 * @param {string} prefix
 * @param {Work} work
 */
async function saveZip(bucket, prefix, { signal, report }) {
  const objects = await listForZip(bucket, prefix, signal);
  const name = fileNameOf(`${bucket}/${prefix}`);
  const paths = safePaths(objects.map(({ key, bytes }) => {
    const path = `${name}/${key.slice(prefix.length)}`;
    return bytes && path.endsWith("/") ? `${path}_` : path;
  }));
  const files = objects.map((object, index) => ({ ...object, path: paths[index] ?? "", blob: new Blob() }));
  const waiting = [...files];
  const parameters = { ...AS_STORED, "response-cache-control": "no-store" };
  let doneCount = 0;
  async function fetchWaiting() {
    for (let file; (file = waiting.shift()); doneCount++) {
      report(`Downloading: ${count(doneCount)} of ${plural(files.length, "file")}, ${size(totalOf(files))} in all…`);
      file.blob = (await s3("GET", { bucket, key: file.key, parameters }, { signal, responseType: "blob" })).response;
    }
  }
  await Promise.all(Array.from({ length: PARALLEL_DOWNLOADS }, fetchWaiting)).finally(() => (waiting.length = 0));
  report("Writing the zip…");
  saveFile(await zip(files, signal), `${name}.zip`);
}

/**
 * @param {string} bucket
 * @param {string} prefix
 */
export function downloadFolder(bucket, prefix) {
  return ask({
    title: "Download as a zip",
    body: [
      el("p", {}, "This saves all objects in ", named(`${bucket}/${prefix}`), " as one file."),
      el("p.hint", {}, `A zip can have ${size(ZIP_BYTES_MAX)} in ${count(ZIP_FILES_MAX)} files. For more, use an S3 ` +
        "client. Names that are unsafe for files are changed."),
    ],
    action: "Download zip",
    run: (work) => saveZip(bucket, prefix, work),
  });
}

/**
 * @param {string} bucket
 * @param {string} key
 */
export async function deleteObject(bucket, key) {
  const isDone = await ask({
    title: "Delete this object?",
    body: el("p", {}, "This deletes ", named(key), " from the bucket ", named(bucket), ". There is no undo."),
    action: "Delete object",
    isDestructive: true,
    run: () => s3("DELETE", { bucket, key }),
  });
  if (isDone) toast("Deleted ", named(key), ".");
  return isDone;
}

/**
 * @param {string} bucket
 * @param {string} prefix
 */
async function describeContent(bucket, prefix) {
  const { objects, next } = await listObjects(bucket, { prefix });
  const amount = `${plural(objects.length, "object")} (${size(totalOf(objects))})`;
  return next ? `more than ${amount}` : objects.length ? amount : "";
}

/**
 * @param {string} bucket
 * @param {string} prefix
 * @param {Work} work
 */
async function deleteBelow(bucket, prefix, { signal, report }) {
  let doneCount = 0;
  try {
    for await (const objects of pagesBelow(bucket, prefix, signal)) {
      await deleteObjects(bucket, objects.map((object) => object.key));
      doneCount += objects.length;
      report(`Deleted ${plural(doneCount, "object")} so far…`);
    }
  } catch (error) {
    const soFar = `At least ${plural(doneCount, "object")} had been deleted by then.`;
    if (error instanceof Failure) throw doneCount ? new Failure(error.code, `${error.message} ${soFar}`) : error;
    throw signal.aborted ? new Failure("canceled", `You have stopped the deletion. ${soFar}`) : error;
  }
}

/**
 * @param {string} bucket
 * @param {string} prefix
 */
export async function deleteFolder(bucket, prefix) {
  const content = (await describeContent(bucket, prefix)) || "no objects";
  const isDone = await ask({
    title: "Delete this folder?",
    body: el("p", {}, "This deletes ", named(prefix), " from the bucket ", named(bucket),
      `, with everything in it: ${content}. There is no undo.`),
    action: "Delete folder",
    isDestructive: true,
    run: (work) => deleteBelow(bucket, prefix, work),
  });
  if (isDone) toast("Deleted ", named(prefix), ".");
}

/** @param {string} bucket */
export async function deleteBucket(bucket) {
  const content = await describeContent(bucket, "");
  const typed = el("input", { required: true, ...VERBATIM });
  const isDone = await ask({
    title: "Delete this bucket?",
    body: [
      el("p", {}, "This deletes the bucket ", named(bucket),
        content ? `, with its settings and ${content}.` : ", which is empty, and its settings.", " There is no undo."),
      content && field("Type the bucket's name to confirm", typed),
    ],
    action: "Delete bucket",
    isDestructive: true,
    async run(work) {
      if (content && typed.value.trim() !== bucket) throw new Failure("invalid", `Type ${bucket} to delete it.`);
      if (content) await deleteBelow(bucket, "", work);
      if (work.signal.aborted) throw new Failure("canceled", "The bucket stays, but its objects are already deleted.");
      await s3("DELETE", { bucket });
    },
  });
  if (isDone) toast("Deleted the bucket ", named(bucket), ".");
  return isDone;
}
