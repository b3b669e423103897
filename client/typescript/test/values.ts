// Values, keys, and the options of the client.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Client } from "areg";
import { catchUp, check, client, collect, fails, first, next, text, variable } from "./support.js";

check("a value is put, read and deleted", async (key) => {
  const readAll = () => Promise.all([client.get(key), client.read(key), client.stat(key)]);
  assert.deepEqual(await readAll(), [undefined, undefined, undefined]);
  const tag = await client.put(key, "grüße");
  const value = Buffer.from("grüße");
  const stat = { tag, bytes: 7, ttl: undefined };
  assert.deepEqual(await readAll(), [value, { ...stat, value }, stat]);
  await client.put(key, "");
  assert.equal(await text(key), "");
  await client.delete(key);
  assert.equal(await text(key), undefined);
});

check("a large value makes the round trip, and a view sends only its own bytes", async (key) => {
  const view = Uint8Array.from({ length: 3 << 20 }, (_, index) => index % 251).subarray(5, -5);
  await client.put(key, view);
  assert.ok((await client.get(key))?.equals(view));
});

check("a value expires", async (key) => {
  await client.put(key, "v", { ttl: 60_000 });
  for (const found of [await client.read(key), await client.stat(key)]) {
    assert.ok(found?.ttl && found.ttl > 30_000 && found.ttl <= 60_000, `${found?.ttl}`);
  }
  const events = client.watch(key);
  await catchUp(events, key);
  await client.put(key, "v", { ttl: 100.5 });
  for await (const event of events) if (event.kind === "delete") break;
});

check("a failed condition has no effect, and gives the present tag", async (key) => {
  const old = await client.put(key, "1", { ifTag: null });
  const tag = await client.put(key, "2", { ifTag: old });
  assert.equal((await fails("stale", client.put(key, "3", { ifTag: null }))).tag, tag);
  assert.equal((await fails("stale", client.put(key, "3", { ifTag: old }))).tag, tag);
  await fails("stale", client.delete(key, { ifTag: old }));
  for (const ifTag of [undefined, "", "1.1\r\nA: b"]) await fails("invalid", client.put(key, "3", { ifTag }));
  assert.equal(await text(key), "2");
  await client.delete(key, { ifTag: tag });
});

check("keys and values of any bytes survive calls, listings, transactions and watches", async (prefix) => {
  const allBytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  const texts = ["a//b", "../x", "%2F", "\0", "a+b c&d=e#f?", "\ufeffü\u2028😀", "\n\ndata: x\n"];
  const ends = [...texts.map((end) => Buffer.from(end)), Buffer.from([0xff]), Buffer.from([0xfe]), allBytes];
  ends.push(Buffer.alloc(1024 - prefix.length, 0x80)); // The longest key.
  const keys = ends.map((end) => Buffer.concat([Buffer.from(prefix), end])).sort((a, b) => a.compare(b));
  const pairs = keys.map((key) => [key, key]);
  for (const key of keys) await client.put(key, key);
  assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys);
  assert.deepEqual(await client.transact((txn) => txn.getMany(keys)), keys);
  const listed = await collect(client.list(prefix, { values: true, pageSize: 1 }));
  assert.deepEqual(listed.map(({ key, value }) => [key, value]), pairs);

  const events = client.watch(prefix, { prefix: true });
  const watched: [Buffer, Buffer][] = [];
  for (let event; (event = await next(events)).kind === "put"; ) watched.push([event.key, event.value]);
  await events.return();
  assert.deepEqual(watched.sort(([a], [b]) => a.compare(b)), pairs);

  await client.transact((txn) => keys.forEach((key) => txn.delete(key)));
  assert.deepEqual(await collect(client.list(prefix)), []);
});

check("a listing begins after a key, and has values only if asked", async (prefix) => {
  for (const end of "abc") await client.put(prefix + end, end);
  const listed = await collect(client.list(prefix, { after: `${prefix}a` }));
  const rows = listed.map(({ key, bytes, value }) => [key.toString(), bytes, value]);
  assert.deepEqual(rows, [[`${prefix}b`, 1, undefined], [`${prefix}c`, 1, undefined]]);
});

