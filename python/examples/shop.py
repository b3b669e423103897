"""A small shop with a transaction, a job, a leader and a watch. docs/use/tutorial.md explains it."""

import socket

import areg


def place_order(client: areg.Client, order_id: int) -> str:
    def place(txn: areg.Transaction) -> bytes:
        stock = int(txn["shop/stock"])
        if stock < 1:
            return b"sold out"
        txn["shop/stock"] = b"%d" % (stock - 1)
        txn[f"shop/orders/{order_id}"] = b"1 apple"
        txn.push("shop/mail", b"shop/orders/%d" % order_id)
        return b"placed"

    reply: bytes = client.transact(place, request=f"shop/requests/{order_id}")
    return reply.decode()


def send_mail(client: areg.Client) -> None:
    with client.lease("shop/leader", socket.gethostname().encode(), ttl=10) as leader:
        print("leader")
        queue = client.queue("shop/mail", auto_renew=True)
        while not leader.lost.is_set() and (job := queue.take()):
            with job:  # finishes the job, or gives it back after an exception
                print("mail for", job.data.decode())


def watch_orders(client: areg.Client, count: int) -> int:
    orders = set()
    with client.watch("shop/orders/", prefix=True) as events:
        for event in events:
            if event.kind == "put":
                orders.add(event.key)
            if len(orders) >= count:
                break
    return len(orders)


if __name__ == "__main__":
    with areg.Client() as client:  # from AREG_SEEDS
        client["shop/stock"] = b"3"
        for order_id in range(1, 5):
            print(f"order {order_id}: {place_order(client, order_id)}")
        send_mail(client)
        print("watched", watch_orders(client, 3), "orders")
