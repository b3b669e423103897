"""What the tests of export and import share."""

import contextlib
import io
import json
import sys
import zlib
from collections.abc import Iterator
from typing import Any

import harness

PEAK_MEMORY = "import resource as r, subprocess as s, sys; s.check_call(sys.argv[1:]); print(r.getrusage(-1).ru_maxrss)"


def unpack(stream: io.BytesIO) -> Any:
    """One msgpack value, of the types that exports use."""
    first = stream.read(1)[0]
    if first < 0x80 or first == 0xC0:
        return None if first == 0xC0 else first
    if first < 0xA0:
        return [unpack(stream) for _ in range(first & 15)]
    if first < 0xC0:
        return stream.read(first & 31).decode()
    number = int.from_bytes(stream.read(1 << (first & 3)), "big")
    return stream.read(number) if first < 0xCC else number


def frames(data: bytes) -> Iterator[tuple[int, list[Any]]]:
    """The offsets and records of an export, as docs/reference/export-format.md describes them."""
    stream = io.BytesIO(data)
    while (begin := stream.tell()) < len(data):
        _, offset, size, checksum, head_checksum, record = unpack(stream)
        assert (offset, size) == (begin, stream.tell() - begin - 34)
        assert head_checksum == zlib.crc32(data[begin : begin + 29])
        assert checksum == zlib.crc32(data[begin + 34 : stream.tell()])
        yield begin, record


def put_all(client: Any, values: dict[bytes, bytes]) -> None:
    items = list(values.items())
    for i in range(0, len(items), 500):
        for pending in [client.begin_put(key, value) for key, value in items[i : i + 500]]:
            pending.result()


def content(client: Any, prefix: bytes) -> dict[bytes, bytes]:
    return {key.key: client[key.key] for key in client.list_keys(prefix)}


def peak_memory_bytes(cluster: Any, *arguments: Any, seconds_max: int = 120) -> int:
    """Of areg. It is started by a small process, because a child inherits the peak of its parent."""
    command = [sys.executable, "-c", PEAK_MEMORY, cluster.program("areg"), *map(str, arguments)]
    return int(harness.must(harness.run(command, cluster.seeds, seconds_max=seconds_max)).stdout) << 10


def free_addresses(*hosts: str) -> dict[str, str]:
    ports: set[int] = set()
    while len(ports) < len(hosts):
        ports.add(harness.free_port())
    return {host: f"tcp://127.0.0.1:{port}" for host, port in zip(hosts, ports)}


def start_pools(stack: contextlib.ExitStack, code: str, host_count: int, shards: int, *flags: str) -> Any:
    """A cluster whose keys below "d/" are decided, and all others plain."""
    cluster = stack.enter_context(harness.Clients("backup"))
    addresses = free_addresses(*(f"s{i + 1}" for i in range(host_count)))
    decided = f'{{ name = "d"; prefix = "d/"; code = "{code}"; shards = 2; on = {json.dumps([*addresses])}; '
    pools = [decided + "decided = true; }"]
    harness.start_genesis(stack, cluster, addresses, *flags, code=code, shards=shards, more_pools=pools)
    return cluster


def numbered(number: int) -> bytes:
    """Every third record is large, and nine or ten of the others fill a part."""
    return (b"%d " % number).ljust(5000 if number % 3 == 0 else 3500)
