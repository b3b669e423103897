// What the tests share. tests/cluster/api/test_typescript.py runs them, with two gateways in AREG_URL.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";
import { test, type TestContext } from "node:test";
import { AregError, Client, type ErrorCode, type WatchEvent } from "areg";

export function variable(name: string): string {
  return process.env[name] ?? assert.fail(`${name} is not set`);
}

export const [first, second] = variable("AREG_URL").split(",") as [string, string];
export const refusing = variable("AREG_TEST_REFUSING_URL");
export const client = new Client();

// A failed test may leave a watch or a lease open. Its report must still arrive.
const watchdog = setTimeout(() => {
  console.error("something keeps the process alive");
  process.exit(1);
}, 40_000).unref();

/** A test with a deadline, and a key or prefix that no other test uses. */
export function check(claim: string, body: (key: string, context: TestContext) => Promise<void> | void): void {
  test(claim, { timeout: 30_000 }, (context) => {
    watchdog.refresh();
    return body(`${randomUUID()}/`, context);
  });
}

export async function fails(code: ErrorCode, call: Promise<unknown>): Promise<AregError> {
  const error = await call.then(() => "a success", (error: unknown) => error);
  assert.ok(error instanceof AregError && error.code === code, `${String(error)} instead of ${code}`);
  return error;
}

export async function text(key: string): Promise<string | undefined> {
  return (await client.get(key))?.toString();
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

export async function next<T>(items: AsyncIterator<T, void>): Promise<T> {
  return (await items.next()).value ?? assert.fail("the iterator has ended");
}

/** The events before the next "current", sorted, without the prefix of their keys. */
export async function catchUp(events: AsyncIterator<WatchEvent, void>, prefix: string): Promise<string[]> {
  const lines = [];
  for (let event; (event = await next(events)).kind !== "current"; ) {
    const words = [event.kind, event.key?.subarray(prefix.length), event.kind === "put" && event.value];
    lines.push(words.filter(Boolean).join(" "));
  }
  return lines.sort();
}

/** Handles a request of the proxy. `forward` sends it to the gateway. */
export type Fault = (forward: () => Promise<http.IncomingMessage>, response: http.ServerResponse) => unknown;

export function relay(reply: http.IncomingMessage, response: http.ServerResponse): void {
  response.writeHead(reply.statusCode ?? 0, reply.headers).flushHeaders();
  pipeline(reply, response, () => undefined);
}

export const faults = {
  none: async (forward, response) => relay(await forward(), response),
  hang: () => undefined,
  loseRequest: (_, response) => response.destroy(),
  loseReply: (forward, response) => forward().then(() => response.destroy()),
  cutReply: (forward, response) => forward().then(() => {
    response.writeHead(200, { "Content-Length": 100, ETag: '"1.1"' }).write("{", () => response.destroy());
  }),
  badGateway: (forward, response) => forward().then(() => response.writeHead(502).end("Bad Gateway")),
  busyProxy: (forward, response) => forward().then(() => response.writeHead(503).end('{"error":"unavailable"}')),
  unavailable: (_, response) => response.writeHead(503, { "Areg-Error": "unavailable" }).end("{}"),
} satisfies Record<string, Fault>;

/** Stands before the first gateway, until the test ends. */
export class Proxy {
  url = "";
  /** Of all requests so far. */
  readonly routes: string[] = [];
  /** For requests without a planned fault. */
  usual: Fault = faults.none;
  readonly #planned: [string, Fault][] = [];
  readonly #server = http.createServer((request, response) => this.#serve(request, response));

  static async start(context: TestContext): Promise<Proxy> {
    const proxy = new Proxy();
    await once(proxy.#server.listen(0, "127.0.0.1"), "listening");
    proxy.url = `http://127.0.0.1:${(proxy.#server.address() as AddressInfo).port}`;
    context.after(() => {
      proxy.#server.close();
      proxy.cutConnections();
    });
    return proxy;
  }

  /** A client that tries the proxy first, and then these gateways. */
  client(...urls: string[]): Client {
    return new Client({ urls: [this.url, ...urls] });
  }

  /** For one request to this route. Resolves when the fault's function has ended. */
  plan(route: string, fault: Fault): Promise<unknown> {
    return new Promise((resolve) => this.#planned.push([route, (...request) => resolve(fault(...request))]));
  }

  cutConnections(): void {
    this.#server.closeAllConnections();
  }

  #serve(request: http.IncomingMessage, response: http.ServerResponse): void {
    const { method, headers, url = "" } = request;
    const route = url.slice("/v1/".length, url.indexOf("?"));
    this.routes.push(route);
    const index = this.#planned.findIndex(([planned]) => planned === route);
    const fault = index < 0 ? this.usual : this.#planned.splice(index, 1)[0]![1];
    const forward = () => new Promise<http.IncomingMessage>((resolve) => {
      const upstream = http.request(first + url, { method, headers, agent: false }, resolve);
      request.pipe(upstream.on("error", () => response.destroy()));
      response.on("close", () => upstream.destroy());
    });
    fault(forward, response);
  }
}
