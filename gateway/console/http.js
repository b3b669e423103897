// HTTP with a deadline. It uses XMLHttpRequest, because fetch() reports no progress of an upload, and parses no XML.

const SILENCE_MS = 15_000;

/** An error whose message is for the user. */
export class Failure extends Error {
  /**
   * @param {string} code the API's or S3's name of the error; "unknown" if a write may have taken effect
   * @param {string} message
   */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/**
 * @param {unknown} error
 * @param {string[]} codes
 */
export const failedWith = (error, ...codes) => error instanceof Failure && codes.includes(error.code);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Failure ? error.message : `The console has failed: ${error}`);

/** @param {string} cause */
export function unknownOutcome(cause) {
  return new Failure("unknown",
    `Unknown outcome. ${cause} The change may take effect now, later or never. Check before you repeat it.`);
}

/**
 * @typedef {object} Transfer
 * @property {Record<string, string>} [headers]
 * @property {XMLHttpRequestBodyInit} [body]
 * @property {XMLHttpRequestResponseType} [responseType]
 * @property {AbortSignal} [signal]
 * @property {number} [silenceMs] give up after this time without progress
 * @property {(bytes: number) => void} [onSent]
 */

/**
 * Rejects only if the signal is aborted. Without an answer, the status is 0.
 * @param {string} method
 * @param {string} url
 * @param {Transfer} transfer
 * @returns {Promise<XMLHttpRequest>}
 */
export function send(method, url, { headers = {}, body, responseType = "", signal, silenceMs = SILENCE_MS, onSent }) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const request = new XMLHttpRequest();
    const abort = () => request.abort();
    let timer = 0;
    const extendDeadline = () => {
      clearTimeout(timer);
      timer = setTimeout(abort, silenceMs);
    };
    request.open(method, url);
    request.responseType = responseType;
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.onprogress = extendDeadline;
    request.upload.onprogress = !body ? null : (event) => {
      extendDeadline();
      onSent?.(event.loaded);
    };
    request.onloadend = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      if (signal?.aborted) reject(signal.reason);
      else resolve(request);
    };
    signal?.addEventListener("abort", abort);
    extendDeadline();
    request.send(body);
  });
}
