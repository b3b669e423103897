// Logs.

import type { Call, CallOptions, Gateways } from "./gateways.js";
import { bytes, toBase64, toBuffer, type Bytes, type WithBytes } from "./wire.js";

export interface LogRecord {
  position: bigint;
  tags: bigint[];
  value: Buffer;
  /** Store it with the position, and pass it as `id` when you go on reading. */
  logId: bigint;
}

export interface AppendOptions extends CallOptions {
  /** Throw "stale" if there is a record behind this position. With `tag`, only records with that tag count. */
  after?: bigint;
  tag?: bigint;
}

export interface ReadOptions extends CallOptions {
  /** The first position to read (default: the oldest record; backward, the newest). */
  from?: bigint;
  /** Throw "stale" if the log with this id was deleted. */
  id?: bigint;
  /** Read only the records with this tag. */
  tag?: bigint;
}

const READ_OPTIONS = ["from", "id", "tag"];

type RecordJson = WithBytes<"value"> & { position: string; tags: string[] };
type Page = { records: RecordJson[]; id: string; next: string; more: boolean };

function decodeRecord(json: RecordJson, id: string): LogRecord {
  const tags = json.tags.map(BigInt);
  return { position: BigInt(json.position), tags, value: bytes(json, "value"), logId: BigInt(id) };
}

export class Log {
  readonly #gateways: Gateways;

  constructor(gateways: Gateways, readonly key: Bytes) {
    this.#gateways = gateways;
  }

  /** Returns the record's position. */
  append(value: Bytes, options: AppendOptions & { tags?: readonly bigint[] } = {}): Promise<bigint> {
    return this.#append("log/append", value, options.tags?.join() || undefined, options);
  }

  /** Appends all records or none. Returns the position of the last one. */
  async appendMany(records: readonly { value: Bytes; tags?: readonly bigint[] }[], options: AppendOptions = {}) {
    const encoded = records.map(({ value, tags }) => ({ value_base64: toBase64(value), tags: tags?.map(String) }));
    return this.#append("log/batch", JSON.stringify({ records: encoded }), undefined, options);
  }

  /** The records up to the end of the log, or backward to its start. */
  async *read(options: ReadOptions & { backward?: boolean; pageSize?: number } = {}): AsyncGenerator<LogRecord, void> {
    const route = options.backward ? "log/back" : "log/read";
    const query = { key: this.key, from: options.from, id: options.id, tag: options.tag, limit: options.pageSize };
    const accepts = [...READ_OPTIONS, "backward", "pageSize"];
    for (;;) {
      const page = await this.#gateways.json<Page>({ kind: "read", route, query, accepts }, options);
      yield* page.records.map((record) => decodeRecord(record, page.id));
      if (!page.more) return;
      query.from = BigInt(page.next);
      query.id = BigInt(page.id);
    }
  }

  /** Like read(), but waits for further records, also through outages. */
  async *follow(options: ReadOptions = {}): AsyncGenerator<LogRecord, void> {
    const query = { key: this.key, from: options.from, id: options.id, tag: options.tag };
    const call = { route: "log/follow", query, accepts: READ_OPTIONS };
    for await (const [event, data] of this.#gateways.stream(call, options)) {
      if (event !== "record") continue;
      const json = data as RecordJson & { id: string };
      const record = decodeRecord(json, json.id);
      query.from = record.position + 1n;
      query.id = record.logId;
      yield record;
    }
  }

  /** The log's id, and the last positions that were appended and trimmed. */
  async tail(options: CallOptions = {}): Promise<{ id: bigint; last: bigint; trimmed: bigint }> {
    const call: Call = { kind: "read", route: "log/tail", query: { key: this.key } };
    const tail = await this.#gateways.json<Record<"id" | "last" | "trimmed", string>>(call, options);
    return { id: BigInt(tail.id), last: BigInt(tail.last), trimmed: BigInt(tail.trimmed) };
  }

  /** Removes the records below a position. */
  async trim(before: bigint, options: CallOptions = {}): Promise<void> {
    await this.#gateways.json({ kind: "write", route: "log/trim", query: { key: this.key, before } }, options);
  }

  async #append(route: string, data: Bytes, tags: string | undefined, options: AppendOptions): Promise<bigint> {
    const query = { key: this.key, tags, after: options.after, tag: options.tag };
    const accepts = route === "log/append" ? ["after", "tag", "tags"] : ["after", "tag"];
    const call: Call = { kind: "write", route, query, body: toBuffer(data), accepts };
    return BigInt((await this.#gateways.json<{ position: string }>(call, options)).position);
  }
}