check("a counter has 64 bits, and many calls share a client and a signal", async (key) => {
  const { signal } = new AbortController();
  const counts = await Promise.all(Array.from({ length: 100 }, () => client.increment(key, 1, { signal })));
  assert.equal(new Set(counts).size, 100);
  assert.equal(await client.increment(key, 2n ** 62n + 1n), 2n ** 62n + 101n);
  assert.equal(await client.increment(key, -2), 2n ** 62n + 99n);
});

check("refusals have their codes", async (key) => {
  await fails("unauthorized", new Client({ token: "wrong" }).put(key, "v"));
  await fails("denied", new Client({ token: variable("AREG_TEST_SHOP_TOKEN") }).put(key, "v"));
  await fails("denied", next(new Client({ token: variable("AREG_TEST_SHOP_TOKEN") }).watch(key)));
  await fails("invalid", client.put(key, "v", { ttl: -1 }));
  await fails("invalid", client.put(key, "v", { timeout: NaN }));
  await fails("invalid", client.increment(key, 0.5));
  await fails("invalid", client.lock(key, { wait: NaN }));
  await fails("too_big", client.put(key, Buffer.alloc(100 << 20)));
  for (const bytes of [1025, 14_200, 40_000]) await fails("too_big", client.put("k".repeat(bytes), "v"));
  assert.equal(await text(key), undefined);
});

check("bad options are refused at once", () => {
  for (const options of [{ urls: [] }, { urls: ["localhost:7690"] }, { urls: [first, "http://a b"] }, { token: "" }]) {
    assert.throws(() => new Client(options), { name: "AregError", code: "invalid" });
  }
});

check("a client uses its pool", async (key) => {
  const other = new Client({ pool: "other" });
  await other.put(key, "v");
  assert.deepEqual([await other.get(key), await client.get(key)], [Buffer.from("v"), undefined]);
});

check("a write is sent only to a gateway whose certificate is trusted", async (key) => {
  const urls = [variable("AREG_TEST_TLS_URL")];
  const refused = await fails("unavailable", new Client({ urls, timeout: 100 }).increment(key));
  assert.match(refused.message, /certificate/);
  const trusting = new Client({ urls, ca: readFileSync(variable("AREG_TEST_CERTIFICATE")) });
  assert.deepEqual([await trusting.increment(key), await trusting.increment(key)], [1n, 2n]);
  await fails("unavailable", new Client({ urls, timeout: 100 }).increment(key));
});

check("an unknown option is refused, and nothing is written", async (key) => {
  const options = { iftag: null } as never;
  await client.put(key, "old");
  assert.match((await fails("invalid", client.put(key, "new", options))).message, /"iftag".*ifTag/);
  await fails("invalid", client.delete(key, options));
  await fails("invalid", client.get(key, options));
  await fails("invalid", client.lock(`${key}lock`, options));
  await fails("invalid", client.queue(`${key}queue`).push("new", options));
  await fails("invalid", client.log(`${key}log`).append("new", options));
  await fails("invalid", client.transact(() => assert.fail("it has run"), options));
  await fails("invalid", client.transact((txn) => txn.put(key, "new", options)));
  await fails("invalid", client.transact((txn) => txn.push(`${key}queue`, "new", options)));
  assert.throws(() => new Client(options), { code: "invalid" });
  assert.equal(await text(key), "old");
});

check("a value that is neither a string nor bytes is refused", async (key) => {
  for (const value of [5, null, undefined, {}, [1]] as never[]) {
    await fails("invalid", client.put(key, value));
    await fails("invalid", client.lease(key, value));
    await fails("invalid", client.fencedPut(key, 1n, value));
    await fails("invalid", client.queue(key).push(value));
    await fails("invalid", client.log(key).append(value));
    await fails("invalid", client.transact((txn) => txn.put(key, value)));
  }
});
