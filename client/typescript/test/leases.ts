// Locks, leases and queues.

import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { AregError } from "areg";
import { check, client, fails, faults, Proxy, relay, second, text } from "./support.js";

check("a lock has one holder, and its token fences the earlier one", async (key) => {
  const data = `${key}data`;
  const old = await client.lock(key);
  assert.equal(await client.fencedGet(data, old.token), undefined);
  await client.fencedPut(data, old.token, "old");
  await fails("busy", client.lock(key, { wait: 0 }));
  await fails("busy", client.lock(key, { wait: 50 }));
  const waiting = client.lock(key);
  await old.release();
  const lock = await waiting;
  assert.deepEqual([old.left, old.lost.aborted, lock.token > old.token], [0, false, true]);
  assert.equal(String(await client.fencedGet(data, lock.token)), "old");
  await fails("stale", client.fencedPut(data, old.token, "late"));
  assert.equal(String(await client.fencedGet(data)), "old");
  await lock.release();
});

check("await using releases a lock and an unfinished job, and reports a loss", async (key) => {
  const queue = client.queue(`${key}queue`);
  await queue.push("job");
  await assert.rejects(async () => {
    await using lock = await client.lock(key);
    await using job = await queue.take();
    throw new RangeError(`${lock.token} ${job?.attempt}`);
  }, RangeError);
  await (await client.lock(key, { wait: 0 })).release();
  {
    await using job = await queue.take({ wait: 0 });
    assert.ok(job);
    await job.finish();
  }
  assert.equal(await queue.take({ wait: 0 }), undefined);
  await fails("stale", (async () => {
    await using old = await client.lock(key, { lease: 600, autoRenew: false });
    await using lock = await client.lock(key);
    assert.ok(lock.token > old.token);
  })());
  await assert.rejects(async () => {
    await using old = await client.lock(key, { lease: 600, autoRenew: false });
    await (await client.lock(key)).release();
    throw new RangeError(String(old.token));
  }, (both: SuppressedError) => (both.error as AregError).code === "stale" && both.suppressed instanceof RangeError);
});

check("a lease is renewed in the background, also past a hung gateway", async (key, context) => {
  const proxy = await Proxy.start(context);
  const lease = await proxy.client(second).lease(key, "me", { lease: 2000 });
  proxy.usual = faults.hang;
  await fails("busy", client.lease(key, "other", { wait: 3500 }));
  assert.deepEqual([await text(key), lease.lost.aborted], ["me", false]);
  await lease.release();
  assert.equal(await text(key), undefined);
});

check("a lease without renewals is lost before the next holder gets it", async (key, context) => {
  const proxy = await Proxy.start(context);
  const old = await proxy.client().lease(key, "old", { lease: 600 });
  proxy.usual = faults.hang;
  const lease = await client.lease(key, "new");
  assert.deepEqual([old.left, old.lost.aborted, lease.token > old.token], [0, true, true]);
  await lease.release();
});

check("a refused renewal signals the loss at once, also after a lost try", async (key, context) => {
  const proxy = await Proxy.start(context);
  const lease = await proxy.client().lease(key, "me", { lease: 60_000 });
  await client.put(key, "other");
  void proxy.plan("lease/renew", faults.loseReply);
  await fails("stale", lease.renew());
  assert.deepEqual([lease.left, (lease.lost.reason as AregError).code], [0, "stale"]);
  await fails("stale", lease.release());
  assert.equal(await text(key), "other");
});

check("a lease counts from the sending of its request", async (key, context) => {
  const proxy = await Proxy.start(context);
  let arrived = 0;
  proxy.usual = async (forward, response) => {
    arrived = performance.now();
    relay(await sleep(100, await forward()), response);
  };
  const lock = await proxy.client().lock(key, { lease: 60_000, autoRenew: false });
  assert.ok(performance.now() + lock.left <= arrived + 60_000);
  const acquired = arrived;
  await lock.renew();
  assert.ok(lock.left + performance.now() > acquired + 60_000 && performance.now() + lock.left <= arrived + 60_000);
  await lock.release();
});

