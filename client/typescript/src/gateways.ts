// Sends requests to the gateways: deadlines, failover, and which writes may be repeated.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { AregError, asUnknown, hasCode, type ErrorCode } from "./error.js";
import { decodeError, duration, encodeQuery, type Bytes, type ErrorJson, type Query } from "./wire.js";

export interface CallOptions {
  signal?: AbortSignal;
  /** Milliseconds for one try, and for starting further tries (default: that of the client). */
  timeout?: number;
}

export interface Call {
  /** A "write" is sent again only after a try without effect. A "repeatable" write does no harm if it arrives twice. */
  kind: "read" | "write" | "repeatable";
  route: string;
  query?: Query;
  headers?: Record<string, string>;
  /** A read with a body is a POST, too. */
  body?: Bytes;
  /** Makes the call a long poll, which goes on after the error `pending` until this time of performance.now(). */
  wait?: { until: number; pending: ErrorCode };
  /** An error that comes with the call's whole effect, so that earlier tries no longer matter. */
  settledBy?: ErrorCode;
}

/** When a try began, by both clocks: the monotonic one stands still while the machine is suspended. */
export interface Sent {
  monotonic: number;
  wall: number;
}

type Decode<T> = (response: Response, sent: Sent) => T | Promise<T>;

const POLL_MS_MAX = 10_000; // A hung gateway looks like a long poll, so polls are short.
const GRACE_MS_MAX = 1000; // The gateway's own timeout gives a more exact error, so it gets time to arrive.
const SILENCE_MS_MAX = 15_000; // Three comments of an idle stream.

/** A random pause that grows with the number of failures. */
export function backOff(failures: number, signal?: AbortSignal): Promise<void> {
  return sleep(Math.random() * Math.min(5 * 2 ** failures, 500), undefined, { signal }).catch(() => undefined);
}

/** Calls `stop` after `ms`, or when `signal` aborts. Returns a function that cancels both. */
function guard(ms: number, signal: AbortSignal | undefined, stop: () => void): () => void {
  const timer = setTimeout(stop, ms);
  if (signal) setMaxListeners(0, signal); // Any number of calls may share a signal.
  signal?.addEventListener("abort", stop);
  return () => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", stop);
  };
}

/** True only if no connection was made, or its certificate was refused. */
function isUnsent(cause: unknown): boolean {
  if (cause instanceof AggregateError) return cause.errors.every(isUnsent);
  const { syscall, code } = (cause ?? {}) as NodeJS.ErrnoException;
  const unsentCodes = /^UND_ERR_CONNECT_TIMEOUT$|^(ERR_TLS_)?CERT_|SELF_SIGNED_CERT|^UNABLE_TO_(VERIFY|GET_ISSUER)/;
  return syscall === "connect" || syscall === "getaddrinfo" || unsentCodes.test(code ?? "");
}

async function errorOf(response: Response): Promise<Error> {
  const code = response.headers.get("Areg-Error") as ErrorCode | null;
  const json = (await response.json().catch(() => undefined)) as Partial<ErrorJson> | undefined;
  if (!code) return new Error(`status ${response.status} without Areg-Error`);
  return decodeError({ message: code, ...json, error: code });
}

export class Gateways {
  #current = 0;
  readonly #urls: string[];
  readonly #headers: Record<string, string>;

