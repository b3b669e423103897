// The client, with the calls for values.

import { AregError, ignore } from "./error.js";
import { Gateways, type Call, type CallOptions } from "./gateways.js";
import { readBody } from "./http.js";
import { Lease, type LeaseOptions } from "./lease.js";
import { Log } from "./log.js";
import { Queue } from "./queue.js";
import { transact, type Committed, type RequestOptions, type Transaction } from "./transaction.js";
import { watchEvents, type WatchEvent } from "./watch.js";
import {
  bytes, checkOptions, decodeError, duration, optionalBytes, toBuffer, type Bytes, type ErrorJson, type WithBytes,
} from "./wire.js";

export interface ClientOptions {
  /** The gateways (default: AREG_URL, separated by commas). */
  urls?: readonly string[];
  /** Default: AREG_TOKEN. */
  token?: string;
  /** Default: keys go to the pools of the gateway's cluster file. */
  pool?: string;
  /** Milliseconds (default: 5000). */
  timeout?: number;
  /** Trust only these certificates, in PEM (default: those of Node.js). */
  ca?: string | Buffer;
}

export interface Stat {
  tag: string;
  bytes: number;
  /** The milliseconds that are left, if the key expires. */
  ttl?: number;
}

export interface Entry extends Stat {
  value: Buffer;
}

export interface ListedKey {
  key: Buffer;
  tag?: string;
  bytes?: number;
  /** Only with the option `values`. */
  value?: Buffer;
  /** Why the value is unreadable. */
  error?: AregError;
}

export interface PutOptions extends CallOptions {
  /** Milliseconds after which the key is deleted. */
  ttl?: number;
  /** Throw "stale" unless the key has this tag. null expects no value. */
  ifTag?: string | null;
}

type Body<T> = (txn: Transaction) => Promise<T> | T;
type ListedJson = WithBytes<"key" | "value"> & Partial<ErrorJson> & { tag?: string; bytes?: number };

function condition(options: { ifTag?: string | null }): Record<string, string> {
  if (!("ifTag" in options)) return {};
  const tag = options.ifTag;
  if (tag === null) return { "If-None-Match": "*" };
  // `ifTag: entry?.tag` must not write without a condition.
  if (tag === undefined || !/^[\w.]+$/.test(tag)) throw new AregError("invalid", "ifTag must be a tag, or null");
  return { "If-Match": `"${tag}"` };
}

/** Any number of calls may run at once. There is nothing to close. */
export class Client {
  readonly #gateways: Gateways;

  constructor(options: ClientOptions = {}) {
    checkOptions(options, ["urls", "token", "pool", "timeout", "ca"]);
    const { urls = (process.env.AREG_URL ?? "").split(","), token = process.env.AREG_TOKEN ?? "" } = options;
    this.#gateways = new Gateways({ ...options, urls, token, timeout: options.timeout ?? 5000 });
  }

  /** Returns undefined if the key has no value, as read() and stat() do. */
  async get(key: Bytes, options: CallOptions = {}): Promise<Buffer | undefined> {
    return (await this.read(key, options))?.value;
  }

