// Makes one watch of the streams of several gateways.

import type { AregError } from "./error.js";
import { bytes, decodeError, type ErrorJson, type WithBytes } from "./wire.js";

export type WatchEvent =
  | { kind: "put"; key: Buffer; value: Buffer; tag: string }
  /** There is no tag if the key was deleted while the watch had no gateway. */
  | { kind: "delete"; key: Buffer; tag?: string }
  /** The watch has caught up: after the present values, and after each outage. */
  | { kind: "current" }
  /** The watch may be behind until the next "current". With a key, only that key is unreadable. */
  | { kind: "unavailable"; key?: Buffer; error: AregError };

/** Each new stream begins with all present values. Leaves out the known ones, and reports the missing ones. */
export async function* watchEvents(stream: AsyncIterable<[string, unknown]>): AsyncGenerator<WatchEvent, void> {
  const tags = new Map<string, string | undefined>(); // By the key in latin1. An unreadable key has no tag.
  let missing = new Set<string>();
  for await (const [kind, data] of stream) {
    if (kind === "put" || kind === "delete") {
      const json = data as WithBytes<"key" | "value"> & { tag: string };
      const key = bytes(json, "key");
      const name = key.toString("latin1");
      missing.delete(name);
      if (kind === "delete") {
        tags.delete(name);
        yield { kind, key, tag: json.tag };
      } else if (tags.get(name) !== json.tag) {
        tags.set(name, json.tag);
        yield { kind, key, value: bytes(json, "value"), tag: json.tag };
      }
    } else if (kind === "current") {
      for (const name of missing) {
        tags.delete(name);
        yield { kind: "delete", key: Buffer.from(name, "latin1") };
      }
      missing.clear();
      yield { kind };
    } else if (kind === "unavailable") {
      const error = decodeError(data as ErrorJson);
      if (error.key) {
        missing.delete(error.key.toString("latin1"));
        tags.set(error.key.toString("latin1"), undefined);
      }
      yield { kind, key: error.key, error };
    } else if (kind === "lost") {
      missing = new Set(tags.keys());
      yield { kind: "unavailable", error: data as AregError };
    }
  }
}
