// Transactions.

import assert from "node:assert/strict";
import { Client, type Transaction } from "areg";
import { check, client, fails, faults, first, Proxy, second, text } from "./support.js";

async function add(txn: Transaction, key: string, delta = 1): Promise<string> {
  const sum = String(Number((await txn.get(key)) ?? 0) + delta);
  txn.put(key, sum);
  return sum;
}

check("a transaction reads its own writes, and returns the function's result", async (key) => {
  await client.put(`${key}b`, "old");
  const values = await client.transact((txn) => {
    txn.put(`${key}a`, "", { ttl: 60_000 });
    txn.delete(`${key}b`);
    txn.push(`${key}queue`, "job", { long: true });
    return txn.getMany([`${key}a`, `${key}b`, `${key}c`, `${key}c`]);
  });
  assert.deepEqual(values, [Buffer.alloc(0), undefined, undefined, undefined]);
  assert.ok((await client.stat(`${key}a`))?.ttl);
  assert.deepEqual([await text(`${key}b`), (await client.queue(`${key}queue`).count()).waiting], [undefined, 1]);
});

check("an exception or a failed condition ends a transaction without effect", async (key) => {
  const error = new Error("mine");
  await assert.rejects(client.transact((txn) => add(txn, key).then(() => Promise.reject(error))), error);
  const tag = await client.put(`${key}other`, "v");
  const expecting = (tag: string | null) => client.transact((txn) => {
    txn.expect(`${key}other`, tag);
    return add(txn, key);
  });
  assert.equal((await fails("stale", expecting(null))).key?.toString(), `${key}other`);
  await fails("stale", client.transact((txn) => txn.expect(`${key}other`, null)));
  assert.equal(await expecting(tag), "1");
});

check("a write after the function has returned is refused", async (key) => {
  let forgotten: Promise<unknown> = Promise.resolve();
  await client.transact((txn) => void (forgotten = fails("invalid", add(txn, key))));
  await forgotten;
  assert.equal(await text(key), undefined);
});

check("a conflict runs the function again, even if the function catches it", async (key) => {
  let runs = 0;
  const result = await client.transact(async (txn) => {
    const value = await txn.get(key);
    if (++runs === 1) await client.put(key, "new");
    return [String(value), await txn.get(`${key}other`).catch(() => "caught")];
  });
  assert.deepEqual([result, runs], [["new", undefined], 2]);
});

check("a transaction that always loses ends with a conflict", async (key) => {
  await fails("conflict", client.transact(async (txn) => {
    await add(txn, key);
    await client.put(key, "0");
  }, { timeout: 500 }));
  assert.equal(await text(key), "0");
});

check("concurrent transfers keep their sum, also for reads that run at once", async (key) => {
  const options = { timeout: 25_000 };
  await Promise.all([first, second, first, second].map(async (url) => {
    const own = new Client({ urls: [url] });
    for (let round = 0; round < 15; round++) {
      await own.transact(async (txn) => {
        const [a, b] = await Promise.all([add(txn, `${key}a`, 1), add(txn, `${key}b`, -1)]);
        assert.equal(Number(a) + Number(b), 0);
      }, options);
    }
  }));
  assert.deepEqual([await text(`${key}a`), await text(`${key}b`)], ["60", "-60"]);
});

check("a request is committed once, whether its function reads or not", async (key) => {
  const options = { request: `${key}request`, keep: 60_000 };
  const reply = Buffer.from("1");
  assert.deepEqual(await client.transact((txn) => add(txn, key), options), { reply, repeated: false });
  assert.deepEqual(await client.transact((txn) => add(txn, key), options), { reply, repeated: true });
  assert.deepEqual(await client.transact((txn) => txn.put(key, "2"), options), { reply, repeated: true });
  assert.equal(await text(key), "1");
  assert.ok((await client.stat(options.request))!.ttl! <= 60_000);
});

for (const [name, repeated] of [["loseReply", true], ["loseRequest", false]] as const) {
  check(`after ${name}, a commit with a request key finds its outcome`, async (key, context) => {
    const proxy = await Proxy.start(context);
    void proxy.plan("txn/commit", faults[name]);
    const committed = await proxy.client(second).transact((txn) => add(txn, key), { request: `${key}request` });
    assert.deepEqual([committed, await text(key)], [{ reply: Buffer.from("1"), repeated }, "1"]);
  });
}

check("a request runs again after a lost commit and a conflict; only a commit settles it", async (key, context) => {
  const proxy = await Proxy.start(context);
  const run = (request: string, limit: number) => {
    void proxy.plan("txn/commit", (_, response) => client.increment(key, 10).then(() => response.destroy()));
    return proxy.client(second).transact(async (txn) => {
      const sum = await add(txn, key);
      assert.ok(Number(sum) < limit);
      return sum;
    }, { request: key + request });
  };
  assert.equal((await run("one", 20)).reply.toString(), "11");
  await fails("unknown", run("two", 20));
});
