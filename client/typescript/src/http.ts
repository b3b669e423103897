// HTTP and server-sent events. Unlike fetch(), node:http shows whether a failed request was sent.

import { setMaxListeners } from "node:events";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { AregError } from "./error.js";

export type Response = IncomingMessage;

const SILENCE_MS_MAX = 15_000; // Three comments of an idle stream.

// A write is unknown if the server closes an idle connection at the same moment. So the client closes it first.
const AGENT_OPTIONS = { keepAlive: true, timeout: 4000 };
const plainAgent = new http.Agent(AGENT_OPTIONS);
const secureAgent = new https.Agent(AGENT_OPTIONS);

/** One request. It is sent only when the connection is made and its certificate is accepted. */
export class Exchange {
  isSent = false;
  readonly response: Promise<Response>;
  readonly #request: http.ClientRequest;

  constructor(url: string, options: https.RequestOptions, body?: Buffer) {
    const isSecure = url.startsWith("https:");
    const request = (isSecure ? https : http).request(url, { ...options, agent: isSecure ? secureAgent : plainAgent });
    const send = () => {
      this.isSent = true;
      request.end(body);
    };
    request.once("socket", (socket) => {
      if (request.reusedSocket) send();
      else socket.once(isSecure ? "secureConnect" : "connect", send);
    });
    this.response = new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));
    this.#request = request;
  }

  /** Fails the response, or the reading of its body. */
  cancel(): void {
    this.#request.destroy(new Error("no reply in time"));
  }
}

/** Returns a function that removes the listener. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal) setMaxListeners(Infinity, signal); // Any number of calls may share a signal.
  signal?.addEventListener("abort", listener);
  return () => signal?.removeEventListener("abort", listener);
}

export async function readBody(response: Response): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync<Buffer>(response));
}

export async function readJson<T>(response: Response): Promise<T> {
  return JSON.parse((await readBody(response)).toString()) as T;
}

/** The names and the data of a stream's events. Its end, a break and silence all give the error "unavailable". */
export async function* readEvents(response: Response, signal?: AbortSignal): AsyncGenerator<[string, unknown]> {
  let event = "";
  let data = "";
  for await (const line of readLines(response, signal)) {
    if (line.startsWith("event:")) event = line.slice("event:".length).trim();
    if (line.startsWith("data:")) data += line.slice("data:".length);
    if (line !== "") continue;
    if (data) yield [event, JSON.parse(data)];
    event = data = "";
  }
}

async function* readLines(response: Response, signal?: AbortSignal): AsyncGenerator<string, never> {
  const chunks = response.setEncoding("utf8")[Symbol.asyncIterator]() as AsyncIterator<string, undefined>;
  const stopListening = onAbort(signal, () => response.destroy());
  try {
    for (let rest = ""; ; ) {
      signal?.throwIfAborted();
      const timer = setTimeout(() => response.destroy(), SILENCE_MS_MAX);
      const chunk = await chunks.next().catch(() => undefined);
      clearTimeout(timer);
      if (chunk?.value === undefined) throw new AregError("unavailable", "the connection to the gateway is lost");
      const lines = chunk.value.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      yield* lines;
    }
  } finally {
    stopListening();
    response.destroy();
  }
}
