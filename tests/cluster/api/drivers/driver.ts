// The client for TypeScript, as a driver of api_drivers.py.

import { createInterface } from "node:readline";
import { AregError, Client, type Lease, type Transaction } from "areg";

/** Each op has only some of these fields. */
interface Command {
  id: number;
  op: string;
  key: string;
  value: string;
  base: string;
  token: string;
  keys: string[];
  write_count: number;
  request?: string;
}

type Line = Record<string, unknown>;

const TIMEOUT_MS = 1000;
const LEASE_MS = 500;

const client = new Client({ timeout: TIMEOUT_MS });
const locks = new Map<string, Lease>(); // by token

function print(line: Line): void {
  console.log(JSON.stringify(line));
}

function found<T>(result: T | undefined): T {
  if (result === undefined) throw new AregError("not_found", "the key has no value");
  return result;
}

async function transact({ keys, write_count, value, request }: Command, reply: Line): Promise<void> {
  const tries: string[][] = (reply.tries = []);
  async function change(txn: Transaction): Promise<string> {
    const values: string[] = [];
    const index = tries.push(values) - 1;
    for (const key of keys) values.push(String((await txn.get(key)) ?? ""));
    for (const [i, key] of keys.slice(0, write_count).entries()) {
      const count = Number(values[i]?.split(".")[0]);
      txn.put(key, `${count + 1}.${value}${index.toString(16).padStart(2, "0")}`);
    }
    return String(index);
  }
  if (request) reply.reply = String((await client.transact(change, { request })).reply);
  else await client.transact(change);
}

/** Fills `reply`. Its own result does not matter. */
async function run(command: Command, reply: Line): Promise<unknown> {
  const { key, value, token } = command;
  switch (command.op) {
    case "get": {
      const entry = found(await client.read(key));
      return Object.assign(reply, { value: String(entry.value), tag: entry.tag });
    }
    case "put":
      return (reply.tag = await client.put(key, value));
    case "update":
      return (reply.tag = await client.put(key, value, { ifTag: command.base }));
    case "create":
      return client.put(key, value, { ifTag: null });
    case "delete":
      return client.delete(key);
    case "increment":
      return client.increment(key);
    case "append":
      return client.log(key).append(value);
    case "lock": {
      const lock = await client.lock(key, { lease: LEASE_MS, wait: 0, autoRenew: false });
      locks.set(String(lock.token), lock);
      return (reply.token = String(lock.token));
    }
    case "unlock":
      return locks.get(token)!.release().finally(() => locks.delete(token));
    case "fenced_get":
      return (reply.value = String(found(await client.fencedGet(key))));
    case "fenced_put":
      return client.fencedPut(key, BigInt(token), value);
    case "transact":
      return transact(command, reply);
    case "watch":
      reply.event = "error";
      return watch(key);
    default:
      throw new Error(`unknown op ${command.op}`);
  }
}

async function watch(prefix: string): Promise<void> {
  for await (const event of client.watch(prefix, { prefix: true })) {
    if (event.kind === "delete") {
      print({ event: "delete", key: String(event.key) });
    } else if (event.kind === "put") {
      print({ event: "put", key: String(event.key), value: String(event.value), tag: event.tag });
    }
  }
}

async function answer(command: Command): Promise<void> {
  const reply: Line = { id: command.id };
  try {
    await run(command, reply);
  } catch (error) {
    Object.assign(reply, { error: error instanceof AregError ? error.code : "other", message: String(error) });
  }
  print(reply);
}

for await (const line of createInterface({ input: process.stdin })) void answer(JSON.parse(line) as Command);
