// The uploads of this tab, and their panel. They go on while the user visits other pages.

import { byId, el, patch } from "./dom.js";
import { count, plural, size } from "./format.js";
import { failedWith, Failure, messageOf, unknownOutcome } from "./http.js";
import { s3 } from "./s3.js";
import { button, named, rowButton, unbroken } from "./widgets.js";

const PUT_BYTES_MAX = 5 * 2 ** 30;
const LOOK_FIRST_BYTES = 256 * 2 ** 10; // Sending a smaller file in vain costs less than a further request.
const UNREPORTED_BYTES_MAX = 32 * 2 ** 20; // Progress is reported late, so this much more may have been sent.
const SILENCE_MS = 60_000;
const PARALLEL_UPLOADS = 3;
const ROWS_MAX = 50;
const DRAW_MS = 100;

/**
 * @typedef {"waiting" | "sending" | "exists" | "done" | "skipped" | "canceled" | "failed" | "unknown"} State
 * @typedef {object} Upload
 * @property {string} bucket
 * @property {string} key
 * @property {File} file
 * @property {State} state
 * @property {number} sentBytes
 * @property {boolean} [mayReplace]
 * @property {boolean} [hasBegunPut]
 * @property {string} [message]
 * @property {AbortController} [sending]
 */

/** @type {Upload[]} */
let uploads = [];
let drawTimer = 0;

/** It has the event "settled" whenever the last running upload has ended. */
export const uploadEvents = new EventTarget();

/** @param {State[]} states */
const inState = (...states) => uploads.filter((upload) => states.includes(upload.state));

export const isUploading = () => inState("waiting", "sending").length > 0;

/**
 * @param {Upload} upload
 * @param {AbortSignal} signal
 */
async function exists({ bucket, key }, signal) {
  try {
    return Boolean(await s3("HEAD", { bucket, key }, { signal }));
  } catch (error) {
    if (failedWith(error, "NoSuchKey")) return false;
    throw error;
  }
}

/**
 * @param {Upload} upload
 * @param {AbortSignal} signal
 * @returns {Promise<State>}
 */
async function put(upload, signal) {
  const { bucket, key, file, mayReplace } = upload;
  await file.slice(0, 1).arrayBuffer().catch(() => {
    throw new Failure("invalid", "The browser cannot read this file. If it has changed, choose it again.");
  });
  if (!mayReplace && file.size > LOOK_FIRST_BYTES && (await exists(upload, signal))) return "exists";
  signal.throwIfAborted();
  upload.hasBegunPut = true;
  await s3("PUT", { bucket, key }, {
    // A browser gives a conditional request its own Cache-Control unless it has one, and S3 would store that.
    headers: mayReplace ? {} : { "If-None-Match": "*", "Cache-Control": "" },
    body: file,
    signal,
    silenceMs: SILENCE_MS,
    onSent(bytes) {
      upload.sentBytes = bytes;
      drawSoon();
    },
  });
  return "done";
}

/** @param {Upload} upload */
async function run(upload) {
  const { signal } = (upload.sending = new AbortController());
  upload.state = "sending";
  upload.sentBytes = 0;
  upload.hasBegunPut = false;
  try {
    upload.state = await put(upload, signal);
  } catch (error) {
    const mayHaveArrived = upload.hasBegunPut && upload.file.size - upload.sentBytes < UNREPORTED_BYTES_MAX;
    const failure = signal.aborted && mayHaveArrived ? unknownOutcome("The file may have arrived already.") : error;
    upload.message = messageOf(failure);
    if (failedWith(failure, "unknown")) upload.state = "unknown";
    else if (failedWith(failure, "PreconditionFailed")) upload.state = "exists";
    else upload.state = signal.aborted ? "canceled" : "failed";
  }
  advance();
  if (!isUploading()) uploadEvents.dispatchEvent(new Event("settled"));
}

function advance() {
  for (const upload of inState("waiting").slice(0, PARALLEL_UPLOADS - inState("sending").length)) void run(upload);
  drawSoon();
}

/**
 * @param {Upload[]} chosen
 * @param {Partial<Upload>} change
 */
function move(chosen, change) {
  for (const upload of chosen) Object.assign(upload, change);
  advance();
}

