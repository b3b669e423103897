// The public names of the package.

/// <reference types="node" preserve="true" />

export { Client } from "./client.js";
export type { ClientOptions, Entry, ListedKey, PutOptions, Stat } from "./client.js";
export { AregError } from "./error.js";
export type { ErrorCode } from "./error.js";
export type { CallOptions } from "./gateways.js";
export type { Lease, LeaseOptions } from "./lease.js";
export type { AppendOptions, Log, LogRecord, ReadOptions } from "./log.js";
export type { Job, ListedJob, PushOptions, Queue } from "./queue.js";
export type { Committed, RequestOptions, Transaction } from "./transaction.js";
export type { WatchEvent } from "./watch.js";
export type { Bytes } from "./wire.js";
