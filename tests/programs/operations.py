"""All that the Python package can do, on the cluster at $AREG_SEEDS; an assertion that fails ends it."""

import asyncio
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import areg


def must_raise(kind, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def operations_and_their_errors(client):
    tag = client.put("k", b"one")
    assert client.read("k") == (b"one", tag) and client.read(b"k").tag == tag
    assert client.stat("k") == (3, tag)
    newer = client.put("k", memoryview(b"two"), base=tag)
    assert newer > tag
    stale = must_raise(areg.Stale, client.put, "k", b"three", base=tag)
    assert stale.tag == newer and isinstance(stale, areg.NoEffect)
    assert client.delete("k") > newer
    assert "k" not in client and client.get("k") is None and client.get("k", b"x") == b"x"
    must_raise(KeyError, lambda: client["k"])
    must_raise(areg.NotFound, client.read, "k")
    must_raise(areg.InvalidArgument, client.put, "", b"")
    must_raise(areg.TooBig, client.put, "k", bytes((16 << 20) + 1))
    must_raise(TypeError, client.put, "k", "text")
    must_raise(TypeError, client.put, "k", 5)
    client["bytes"] = bytes(range(256)) * 1000
    assert client["bytes"] == bytes(range(256)) * 1000
    assert [host.is_up for host in client.ping()] == [True] * 5
    assert not issubclass(areg.MaybeApplied, areg.NoEffect) and issubclass(areg.MaybeApplied, areg.Error)


def many_at_once(client):
    pending = [client.begin_put(f"many {i:04}", str(i).encode()) for i in range(500)]
    assert len({one.result() for one in pending}) == 500
    assert [key.key for key in client.list_keys("many ")] == [f"many {i:04}".encode() for i in range(500)]
    given_up = client.begin_read("many 0001")
    given_up.cancel()
    must_raise(areg.Canceled, given_up.result)
    assert client.begin_read("many 0002").result().data == b"2"


def closing_tells_what_became_of_the_rest():
    client = areg.Client("tcp://127.0.0.1:1", timeout=60)
    write = client.begin_put("k", b"v")
    client.close()
    client.close()
    must_raise(areg.Canceled, write.result)


def a_signal_ends_a_call_at_once():
    with areg.Client("tcp://127.0.0.1:1", timeout=60) as client:
        threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
        begin = time.monotonic()
        must_raise(KeyboardInterrupt, client.read, "k")
        assert time.monotonic() - begin < 5
        error = must_raise(areg.Unavailable, client.read, "k", timeout=0.1)
        assert "127.0.0.1:1" in str(error)


def threads_share_a_client():
    with areg.Client() as client, ThreadPoolExecutor(4) as threads:
        assert len(set(threads.map(client.put, ["shared"] * 20, [b"v"] * 20))) == 20
    must_raise(areg.InvalidArgument, client.read, "k")


async def with_asyncio():
    async with areg.AsyncClient(inflight_max=64) as client:
        await asyncio.gather(*(client.put(f"async {i}", b"value") for i in range(1000)))
        assert len(await client.list_keys("async ")) == 1000
        data, tag = await client.read("async 1")
        assert data == b"value" and (await client.stat("async 1")) == (5, tag)
        assert await client.get("none") is None and len(await client.ping()) == 5
        await client.delete("async 1", base=tag)
        try:
            await client.read("async 1")
            raise AssertionError("it was deleted")
        except areg.NotFound:
            pass
        task = asyncio.create_task(client.read("async 2"))
        await asyncio.sleep(0)
        task.cancel()
        assert (await asyncio.gather(task, return_exceptions=True))[0].__class__ is asyncio.CancelledError
        assert (await client.read("async 2")).data == b"value"
    async with areg.AsyncClient(inflight_max=1) as client:  # who is cancelled while it waits holds up nobody
        tasks = [asyncio.create_task(client.put(f"one {i}", b"v")) for i in range(20)]
        await asyncio.sleep(0)
        for task in tasks[1::2]:
            task.cancel()
        await asyncio.wait_for(asyncio.gather(*tasks, return_exceptions=True), 30)
        assert all(task.cancelled() == (i % 2 == 1) for i, task in enumerate(tasks))
    async with areg.AsyncClient("tcp://127.0.0.1:1") as client:
        try:
            await client.read("k", timeout=0.2)
            raise AssertionError("nobody is there")
        except areg.Unavailable:
            pass


with areg.Client() as cluster:
    operations_and_their_errors(cluster)
    many_at_once(cluster)
closing_tells_what_became_of_the_rest()
a_signal_ends_a_call_at_once()
threads_share_a_client()
asyncio.run(with_asyncio())
