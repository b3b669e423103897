// Modal dialogs.

/** @import { Child } from "./types.js" */
import { el, replace } from "./dom.js";
import { button, problem, toastFailure } from "./widgets.js";

/**
 * @typedef {object} Work
 * @property {AbortSignal} signal is aborted if the user closes the dialog
 * @property {(text: string) => void} report shows the progress
 */

/**
 * @param {string} title
 * @param {Child[]} content
 */
function open(title, ...content) {
  const dialog = el("dialog", { "aria-label": title }, el("h2", {}, title), content);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export function closeDialogs() {
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

/**
 * @param {string} title
 * @param {Child[]} body
 */
export function tell(title, ...body) {
  const dialog = open(title, body, el("div.actions", {}, button("Done", () => dialog.close(), { class: "primary" })));
}

/**
 * Ask, and then do the work. If that fails, the dialog stays open and says why.
 * @param {object} question
 * @param {string} question.title
 * @param {Child} question.body
 * @param {string} question.action the label of the button
 * @param {boolean} [question.isDestructive]
 * @param {(work: Work) => Promise<unknown>} question.run
 * @returns {Promise<boolean>} whether the work was done
 */
export async function ask({ title, body, action, isDestructive, run }) {
  const closing = new AbortController();
  const outcome = el("div", { role: "status" });
  const cancel = button("Cancel", () => dialog.close());
  const submit = el(isDestructive ? "button.danger" : "button.primary", {}, action);
  const form = el("form", {}, body, outcome, el("div.actions", {}, cancel, submit));
  cancel.autofocus = Boolean(isDestructive) && !form.querySelector("input");
  const dialog = open(title, form);
  const report = (/** @type {string} */ text) => replace(outcome, el("p.hint", {}, text));
  let result = Promise.resolve(false);

  async function attempt() {
    submit.ariaDisabled = "true";
    report("Working…");
    try {
      await run({ signal: closing.signal, report });
      dialog.close();
      return true;
    } catch (error) {
      if (dialog.open) replace(outcome, problem(error));
      else toastFailure(error);
      outcome.scrollIntoView({ block: "nearest" });
      return false;
    } finally {
      submit.ariaDisabled = null;
    }
  }

  form.onsubmit = (event) => {
    event.preventDefault();
    if (!submit.ariaDisabled) result = attempt();
  };
  await new Promise((resolve) => dialog.addEventListener("close", resolve));
  closing.abort();
  return result;
}