  constructor(urls: readonly string[], token: string, readonly pool: string | undefined, readonly timeout: number) {
    this.#urls = urls.map((url) => url.trim().replace(/\/+$/, "")).filter(Boolean);
    if (this.#urls.length === 0) throw new AregError("invalid", "no gateway: set AREG_URL, or the option urls");
    if (!this.#urls.every((url) => /^https?:\/\/[^@?#]+$/.test(url) && URL.canParse(url))) {
      throw new AregError("invalid", "a gateway's URL must look like http://HOST:PORT or https://HOST:PORT");
    }
    if (!/^[!-~]+$/.test(token)) throw new AregError("invalid", "no valid token: set AREG_TOKEN, or the option token");
    this.#headers = { Authorization: `Bearer ${token}` };
  }

  json<T>(call: Call, options: CallOptions): Promise<T> {
    return this.send(call, options, (response) => response.json() as Promise<T>);
  }

  /** Tries each gateway at least once, and goes on until the timeout. `decode` runs within the try's deadline. */
  async send<T>(call: Call, { signal, timeout = this.timeout }: CallOptions, decode: Decode<T>): Promise<T> {
    if (!(timeout > 0 && timeout <= 600_000)) throw new AregError("invalid", "timeout must be from 1 to 600000 ms");
    const waitUntil = call.wait?.until ?? 0;
    const retryUntil = Math.max(performance.now() + timeout, waitUntil);
    let mayHaveEffect = false;
    let index = this.#current;
    try {
      for (let failures = 0; ; await backOff(failures, signal)) {
        signal?.throwIfAborted();
        try {
          return await this.#try(index, call, timeout, signal, decode);
        } catch (error) {
          if (hasCode(error, call.wait?.pending) && performance.now() < waitUntil) continue;
          if (!hasCode(error, "unavailable", "unknown")) throw error;
          index = this.#leave(index);
          mayHaveEffect ||= error.code === "unknown";
          signal?.throwIfAborted();
          if (mayHaveEffect && call.kind === "write") throw error;
          if (++failures >= this.#urls.length && performance.now() >= retryUntil) throw error;
        }
      }
    } catch (error) {
      throw mayHaveEffect && !hasCode(error, call.settledBy) ? asUnknown(error) : error;
    }
  }

  /**
   * The server-sent events of a route, through any number of connections. Each uses `query` as it is then.
   * Between two connections comes the event "lost", whose data is an AregError.
   */
  async *stream(route: string, query: Query, options: CallOptions): AsyncGenerator<[string, unknown], never> {
    let hasOpened = false;
    for (let failures = 0; ; await backOff(++failures, options.signal)) {
      let index: number | undefined;
      try {
        const body = await this.send({ kind: "read", route, query }, options, (response) => response.body);
        hasOpened = true;
        index = this.#current;
        for await (const [event, data] of events(lines(body, options.signal))) {
          options.signal?.throwIfAborted();
          if (event === "error") throw decodeError(data as ErrorJson);
          failures = 0;
          yield [event, data];
        }
      } catch (error) {
        options.signal?.throwIfAborted();
        if (!hasOpened || !hasCode(error, "unavailable")) throw error;
        if (index === undefined) continue;
        this.#leave(index);
        yield ["lost", error];
      }
    }
  }

  /** Moves later calls away from a gateway that has failed. Returns the next one. */
  #leave(index: number): number {
    const next = (index + 1) % this.#urls.length;
    if (this.#current === index) this.#current = next;
    return next;
  }

  async #try<T>(index: number, call: Call, timeout: number, signal: AbortSignal | undefined, decode: Decode<T>) {
    const sent = { monotonic: performance.now(), wall: Date.now() };
    const wait = Math.max(0, Math.min((call.wait?.until ?? 0) - sent.monotonic, POLL_MS_MAX));
    const query = { ...call.query, pool: this.pool, timeout: duration(timeout), wait: duration(wait || undefined) };
    const deadline = wait + timeout + Math.min(timeout / 2, GRACE_MS_MAX);
    const controller = new AbortController();
    const request = new Request(`${this.#urls[index]}/v1/${call.route}?${encodeQuery(query)}`, {
      method: call.kind === "read" && call.body === undefined ? "GET" : "POST",
      headers: { ...this.#headers, ...call.headers },
      body: call.body,
      redirect: "manual",
    });
    const cancel = guard(deadline, signal, () => controller.abort(new Error("no reply in time")));
    try {
      const response = await fetch(request, { signal: controller.signal });
      if (response.status !== 200) throw await errorOf(response);
      return await decode(response, sent);
    } catch (error) {
      if (error instanceof AregError) throw error;
      const cause = (error as Error).cause ?? error;
      const failure = new AregError("unavailable", `${this.#urls[index]}: ${(cause as Error).message}`, { cause });
      throw call.kind === "read" || isUnsent(cause) ? failure : asUnknown(failure);
    } finally {
      cancel();
    }
  }
}

/** The whole lines of a stream. Its end, a break and silence all give the error "unavailable". */
async function* lines(body: ReadableStream<Uint8Array> | null, signal?: AbortSignal): AsyncGenerator<string, never> {
  const reader = body?.getReader();
  const close = () => void reader?.cancel().catch(() => undefined);
  const decoder = new TextDecoder();
  try {
    for (let rest = ""; ; ) {
      signal?.throwIfAborted();
      const cancel = guard(SILENCE_MS_MAX, signal, close);
      const chunk = await reader?.read().catch(() => undefined);
      cancel();
      if (!chunk?.value) throw new AregError("unavailable", "the connection to the gateway is lost");
      const parts = decoder.decode(chunk.value, { stream: true }).split("\n");
      parts[0] = rest + parts[0];
      rest = parts.pop() ?? "";
      yield* parts;
    }
  } finally {
    close();
  }
}

async function* events(source: AsyncIterable<string>): AsyncGenerator<[string, unknown]> {
  let event = "";
  let data = "";
  for await (const line of source) {
    if (line.startsWith("event:")) event = line.slice("event:".length).trim();
    if (line.startsWith("data:")) data += line.slice("data:".length);
    if (line !== "" && line !== "\r") continue;
    if (data) yield [event, JSON.parse(data)];
    event = data = "";
  }
}
