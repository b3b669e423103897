// Queues, and the jobs that a worker has taken.

import { ignore } from "./error.js";
import type { CallOptions, Gateways } from "./gateways.js";
import { Lease, type Grant, type LeaseOptions } from "./lease.js";
import { bytes, duration, toBuffer, type Bytes, type WithBytes } from "./wire.js";

export interface PushOptions {
  /** Milliseconds before a worker can take the job. */
  delay?: number;
  long?: boolean;
  partitions?: number;
  orderKey?: Bytes;
}

export const PUSH_OPTIONS = ["delay", "long", "partitions", "orderKey"];

export interface ListedJob {
  id: bigint;
  state: "waiting" | "taken" | "delayed" | "dead";
  attempt: number;
  /** Milliseconds until its lease or delay ends. A dead job has none. */
  left?: number;
  value: Buffer;
}

type JobJson = WithBytes<"value"> & { id: string; attempt: number };
type ListedJson = JobJson & { state: ListedJob["state"]; left_ms?: number | null };

export class Job extends Lease {
  constructor(grant: Grant, readonly id: bigint, readonly attempt: number, readonly value: Buffer) {
    super(grant);
  }

  /** Removes the job. Throws "stale" if another worker has taken it. */
  finish(options: CallOptions = {}): Promise<void> {
    return this.end("finish", {}, options);
  }

  /** Gives the job back. */
  override release(options: CallOptions & { delay?: number } = {}): Promise<void> {
    return this.end("release", { delay: duration(options.delay) }, options);
  }
}

export class Queue {
  readonly #gateways: Gateways;

  constructor(gateways: Gateways, readonly key: Bytes) {
    this.#gateways = gateways;
  }

  /** Returns the job's id. */
  async push(value: Bytes, options: PushOptions & CallOptions = {}): Promise<bigint> {
    const { delay, long, partitions, orderKey } = options;
    const query = { key: this.key, delay: duration(delay), long, partitions, order_key: orderKey };
    const call = { kind: "write", route: "queue/push", query, body: toBuffer(value), accepts: PUSH_OPTIONS } as const;
    return BigInt((await this.#gateways.json<{ id: string }>(call, options)).id);
  }

  /** Returns undefined if no job came within `wait`. */
  take(options: LeaseOptions & { maxAttempts?: number } = {}): Promise<Job | undefined> {
    const query = { key: this.key, max_attempts: options.maxAttempts };
    const call = { route: "queue/take", query, accepts: ["maxAttempts"] };
    return Lease.acquire(this.#gateways, call, "not_found", options, (job: JobJson & { token: string }, terms) => {
      const grant: Grant = { ...terms, family: "queue", holder: { key: this.key, token: job.token }, token: job.token };
      return new Job(grant, BigInt(job.id), job.attempt, bytes(job, "value"));
    }).catch(ignore("not_found"));
  }

  count(options: CallOptions = {}): Promise<{ waiting: number; taken: number; partitions: number }> {
    return this.#gateways.json({ kind: "read", route: "queue/count", query: { key: this.key } }, options);
  }

  /** The first jobs, at most `limit` (default: 1000). */
  async jobs(options: CallOptions & { limit?: number } = {}): Promise<{ jobs: ListedJob[]; more: boolean }> {
    const query = { key: this.key, limit: options.limit };
    const call = { kind: "read", route: "queue/jobs", query, accepts: ["limit"] } as const;
    const page = await this.#gateways.json<{ jobs: ListedJson[]; more: boolean }>(call, options);
    const jobs = page.jobs.map(({ id, state, attempt, left_ms, ...json }) =>
      ({ id: BigInt(id), state, attempt, left: left_ms ?? undefined, value: bytes(json, "value") }));
    return { jobs, more: page.more };
  }

  /** Lets a dead or delayed job wait again. */
  async retry(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#gateways.json({ kind: "write", route: "queue/retry", query: { key: this.key, id } }, options);
  }

  async drop(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#gateways.json({ kind: "write", route: "queue/drop", query: { key: this.key, id } }, options);
  }

  /** Deletes the queue with all its jobs. */
  async delete(options: CallOptions = {}): Promise<void> {
    await this.#gateways.json({ kind: "write", route: "queue/delete", query: { key: this.key } }, options);
  }
}
