// Sends requests to the gateways: deadlines, failover, and which writes may be repeated.

import { setTimeout as sleep } from "node:timers/promises";
import { AregError, asUnknown, describe, hasCode, ignore, type ErrorCode } from "./error.js";
import { Exchange, onAbort, readEvents, readJson, type Response } from "./http.js";
import { checkOptions, decodeError, duration, encodeQuery, type ErrorJson, type Query } from "./wire.js";

export interface CallOptions {
  signal?: AbortSignal;
  /** Milliseconds for one try, and for starting further tries (default: that of the client). */
  timeout?: number;
}

export const CALL_OPTIONS = ["signal", "timeout"];

export interface Settings {
  urls: readonly string[];
  token: string;
  pool?: string;
  timeout: number;
  ca?: string | Buffer;
}

export interface Call {
  /** A "write" is sent again only after a try without effect. A "repeatable" write does no harm if it arrives twice. */
  kind: "read" | "write" | "repeatable";
  route: string;
  query?: Query;
  /** The options that the caller may pass besides those of CallOptions. */
  accepts?: readonly string[];
  headers?: Record<string, string>;
  /** A read with a body is a POST, too. */
  body?: Buffer;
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

type Decode<T> = (response: Response, sent: Sent, gateway: number) => T | Promise<T>;

const URL_BYTES_MAX = 14 << 10; // The gateway refuses a much larger head without Areg-Error, which looks unknown.
const POLL_MS_MAX = 10_000; // A hung gateway looks like a long poll, so polls are short.
const GRACE_MS_MAX = 1000; // The gateway's own timeout gives a more exact error, so it gets time to arrive.
const STABLE_MS_MIN = 1000; // Streams that break sooner are opened again with growing pauses.

/** A random pause that grows with the number of failures. */
export function backOff(failures: number, signal?: AbortSignal): Promise<void> {
  return sleep(Math.random() * Math.min(5 * 2 ** failures, 500), undefined, { signal }).catch(() => undefined);
}

async function errorOf(response: Response): Promise<Error> {
  const code = response.headers["areg-error"] as ErrorCode | undefined;
  const json = await readJson<Partial<ErrorJson>>(response).catch(() => undefined);
  if (!code) return new Error(`status ${response.statusCode} without Areg-Error`);
  return decodeError({ message: code, ...json, error: code });
}

export class Gateways {
  readonly timeout: number;
  readonly #settings: Settings;
  readonly #urls: string[];
  #current = 0;

  constructor(settings: Settings) {
    this.timeout = settings.timeout;
    this.#settings = settings;
    this.#urls = settings.urls.map((url) => url.trim().replace(/\/+$/, "")).filter(Boolean);
    if (this.#urls.length === 0) throw new AregError("invalid", "no gateway: set AREG_URL, or the option urls");
    if (!this.#urls.every((url) => /^https?:\/\/[^@?#]+$/.test(url) && URL.canParse(url))) {
      throw new AregError("invalid", "a gateway's URL must look like http://HOST:PORT or https://HOST:PORT");
    }
    if (!/^[!-~]+$/.test(settings.token)) {
      throw new AregError("invalid", "no valid token: set AREG_TOKEN, or the option token");
    }
  }

  json<T>(call: Call, options: CallOptions): Promise<T> {
    return this.send(call, options, readJson<T>);
  }

  /** Tries each gateway at least once, and goes on until the timeout. `decode` runs within the try's deadline. */
  async send<T>(call: Call, options: CallOptions, decode: Decode<T>): Promise<T> {
    checkOptions(options, [...(call.accepts ?? []), ...CALL_OPTIONS]);
    const { signal, timeout = this.timeout } = options;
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
          mayHaveEffect ||= error.code === "unknown";
          index = this.#leave(index); // Also after an abort: the caller's deadline may be shorter than the timeout.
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
   * The server-sent events of a route, through any number of connections. Each uses `call.query` as it is then.
   * Between two connections comes the event "lost", whose data is an AregError.
   */
  async *stream(call: Omit<Call, "kind">, options: CallOptions): AsyncGenerator<[string, unknown], never> {
    const { signal } = options;
    const open = () => this.send({ ...call, kind: "read" }, options, (response, sent, gateway) =>
      ({ response, sent, gateway }));
    let connection = await open();
    for (let failures = 0; ; ) {
      try {
        for await (const [event, data] of readEvents(connection.response, signal)) {
          signal?.throwIfAborted();
          if (event === "error") throw decodeError(data as ErrorJson);
          yield [event, data];
        }
      } catch (error) {
        signal?.throwIfAborted();
        if (!hasCode(error, "unavailable")) throw error;
        this.#leave(connection.gateway);
        yield ["lost", error];
      }
      if (performance.now() - connection.sent.monotonic >= STABLE_MS_MIN) failures = 0;
      let next;
      do {
        await backOff(++failures, signal);
        next = await open().catch(ignore("unavailable"));
      } while (!next);
      connection = next;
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
    const { pool, token, ca } = this.#settings;
    const query = { ...call.query, pool, timeout: duration(timeout), wait: duration(wait || undefined) };
    const method = call.kind === "read" && call.body === undefined ? "GET" : "POST";
    const headers = { Authorization: `Bearer ${token}`, ...call.headers };
    const url = `${this.#urls[index]}/v1/${call.route}?${encodeQuery(query)}`;
    if (url.length > URL_BYTES_MAX) throw new AregError("too_big", "a key or an option is too long");
    const exchange = new Exchange(url, { method, headers, ca }, call.body);
    const timer = setTimeout(() => exchange.cancel(), wait + timeout + Math.min(timeout / 2, GRACE_MS_MAX));
    const stopListening = onAbort(signal, () => exchange.cancel());
    try {
      const response = await exchange.response;
      if (response.statusCode !== 200) throw await errorOf(response);
      return await decode(response, sent, index);
    } catch (error) {
      if (error instanceof AregError) throw error;
      const cause: unknown = signal?.aborted ? signal.reason : error;
      const failure = new AregError("unavailable", `${this.#urls[index]}: ${describe(cause)}`, { cause });
      throw call.kind === "read" || !exchange.isSent ? failure : asUnknown(failure);
    } finally {
      clearTimeout(timer);
      stopListening();
    }
  }
}
