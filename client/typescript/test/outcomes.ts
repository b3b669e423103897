// Failover, and the outcomes of calls that meet a fault.

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { Client } from "areg";
import { check, client, fails, faults, Proxy, refusing, second, text } from "./support.js";

for (const name of ["loseReply", "cutReply", "badGateway", "busyProxy"] as const) {
  check(`after ${name}, a write is unknown and is not repeated, and the next call moves on`, async (key, context) => {
    const proxy = await Proxy.start(context);
    const faulty = proxy.client(second);
    proxy.usual = faults[name];
    await fails("unknown", faulty.increment(key));
    assert.equal(await faulty.increment(key), 2n);
    assert.equal(proxy.routes.length, 1);
  });

  check(`after ${name}, a read is repeated`, async (key, context) => {
    const proxy = await Proxy.start(context);
    proxy.usual = faults[name];
    await client.put(key, "v");
    assert.equal(String(await proxy.client(second).get(key)), "v");
    await fails("unavailable", proxy.client().get(key, { timeout: 50 }));
  });
}

check("no write that could take effect twice is repeated", async (key, context) => {
  const proxy = await Proxy.start(context);
  proxy.usual = faults.loseRequest;
  const writes: ((client: Client) => Promise<unknown>)[] = [
    (client) => client.put(key, "v"),
    (client) => client.put(key, "v", { ifTag: null }),
    (client) => client.delete(key),
    (client) => client.increment(key),
    (client) => client.fencedPut(key, 1n, "v"),
    (client) => client.transact((txn) => txn.put(key, "v")),
    (client) => client.transact((txn) => txn.push(key, "v")),
    (client) => client.queue(key).push("v"),
    (client) => client.queue(key).retry(1n),
    (client) => client.queue(key).drop(1n),
    (client) => client.queue(key).delete(),
    (client) => client.log(key).append("v"),
    (client) => client.log(key).appendMany([{ value: "v" }]),
    (client) => client.log(key).trim(1n),
  ];
  for (const write of writes) await fails("unknown", write(proxy.client(second)));
  assert.equal(proxy.routes.length, writes.length);
  assert.equal(await text(key), undefined);
});

check("a write without effect goes on at the next gateway", async (key, context) => {
  const proxy = await Proxy.start(context);
  proxy.usual = faults.unavailable;
  assert.equal(await proxy.client(refusing, second).increment(key), 1n);
  await fails("unavailable", proxy.client(refusing).increment(key, 1, { timeout: 100 }));
});

check("a write goes on at the next gateway if its connection is never completed", async (key, context) => {
  const silent = net.createServer((socket) => socket.resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  context.after(() => silent.close());
  const urls = [`https://127.0.0.1:${(silent.address() as net.AddressInfo).port}`, second];
  assert.equal(await new Client({ urls, timeout: 500 }).increment(key), 1n);
});

check("at a hung gateway, a write is unknown, and a read goes on", async (key, context) => {
  const proxy = await Proxy.start(context);
  proxy.usual = faults.hang;
  await fails("unknown", proxy.client(second).put(key, "v", { timeout: 200 }));
  assert.equal(await proxy.client(second).get(key, { timeout: 500 }), undefined);
});

check("an abort throws its reason, unless a write was sent", async (key, context) => {
  const proxy = await Proxy.start(context);
  const reason = new Error("enough");
  const abortAt = (route: string) => {
    const controller = new AbortController();
    void proxy.plan(route, () => controller.abort(reason));
    return { signal: controller.signal, timeout: 60_000 };
  };
  await assert.rejects(client.put(key, "v", { signal: AbortSignal.abort(reason) }), reason);
  await assert.rejects(proxy.client(second).get(key, abortAt("kv")), reason);
  await fails("unknown", proxy.client(second).put(key, "v", abortAt("kv")));
  assert.equal(await text(key), undefined);
});

check("the refusal of a second try does not hide the effect of the first", async (key, context) => {
  const proxy = await Proxy.start(context);
  void proxy.plan("lock/acquire", faults.loseReply);
  await fails("unknown", proxy.client(second).lock(key, { wait: 0 }));

  await client.queue(`${key}queue`).push("v");
  const job = await proxy.client(second).queue(`${key}queue`).take();
  void proxy.plan("queue/finish", faults.loseReply);
  await fails("unknown", job!.finish());
});
