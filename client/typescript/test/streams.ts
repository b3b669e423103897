// Watches and logs.

import assert from "node:assert/strict";
import { Client, type LogRecord } from "areg";
import { catchUp, check, client, collect, fails, faults, next, Proxy, refusing, second } from "./support.js";

const values = (records: LogRecord[]) => records.map((record) => record.value.toString()).join("");

check("a watch reports the present value and its changes, until it is aborted", async (key) => {
  const controller = new AbortController();
  const reason = new Error("enough");
  await client.put(key, "1");
  await client.put(`${key}longer`, "1");
  const events = client.watch(key, { signal: controller.signal });
  assert.deepEqual(await catchUp(events, ""), [`put ${key} 1`]);
  const value = Buffer.from("ü😀".repeat(100_000)); // Its characters are split between packets.
  const tag = await client.put(key, value);
  assert.deepEqual(await next(events), { kind: "put", key: Buffer.from(key), value, tag });
  const deleted = await client.delete(key);
  assert.deepEqual(await next(events), { kind: "delete", key: Buffer.from(key), tag: deleted });
  const pending = events.next();
  setImmediate(() => controller.abort(reason));
  await assert.rejects(pending, reason);
});

check("a watch closes its connection at the end of its loop, and at an abort between events", async (key, context) => {
  const proxy = await Proxy.start(context);
  const untilClosed = () => proxy.plan("watch", (forward, response) =>
    new Promise((resolve) => void faults.none(forward, response.on("close", resolve))));
  let closed = untilClosed();
  for await (const event of proxy.client().watch(key)) if (event.kind === "current") break;
  await closed;

  closed = untilClosed();
  const controller = new AbortController();
  await next(proxy.client().watch(key, { signal: controller.signal }));
  controller.abort();
  await closed;
});

check("a watch goes on at another gateway, and reports only what has changed meanwhile", async (prefix, context) => {
  const proxy = await Proxy.start(context);
  for (const end of ["same", "changed", "deleted"]) await client.put(prefix + end, "1");
  const events = proxy.client(refusing, second).watch(prefix, { prefix: true });
  assert.deepEqual(await catchUp(events, prefix), ["put changed 1", "put deleted 1", "put same 1"]);
  proxy.cutConnections();
  assert.equal((await next(events)).kind, "unavailable");
  await client.put(`${prefix}changed`, "2");
  await client.put(`${prefix}new`, "2");
  await client.delete(`${prefix}deleted`);
  assert.deepEqual(await catchUp(events, prefix), ["delete deleted", "put changed 2", "put new 2"]);
  assert.deepEqual(proxy.routes, ["watch"]);
  await events.return();
});

check("a watch outlasts an outage, and takes no unreadable or unsent key for deleted", async (prefix, context) => {
  const proxy = await Proxy.start(context);
  const replyWith = (events: string) => void proxy.plan("watch", (_, response) => response.end(events));
  await client.put(`${prefix}a`, "1");
  const events = proxy.client().watch(prefix, { prefix: true, timeout: 300 });
  assert.deepEqual(await catchUp(events, prefix), ["put a 1"]);
  for (let count = 0; count < 9; count++) void proxy.plan("watch", faults.badGateway);
  replyWith('event: error\ndata: {"error":"unavailable","message":"stops"}\n\n');
  replyWith("event: current\ndata: {}\n"); // Without its empty line, it is no event.
  replyWith(`event: unavailable\ndata: {"error":"corrupt","key":"${prefix}a"}\n\nevent: current\ndata: {}\n\n`);
  proxy.cutConnections();
  assert.deepEqual(await catchUp(events, prefix), ["unavailable", "unavailable", "unavailable", "unavailable a"]);
  replyWith('event: error\ndata: {"error":"unauthorized","message":"revoked"}\n\n');
  await fails("unauthorized", collect(events));
});

check("a watch fails if no gateway answers at its start", async (key) => {
  await fails("unavailable", next(new Client({ urls: [refusing], timeout: 50 }).watch(key)));
});

if (process.env.AREG_TEST_SLOW) {
  check("a watch leaves a silent gateway, and stays at an idle one", async (key, context) => {
    const proxy = await Proxy.start(context);
    const idle = client.watch(key);
    await catchUp(idle, key);
    const change = next(idle);
    proxy.usual = (_, response) => response.writeHead(200).flushHeaders();
    const events = proxy.client(second).watch(key);
    assert.deepEqual(await catchUp(events, key), ["unavailable"]);
    await client.put(key, "v");
    assert.equal((await change).kind, "put");
    await Promise.all([idle.return(), events.return()]);
  });
}

check("a log is appended to, read in both directions, and trimmed", async (key) => {
  const log = client.log(key);
  const tag = 2n ** 63n + 1n;
  assert.deepEqual(await collect(log.read()), []);
  const start = await log.append("a", { tags: [tag, 7n], after: 0n });
  const last = await log.appendMany([{ value: "b" }, { value: "c", tags: [tag] }, { value: "d" }], { after: start });
  await fails("stale", log.append("x", { after: start }));
  await fails("stale", log.append("x", { after: start, tag }));
  const records = await collect(log.read({ pageSize: 3 }));
  const { id } = await log.tail();
  assert.deepEqual(records[2], { position: records[2]?.position, tags: [tag], value: Buffer.from("c"), logId: id });
  assert.equal(values(records), "abcd");
  assert.equal(values(await collect(log.read({ tag, pageSize: 1 }))), "ac");
  for (const pageSize of [1, 2, 3]) assert.equal(values(await collect(log.read({ backward: true, pageSize }))), "dcba");
  await fails("stale", collect(log.read({ id: id ^ 1n })));
  await log.trim(last);
  assert.deepEqual(await log.tail(), { id, last, trimmed: last - 1n });
  assert.equal(values(await collect(log.read())), "d");
  await fails("stale", next(log.follow({ from: start })));
});

check("a followed log goes on at another gateway, without a gap or a repetition", async (key, context) => {
  const proxy = await Proxy.start(context);
  const records = proxy.client(second).log(key).follow();
  const waiting = next(records);
  await client.log(key).append("a");
  assert.equal(values([await waiting]), "a");
  proxy.cutConnections();
  await client.log(key).appendMany([{ value: "b" }, { value: "c" }]);
  assert.equal(values([await next(records), await next(records)]), "bc");
  await records.return();
});

check("a followed log does not go on in a new log of the same name", async (key, context) => {
  const proxy = await Proxy.start(context);
  await client.log(key).append("old");
  const records = proxy.client(second).log(key).follow();
  await next(records);
  proxy.cutConnections();
  await client.delete(key);
  await client.log(key).appendMany([{ value: "a" }, { value: "b" }]);
  await fails("stale", next(records));
});