check("a lease ends when the wall clock jumps ahead, as after a suspension", async (key, context) => {
  const lock = await client.lock(key, { lease: 60_000 });
  const later = Date.now() + 60_000;
  context.mock.method(Date, "now", () => later);
  assert.equal(lock.left, 0);
  await once(lock.lost, "abort");
});

check("a lock that comes after a long wait is renewed before it is returned", async (key, context) => {
  const proxy = await Proxy.start(context);
  await client.lock(key, { lease: 1200, autoRenew: false });
  const lock = await proxy.client().lock(key, { lease: 1000, autoRenew: false });
  assert.deepEqual(proxy.routes, ["lock/acquire", "lock/renew"]);
  assert.ok(lock.left > 0);
  await lock.release();
});

check("a grant that another client has taken meanwhile is not returned", async (key, context) => {
  const proxy = await Proxy.start(context);
  let otherToken = 0n;
  void proxy.plan("lock/acquire", async (forward, response) => {
    const reply = await forward();
    const other = await client.lock(key);
    otherToken = other.token;
    await other.release();
    relay(reply, response);
  });
  const lock = await proxy.client().lock(key, { lease: 600 });
  assert.ok(lock.token > otherToken);
  await lock.release();
});

check("a waiting take goes on at another gateway", async (key, context) => {
  const proxy = await Proxy.start(context);
  const lost = proxy.plan("queue/take", faults.loseRequest);
  const taken = proxy.client(second).queue(key).take();
  await lost;
  const id = await client.queue(key).push(Buffer.from([0xff, 0]));
  const job = await taken;
  assert.deepEqual([job?.id, job?.attempt, job?.value], [id, 1, Buffer.from([0xff, 0])]);
  await job?.finish();
  assert.equal(await client.queue(key).take({ wait: 50 }), undefined);
});

check("jobs are released, delayed, set aside, retried and dropped", async (key) => {
  const queue = client.queue(key);
  const states = async () => (await queue.jobs()).jobs.map((job) => `${job.value.toString()} ${job.state}`).sort();
  const id = await queue.push("a");
  const delayed = await queue.push("b", { delay: 60_000 });
  const job = await queue.take();
  assert.deepEqual(await states(), ["a taken", "b delayed"]);
  assert.equal((await queue.jobs({ limit: 1 })).more, true);
  await job?.release();
  assert.equal(await queue.take({ wait: 0, maxAttempts: 1 }), undefined);
  await queue.drop(delayed);
  assert.deepEqual(await states(), ["a dead"]);
  await queue.retry(id);
  assert.deepEqual(await queue.count(), { waiting: 1, taken: 0, partitions: 0 });
  await (await queue.take())?.release({ delay: 60_000 });
  assert.deepEqual(await states(), ["a delayed"]);
  await queue.delete();
  assert.deepEqual(await states(), []);
});

check("jobs with one order key keep their order in a queue with partitions", async (key) => {
  const queue = client.queue(key);
  const options = { partitions: 4, orderKey: Buffer.from([0xff]) };
  for (const value of "abc") await queue.push(value, options);
  await client.transact((txn) => txn.push(key, "d", options));
  assert.deepEqual(await queue.count(), { waiting: 4, taken: 0, partitions: 4 });
  for (const value of "abcd") {
    const job = await queue.take();
    assert.equal(job?.value.toString(), value);
    await job.finish();
  }
});

check("a lease in seconds is refused", async (key) => {
  assert.match((await fails("invalid", client.lock(key, { lease: 10 }))).message, /milliseconds/);
  await fails("invalid", client.lease(key, "me", { lease: 99 }));
  await fails("invalid", client.queue(key).take({ lease: 10 }));
});

check("a grant that is lost at once is repeated only after a pause", async (key, context) => {
  const proxy = await Proxy.start(context);
  void proxy.plan("lock/acquire", async (_, response) => response.end(await sleep(400, '{"token":"1"}')));
  const lost = proxy.plan("lock/renew", (_, response) => {
    response.writeHead(412, { "Areg-Error": "stale" }).end("{}");
    return performance.now();
  });
  const repeated = proxy.plan("lock/acquire", (forward, response) => {
    void faults.none(forward, response);
    return performance.now();
  });
  await (await proxy.client().lock(key, { lease: 1000 })).release();
  assert.ok(Number(await repeated) - Number(await lost) >= 90);
});
