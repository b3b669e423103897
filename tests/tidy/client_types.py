"""Never run: mypy checks that users see the right types of the blocking methods that are derived from async ones."""

from typing import Optional

from typing_extensions import assert_type

import areg


def use(client: areg.Client) -> None:
    assert_type(client.increment("key", delta=2, timeout=1), int)
    assert_type(client.fenced_get("key", token=None), Optional[bytes])
    assert_type(client.lock("key").acquire(), int)
    assert_type(client.lock("key").token, int)
    assert_type(client.queue("key").take(), Optional[areg.Job])
    assert_type(client.log("name").tail(), areg.Tail)
    assert_type(client.get("key"), Optional[bytes])
    assert_type(client.get("key", b""), bytes)
    assert_type(client.begin_put("key", b"", base="1.f").result(), areg.Tag)
    assert_type(client.transaction().get_many(["key"]), list[Optional[bytes]])
    assert_type(client.open("name"), areg.ObjectReader)
    assert_type(client.open("name", "xb").__enter__().commit(), areg.ObjectInfo)
    assert_type(client.open("name", "r").read(), str)
    assert_type(next(client.list_objects()), areg.ObjectInfo)
    assert_type(client.create_upload("name").complete(), areg.ObjectInfo)
    client.update("key", lambda old: None)  # type: ignore[arg-type, return-value]
    # With --strict, a comment that hides no error is an error itself.
    client.increment("key", "two")  # type: ignore[arg-type]
    client.fenced_put("key", b"value")  # type: ignore[call-arg]
