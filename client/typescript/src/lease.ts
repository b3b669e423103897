// What locks, leases and jobs share: waiting for them, counting their time, and renewing them.

import { setTimeout as sleep } from "node:timers/promises";
import { AregError, asUnknown, hasCode } from "./error.js";
import type { Call, CallOptions, Gateways, Sent } from "./gateways.js";
import { readJson } from "./http.js";
import { duration, type Query } from "./wire.js";

export interface LeaseOptions extends CallOptions {
  /** Milliseconds for which it is held without a renewal (default: 10000, at least 100). */
  lease?: number;
  /** Milliseconds to wait for it (default: Infinity). */
  wait?: number;
  /** Renew it after each third of `lease` (default: true). */
  autoRenew?: boolean;
}

export interface Grant {
  gateways: Gateways;
  family: "lock" | "lease" | "queue";
  /** The parameters that name the holder. */
  holder: Query;
  token: string;
  lease: number;
  sent: Sent;
}

const LEASE_MS_MIN = 100; // Less would hardly outlast its own request, and is most likely meant as seconds.
const PAUSE_MS = 100; // After a grant that was lost at once. Each grant is a write.
const CHECK_MS_MAX = 1000; // Timers do not count the time for which the machine was suspended.

/** A lock, a lease or a job that this client holds. It keeps the process alive until it is released or lost. */
export class Lease implements AsyncDisposable {
  /** Larger for each new holder. Pass it to fenced registers. */
  readonly token: bigint;
  readonly #grant: Grant;
  readonly #lost = new AbortController();
  readonly #ended = new AbortController();
  #sent: Sent;
  #timer?: NodeJS.Timeout;
  #isGivenUp = false;

  constructor(grant: Grant) {
    this.token = BigInt(grant.token);
    this.#grant = grant;
    this.#sent = grant.sent;
  }

  /** Aborts when the time is over, or when a renewal is refused. A release does not abort it. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** The milliseconds that are left, counted from the sending of the last successful request. */
  get left(): number {
    return this.#ended.signal.aborted ? 0 : Math.max(0, this.#grant.lease - this.#age());
  }

  async renew(options: CallOptions = {}): Promise<void> {
    this.lost.throwIfAborted();
    const { gateways, family, holder, lease } = this.#grant;
    const query = { ...holder, lease: duration(lease) };
    // A hung gateway must leave time to try another one.
    const timeout = options.timeout ?? Math.min(gateways.timeout, lease / 4);
    try {
      const call: Call = { kind: "repeatable", route: `${family}/renew`, query, settledBy: "stale" };
      const sent = await gateways.send(call, { ...options, timeout }, async (response, sent) => {
        await readJson(response);
        return sent;
      });
      if (sent.monotonic > this.#sent.monotonic) this.#sent = sent;
    } catch (error) {
      if (hasCode(error, "stale", "not_found", "unauthorized", "denied")) this.#lose(error);
      throw error;
    }
    this.lost.throwIfAborted();
  }

  /** Throws "stale" if it was lost. The renewals end in any case. */
  release(options: CallOptions = {}): Promise<void> {
    return this.end("release", {}, options);
  }

  /** For `await using`: release(), unless the program has already released or finished it. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isGivenUp) await this.release();
  }

  /** Each name in `query` is that of an option. */
  protected async end(action: string, query: Query, options: CallOptions): Promise<void> {
    this.#isGivenUp = true;
    this.#stop();
    const { gateways, family, holder } = this.#grant;
    const call: Call = { kind: "repeatable", route: `${family}/${action}`, query: { ...holder, ...query } };
    await gateways.json({ ...call, accepts: Object.keys(query) }, options);
  }

  /** Waits for a grant that still has time left, and starts to keep it. */
  static async acquire<Reply, Held extends Lease>(
    gateways: Gateways,
    call: Pick<Call, "route" | "query" | "body" | "accepts">,
    pending: "busy" | "not_found",
    options: LeaseOptions,
    create: (reply: Reply, terms: Pick<Grant, "gateways" | "lease" | "sent">) => Held,
  ): Promise<Held> {
    const { lease = 10_000, wait = Infinity, autoRenew = true, signal } = options;
    if (Number.isNaN(wait)) throw new AregError("invalid", "wait must be a number of milliseconds");
    if (!(lease >= LEASE_MS_MIN)) {
      throw new AregError("invalid", `lease is in milliseconds, and must be at least ${LEASE_MS_MIN}, not ${lease}`);
    }
    const until = performance.now() + wait;
    const query = { ...call.query, lease: duration(lease) };
    const accepts = ["lease", "wait", "autoRenew", ...(call.accepts ?? [])];
    const poll: Call = { ...call, query, accepts, kind: "repeatable", wait: { until, pending } };
    let wasGranted = false;
    try {
      for (;;) {
        const held = await gateways.send(poll, options, async (response, sent) =>
          create(await readJson<Reply>(response), { gateways, lease, sent }));
        wasGranted = true;
        try {
          // The grant may have come at any time of a long poll.
          if (held.#age() > lease / 3) await held.renew({ signal });
          if (held.left === 0) throw new AregError("stale", "the lease has ended before its reply came");
        } catch (error) {
          const mayChange = hasCode(error, "stale", "not_found", "unavailable", "unknown");
          if (!mayChange || performance.now() >= until) throw error;
          await sleep(PAUSE_MS, undefined, { signal }).catch(() => undefined); // The next send() reports an abort.
          continue;
        }
        held.#checkTime();
        if (autoRenew) void held.#keep();
        return held;
      }
    } catch (error) {
      throw wasGranted ? asUnknown(error) : error;
    }
  }

  #age(): number {
    return Math.max(performance.now() - this.#sent.monotonic, Date.now() - this.#sent.wall);
  }

  #checkTime(): void {
    if (this.left === 0) this.#lose(new AregError("stale", "the lease has ended without a renewal"));
    else this.#timer = setTimeout(() => this.#checkTime(), Math.min(this.left, CHECK_MS_MAX));
  }

  async #keep(): Promise<void> {
    const { signal } = this.#ended;
    const { lease } = this.#grant;
    while (this.left > 0) {
      try {
        await sleep(Math.max(lease / 3 - this.#age(), Math.min(lease / 30, CHECK_MS_MAX)), undefined, { signal });
        if (this.left > 0) await this.renew({ signal });
      } catch {
        // Try again while time is left. A refusal or a release has set `left` to 0.
      }
    }
  }

  #lose(reason: AregError): void {
    if (this.#ended.signal.aborted) return;
    this.#stop();
    this.#lost.abort(reason);
  }

  #stop(): void {
    clearTimeout(this.#timer);
    this.#ended.abort();
  }
}