  /** The value with its tag. */
  read(key: Bytes, options: CallOptions = {}): Promise<Entry | undefined> {
    return this.#gateways.send({ kind: "read", route: "kv", query: { key } }, options, async (response) => {
      const value = await readBody(response);
      const tag = response.headers.etag?.split('"')[1];
      if (!tag) throw new Error("the reply has no ETag");
      const ttl = response.headers["areg-ttl-ms"];
      return { value, tag, bytes: value.length, ttl: ttl ? Number(ttl) : undefined };
    }).catch(ignore("not_found"));
  }

  async stat(key: Bytes, options: CallOptions = {}): Promise<Stat | undefined> {
    const call: Call = { kind: "read", route: "stat", query: { key } };
    const stat = await this.#gateways.json<Stat & { ttl_ms?: number }>(call, options).catch(ignore("not_found"));
    return stat && { tag: stat.tag, bytes: stat.bytes, ttl: stat.ttl_ms };
  }

  /** Returns the new tag. */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<string> {
    const query = { key, ttl: duration(options.ttl) };
    const headers = condition(options);
    const call: Call = { kind: "write", route: "kv", query, headers, body: toBuffer(value), accepts: ["ttl", "ifTag"] };
    return (await this.#gateways.json<{ tag: string }>(call, options)).tag;
  }

  /** Returns the new tag. */
  async delete(key: Bytes, options: CallOptions & { ifTag?: string } = {}): Promise<string> {
    const headers = condition(options);
    const call: Call = { kind: "write", route: "delete", query: { key }, headers, accepts: ["ifTag"] };
    return (await this.#gateways.json<{ tag: string }>(call, options)).tag;
  }

  /** The keys with a prefix, in order. Different keys may be of different moments. */
  async *list(
    prefix: Bytes = "",
    options: CallOptions & { after?: Bytes; values?: boolean; pageSize?: number } = {},
  ): AsyncGenerator<ListedKey, void> {
    const query = { prefix, after: options.after, values: options.values, limit: options.pageSize };
    for (let more = true; more; ) {
      const call: Call = { kind: "read", route: "keys", query, accepts: ["after", "values", "pageSize"] };
      const page = await this.#gateways.json<{ entries: ListedJson[]; more: boolean }>(call, options);
      for (const json of page.entries) {
        const key = bytes(json, "key");
        const error = json.error && decodeError(json as ErrorJson);
        query.after = Buffer.from(key);
        yield { key, tag: json.tag, bytes: json.bytes, value: optionalBytes(json, "value"), error };
      }
      more = page.more;
    }
  }

  /** Returns the new count. */
  async increment(key: Bytes, delta: bigint | number = 1, options: CallOptions & { ttl?: number } = {}) {
    const query = { key, delta, ttl: duration(options.ttl) };
    const call: Call = { kind: "write", route: "counter", query, accepts: ["ttl"] };
    return BigInt((await this.#gateways.json<{ count: string }>(call, options)).count);
  }

  /** Throws "busy" if the lock is still held after `wait`. */
  lock(key: Bytes, options: LeaseOptions = {}): Promise<Lease> {
    const call = { route: "lock/acquire", query: { key } };
    return Lease.acquire(this.#gateways, call, "busy", options, ({ token }: { token: string }, terms) =>
      new Lease({ ...terms, family: "lock", holder: { key, token }, token }));
  }

  /** Gives the key this value while the lease is held. Throws "busy" if the key still has a value after `wait`. */
  async lease(key: Bytes, value: Bytes, options: LeaseOptions = {}): Promise<Lease> {
    const call = { route: "lease/acquire", query: { key }, body: toBuffer(value) };
    return Lease.acquire(this.#gateways, call, "busy", options, (reply: { tag: string; token: string }, terms) =>
      new Lease({ ...terms, family: "lease", holder: { key, tag: reply.tag }, token: reply.token }));
  }

  /** From now on, the register refuses smaller tokens with "stale". Token 0 only reads. */
  fencedGet(key: Bytes, token = 0n, options: CallOptions = {}): Promise<Buffer | undefined> {
    const query = { key, token: token || undefined };
    const call: Call = { kind: token ? "repeatable" : "read", route: "fenced/get", query, settledBy: "not_found" };
    return this.#gateways.send(call, options, readBody).catch(ignore("not_found"));
  }

  async fencedPut(key: Bytes, token: bigint, value: Bytes, options: CallOptions = {}): Promise<void> {
    // Not repeatable: a late first try could replace the holder's next value.
    const call: Call = { kind: "write", route: "fenced/put", query: { key, token }, body: toBuffer(value) };
    await this.#gateways.json(call, options);
  }

  queue(key: Bytes): Queue {
    return new Queue(this.#gateways, key);
  }

  log(key: Bytes): Log {
    return new Log(this.#gateways, key);
  }

  /** Commits a request only once. The result of `body` is stored as its reply. */
  transact(body: Body<Bytes | void>, options: RequestOptions): Promise<Committed>;
  /** Runs `body`, and commits its writes. After a conflict it runs again, so it must have no other effects. */
  transact<T>(body: Body<T>, options?: CallOptions & { request?: never }): Promise<T>;
  transact(body: Body<unknown>, options: CallOptions = {}): Promise<unknown> {
    return transact(this.#gateways, body, options);
  }

  /** The present values, and then their changes. With `prefix`, those of all keys that begin with `key`. */
  watch(key: Bytes, options: CallOptions & { prefix?: boolean } = {}): AsyncGenerator<WatchEvent, void> {
    const query = options.prefix ? { prefix: key } : { key };
    return watchEvents(this.#gateways.stream({ route: "watch", query, accepts: ["prefix"] }, options));
  }
}
