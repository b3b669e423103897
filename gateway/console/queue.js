// The jobs of a queue.

/** @import { Job } from "./types.js" */
/** @import { Address } from "./register.js" */
import { get, post } from "./api.js";
import { fromJson } from "./bytes.js";
import { ask } from "./dialogs.js";
import { el } from "./dom.js";
import { count, period } from "./format.js";
import { badge, button, empty, loader, named, rowButton, table, toast } from "./widgets.js";

const JOBS_MAX = 1000;
const PREVIEW_LENGTH = 200;

/** @param {Job} job */
function preview(job) {
  const text = fromJson(job.value, job.value_base64);
  return el("code", {}, named(text.slice(0, PREVIEW_LENGTH)), text.length > PREVIEW_LENGTH && "…");
}

/**
 * @param {Address} address
 * @param {Job} job
 */
async function retry(address, { id }) {
  await post("queue/retry", { query: { ...address, id } });
  toast(`Job ${id} waits again.`);
}

/**
 * @param {Address} address
 * @param {Job} job
 */
function drop(address, job) {
  return ask({
    title: "Drop this job?",
    body: [el("p", {}, `This deletes job ${job.id} of `, named(address.key), ". There is no undo."), preview(job)],
    action: "Drop job",
    isDestructive: true,
    run: () => post("queue/drop", { query: { ...address, id: job.id } }),
  });
}

/**
 * @param {Address} address
 * @param {{ isWritable: boolean, signal: AbortSignal }} options
 */
export function queueView(address, { isWritable, signal }) {
  /** @param {Job} job */
  function row(job) {
    const { id, state, attempt, left_ms } = job;
    const actions = isWritable && (state === "dead" || state === "delayed") && [
      rowButton("Retry", `job ${id}`, () => retry(address, job).finally(list.reload)),
      rowButton("Drop", `job ${id}`, () => drop(address, job).finally(list.reload)),
    ];
    const left = left_ms ? el("small", {}, ` ${period(left_ms)} left`) : "";
    const status = [badge(state, state === "dead" ? "bad" : "plain"), left];
    return { key: id, cells: [id, status, count(attempt), preview(job), actions] };
  }

  /** @type {ReturnType<typeof loader>} */
  const list = loader(signal, async (loading) => {
    /** @type {[{ jobs: Job[], more: boolean }, { waiting: number, taken: number }]} */
    const [{ jobs, more }, { waiting, taken }] = await Promise.all([
      get("queue/jobs", { query: { ...address, limit: String(JOBS_MAX) }, signal: loading }),
      get("queue/count", { query: address, signal: loading }),
    ]);
    const deadCount = jobs.filter((job) => job.state === "dead").length;
    const dead = `${more ? "at least " : ""}${count(deadCount)} dead`;
    return [
      el("div.toolbar", {},
        el("h2", {}, "Jobs ", el("small", {}, `${count(waiting)} waiting, ${count(taken)} taken or delayed, ${dead}`)),
        button("Refresh", list.reload)),
      jobs.length > 0 && table("jobs", ["Job", "State", "Attempts", "Value", "Actions"], jobs.map(row)),
      more ? el("p.hint", {}, `These are the first ${count(jobs.length)} jobs.`)
      : !jobs.length && empty("The queue is empty."),
    ];
  });
  return list.node;
}
