// How the HTTP API spells bytes, times and errors.

import { types } from "node:util";
import { AregError, type ErrorCode } from "./error.js";

/** A string stands for its UTF-8. */
export type Bytes = string | Uint8Array;
export type Query = Record<string, Bytes | number | bigint | boolean | undefined>;
/** JSON has bytes under NAME if they are text, and under NAME_base64 if not. */
export type WithBytes<Name extends string> = Partial<Record<Name | `${Name}_base64`, string>>;
export type ErrorJson = WithBytes<"key"> & { error: ErrorCode; message: string; tag?: string | null };

/** Makes a copy. JavaScript callers can pass anything. */
export function toBuffer(bytes: Bytes): Buffer {
  if (typeof bytes === "string" || types.isUint8Array(bytes)) return Buffer.from(bytes);
  throw new AregError("invalid", `expected a string or a Uint8Array, but got a value of type ${typeof bytes}`);
}

/** A misspelled condition must not give a write without a condition. */
export function checkOptions(options: object, names: readonly string[]): void {
  if (typeof options !== "object") throw new AregError("invalid", "the options must be an object");
  const name = Object.keys(options).find((name) => !names.includes(name));
  if (name !== undefined) throw new AregError("invalid", `unknown option "${name}"; known are ${names.join(", ")}`);
}

export function toBase64(bytes: Bytes): string;
export function toBase64(bytes: Bytes | undefined): string | undefined;
export function toBase64(bytes: Bytes | undefined): string | undefined {
  return bytes === undefined ? undefined : toBuffer(bytes).toString("base64");
}

export function optionalBytes<Name extends string>(json: WithBytes<NoInfer<Name>>, name: Name): Buffer | undefined {
  const text = json[name];
  const base64 = json[`${name}_base64`];
  if (text !== undefined) return Buffer.from(text);
  return base64 === undefined ? undefined : Buffer.from(base64, "base64");
}

export function bytes<Name extends string>(json: WithBytes<NoInfer<Name>>, name: Name): Buffer {
  return optionalBytes(json, name) ?? Buffer.alloc(0);
}

export function duration(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : `${Math.ceil(ms)}ms`;
}

/** URLSearchParams would replace bytes that are not UTF-8. */
export function encodeQuery(query: Query): string {
  const escape = (byte: string) => "%" + byte.charCodeAt(0).toString(16).padStart(2, "0");
  const pairs = Object.entries(query).flatMap(([name, value]) => {
    if (value === undefined) return [];
    const latin1 = Buffer.from(value instanceof Uint8Array ? value : String(value)).toString("latin1");
    return `${name}=${latin1.replace(/[^\w.-]/g, escape)}`;
  });
  return pairs.join("&");
}

export function decodeError(json: ErrorJson): AregError {
  return new AregError(json.error, json.message, { tag: json.tag ?? undefined, key: optionalBytes(json, "key") });
}
