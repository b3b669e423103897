// A small shop: orders are transactions, a leader sends their mail, and a watch follows them.

import { hostname } from "node:os";
import { Client } from "areg";

const client = new Client(); // from AREG_URL and AREG_TOKEN

// The request key makes an order safe to repeat: it gets its first reply again.
async function order(id: number): Promise<string> {
  const { reply } = await client.transact(async (txn) => {
    const stock = Number(await txn.get("shop/stock") ?? 0);
    if (stock < 1) return "sold out";
    txn.put("shop/stock", String(stock - 1));
    txn.put(`shop/orders/${id}`, "1 apple");
    txn.push("shop/mail", `shop/orders/${id}`);
    return "placed";
  }, { request: `shop/requests/${id}` });
  return reply.toString();
}

// Only the leader sends mail. It stops if it loses its lease.
async function sendMail(): Promise<void> {
  await using leader = await client.lease("shop/leader", hostname());
  console.log("leader");
  for (;;) {
    await using job = await client.queue("shop/mail").take({ wait: 0, signal: leader.lost });
    if (!job) break;
    console.log(`mail for ${job.value.toString()}`);
    await job.finish();
  }
}

async function watchOrders(count: number): Promise<number> {
  const orders = new Set<string>();
  for await (const event of client.watch("shop/orders/", { prefix: true })) {
    if (event.kind === "put") orders.add(event.key.toString());
    if (orders.size >= count) break;
  }
  return orders.size;
}

await client.put("shop/stock", "3");
const watched = watchOrders(3);
for (const id of [1, 2, 3, 4]) {
  console.log(`order ${id}: ${await order(id)}`);
}
await sendMail();
console.log(`watched ${await watched} orders`);