/** @param {Upload[]} chosen */
function cancel(chosen) {
  for (const upload of chosen) upload.sending?.abort();
  move(chosen.filter((upload) => upload.state !== "sending"), { state: "canceled" });
}

export function dropUploads() {
  cancel(uploads);
  uploads = [];
}

/**
 * @param {string} bucket
 * @param {{ key: string, file: File }[]} files
 */
export function startUploads(bucket, files) {
  if (!isUploading()) uploads = inState("exists", "failed", "unknown");
  // Two uploads of one object would race.
  const keys = new Set(files.map(({ key }) => key));
  const outdated = new Set(uploads.filter((upload) => upload.bucket === bucket && keys.has(upload.key)));
  cancel([...outdated]);
  uploads = uploads.filter((upload) => !outdated.has(upload));
  const message = `The console uploads files of up to ${size(PUT_BYTES_MAX)}. Use an S3 client: aws s3 cp, or rclone.`;
  for (const { key, file } of files) {
    const upload = { bucket, key, file, sentBytes: 0 };
    uploads.push(file.size > PUT_BYTES_MAX ? { ...upload, state: "failed", message } : { ...upload, state: "waiting" });
  }
  advance();
}

/** @param {Upload} upload */
function row(upload) {
  const { bucket, key, file, state, sentBytes, message } = upload;
  const canRetry = (state === "failed" || state === "unknown") && file.size <= PUT_BYTES_MAX;
  return el("li", { "data-key": `${bucket}/${key}` },
    named(`${bucket}/${key}`),
    state === "sending" && [
      rowButton("Cancel", key, () => cancel([upload])),
      el("small", {}, `${size(sentBytes)} of ${size(file.size)}`),
    ],
    state === "exists" && [
      rowButton("Replace", key, () => move([upload], { state: "waiting", mayReplace: true })),
      el("small", {}, "exists already"),
    ],
    canRetry && rowButton("Retry", key, () => move([upload], { state: "waiting" })),
    (state === "failed" || state === "unknown") && el("small.error", { role: "alert" }, unbroken(message ?? "")));
}

function summary() {
  /** @type {[State, string][]} */
  const words = [["skipped", "skipped"], ["canceled", "canceled"], ["failed", "failed"], ["unknown", "unknown"]];
  const others = words.filter(([state]) => inState(state).length).map(([state, word]) =>
    `, ${count(inState(state).length)} ${word}`);
  return `Uploaded ${count(inState("done").length)} of ${plural(uploads.length, "file")}${others.join("")}`;
}

function progress() {
  const planned = inState("waiting", "sending", "done");
  const max = planned.reduce((sum, { file }) => sum + file.size + 1, 0);
  const value = planned.reduce((sum, { file, state, sentBytes }) =>
    sum + (state === "done" ? file.size + 1 : state === "sending" ? sentBytes : 0), 0);
  return el("progress", { value, max, "aria-label": "Progress of the uploads" });
}

function question() {
  const existing = inState("exists");
  const isOne = existing.length === 1;
  return existing.length > 0 && el("div.notice.warn", { role: "alert" },
    el("p", {}, isOne ? "1 object exists already." : `${count(existing.length)} objects exist already.`),
    button("Skip", () => move(existing, { state: "skipped" })),
    button(isOne ? "Replace it" : "Replace all", () => move(existing, { state: "waiting", mayReplace: true })));
}

function draw() {
  drawTimer = 0;
  const rows = [...inState("sending"), ...inState("failed", "unknown"), ...inState("exists")];
  patch(byId("uploads"), uploads.length > 0 && el("section.card", { "aria-label": "Uploads" },
    el("header", {},
      el("h2", {}, summary()),
      isUploading()
        ? button("Cancel all", () => cancel(inState("waiting", "sending")), { class: "quiet" })
        : button("Close", dropUploads, { class: "quiet" })),
    isUploading() && progress(),
    question(),
    rows.length > 0 && el("ul", {},
      rows.slice(0, ROWS_MAX).map(row),
      rows.length > ROWS_MAX && el("li", {}, `and ${count(rows.length - ROWS_MAX)} more`))));
}

function drawSoon() {
  drawTimer ||= setTimeout(draw, DRAW_MS);
}

addEventListener("beforeunload", (event) => isUploading() && event.preventDefault());
