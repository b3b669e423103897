// Transactions: the client remembers the tags that it has read, and runs the function again after a conflict.

import { AregError, asUnknown, hasCode } from "./error.js";
import { backOff, CALL_OPTIONS, type CallOptions, type Gateways } from "./gateways.js";
import { PUSH_OPTIONS, type PushOptions } from "./queue.js";
import {
  bytes, checkOptions, duration, optionalBytes, toBase64, toBuffer, type Bytes, type WithBytes,
} from "./wire.js";

export interface RequestOptions extends CallOptions {
  /** A key that stores the reply, so that the request is committed only once. */
  request: Bytes;
  /** Milliseconds for which the reply is kept (default: 24 hours). */
  keep?: number;
}

export interface Committed {
  reply: Buffer;
  /** The reply is from an earlier commit, perhaps from an earlier try of this call. */
  repeated: boolean;
}

/** Reads see one instant, and the transaction's own writes. Writes stay in the client until the commit. */
export interface Transaction {
  get(key: Bytes): Promise<Buffer | undefined>;
  /** One request, however many keys. */
  getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]>;
  put(key: Bytes, value: Bytes, options?: { ttl?: number }): void;
  delete(key: Bytes): void;
  /** The commit throws "stale" unless the key has this tag. null expects no value. */
  expect(key: Bytes, tag: string | null): void;
  push(queue: Bytes, value: Bytes, options?: PushOptions): void;
}

const REQUEST_OPTIONS = ["request", "keep"];

type Options = CallOptions & Partial<RequestOptions>;
type Reply = WithBytes<"reply"> & { repeated: boolean; entries: (WithBytes<"value"> & { tag: string | null })[] };

/** One run of the function. Its keys are in base64. */
class Run implements Transaction {
  /** Set when a read or the commit finds that the request was committed before. */
  firstReply?: Buffer;
  /** Kept, because the function may catch it. */
  conflict?: AregError;
  readonly #reads = new Map<string, { tag: string | null; value?: Buffer }>();
  readonly #writes = new Map<string, { value?: Buffer; ttl?: number }>();
  readonly #conditions: object[] = [];
  readonly #jobs: object[] = [];
  #reading: Promise<unknown> = Promise.resolve();
  #hasReturned = false;

  constructor(private readonly gateways: Gateways, private readonly options: Options) {}

  async get(key: Bytes) {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Bytes[]) {
    const names = keys.map((key) => toBase64(key));
    const written = names.map((name) => this.#writes.get(name));
    // Reads take turns, because each must check the tags of all earlier ones.
    const read = this.#reading.then(() => this.#read(names.filter((_, index) => !written[index])));
    this.#reading = read.catch(() => undefined);
    await read;
    const values = names.map((name, index) => (written[index] ?? this.#reads.get(name))?.value);
    return values.map((value) => value && Buffer.from(value));
  }

  put(key: Bytes, value: Bytes, options: { ttl?: number } = {}) {
    this.#checkOpen();
    checkOptions(options, ["ttl"]);
    this.#writes.set(toBase64(key), { value: toBuffer(value), ttl: options.ttl });
  }

  delete(key: Bytes) {
    this.#checkOpen();
    this.#writes.set(toBase64(key), {});
  }

  expect(key: Bytes, tag: string | null) {
    this.#checkOpen();
    this.#conditions.push({ key_base64: toBase64(key), tag });
  }

  push(queue: Bytes, value: Bytes, options: PushOptions = {}) {
    this.#checkOpen();
    checkOptions(options, PUSH_OPTIONS);
    const { delay, long, partitions, orderKey } = options;
    const fields = { delay: duration(delay), long, partitions, order_key_base64: toBase64(orderKey) };
    this.#jobs.push({ queue_base64: toBase64(queue), value_base64: toBase64(value), ...fields });
  }

  async commit(reply: Bytes | undefined): Promise<void> {
    this.#hasReturned = true;
    await this.#reading;
    if (this.conflict) throw this.conflict;
    const isRequest = this.options.request !== undefined;
    const hasEffect = isRequest || this.#writes.size > 0 || this.#jobs.length > 0;
    if (this.firstReply || (!hasEffect && this.#conditions.length === 0)) return;
    const writes = [...this.#writes].map(([key_base64, { value, ttl }]) =>
      value ? { key_base64, value_base64: toBase64(value), ttl: duration(ttl) } : { key_base64, delete: true });
    const stored = { reply_base64: toBase64(reply), keep: duration(this.options.keep) };
    const kind = isRequest ? "repeatable" : hasEffect ? "write" : "read";
    await this.#send(kind, "txn/commit", { conditions: this.#conditions, writes, jobs: this.#jobs, ...stored });
  }

  /** After a forgotten `await`, a write would otherwise be lost without an error. */
  #checkOpen(): void {
    if (this.#hasReturned) throw new AregError("invalid", "the transaction's function has returned; await its work");
  }

  async #read(names: string[]): Promise<void> {
    const unread = [...new Set(names)].filter((name) => !this.#reads.has(name));
    if (unread.length === 0) return;
    const reply = await this.#send("read", "txn/read", { keys: unread.map((key_base64) => ({ key_base64 })) });
    if (reply.repeated) throw new AregError("conflict", "the request was committed before");
    for (const [index, entry] of reply.entries.entries()) {
      this.#reads.set(unread[index]!, { tag: entry.tag, value: optionalBytes(entry, "value") });
    }
  }

  async #send(kind: "read" | "write" | "repeatable", route: string, fields: object): Promise<Reply> {
    const reads = [...this.#reads].map(([key_base64, { tag }]) => ({ key_base64, tag }));
    const body = Buffer.from(JSON.stringify({ ...fields, reads, request_base64: toBase64(this.options.request) }));
    try {
      const reply = await this.gateways.json<Reply>({ kind, route, body, accepts: REQUEST_OPTIONS }, this.options);
      if (reply.repeated) this.firstReply = bytes(reply, "reply");
      return reply;
    } catch (error) {
      const last = hasCode(error, "unknown") && kind === "repeatable" ? error.cause : error;
      if (hasCode(last, "conflict")) this.conflict = last;
      throw error;
    }
  }
}

/** Returns the result of `body`, or with a request key, a Committed. */
export async function transact(gateways: Gateways, body: (txn: Transaction) => unknown, options: Options) {
  checkOptions(options, [...REQUEST_OPTIONS, ...CALL_OPTIONS]); // Before the function runs.
  const until = performance.now() + (options.timeout ?? gateways.timeout);
  let mayHaveEffect = false;
  for (let conflicts = 0; ; await backOff(++conflicts, options.signal)) {
    const run = new Run(gateways, options);
    let isCommitting = false;
    try {
      options.signal?.throwIfAborted();
      const result = await body(run);
      const reply = options.request === undefined ? undefined : toBuffer((result as Bytes | undefined) ?? "");
      isCommitting = true;
      await run.commit(reply);
      if (!reply) return result;
      if (!run.firstReply) return { reply, repeated: false };
    } catch (error) {
      // Only a commit under the same request key, or its first reply, settles an unknown commit.
      const wasKnown = !mayHaveEffect;
      mayHaveEffect ||= isCommitting && hasCode(error, "unknown");
      // The tries of that commit may have used up the time, so there is always one more run.
      if (run.conflict && (performance.now() < until || (wasKnown && mayHaveEffect))) continue;
      if (!run.firstReply) throw mayHaveEffect ? asUnknown(error) : error;
    }
    return { reply: run.firstReply, repeated: true };
  }
}
