"""Hosts whose disks are slow, hang or fail, by disk_layer.c."""

import contextlib
import fcntl
import itertools
import os
import pathlib
from unittest import mock

import harness

PATIENCE_S = 120  # for a state; also the timeout of clients whose requests a test holds up


def disk_layer(**variables):
    """Hosts that start within this with statement have the layer, with its gates and these further variables."""
    built = harness.BIN_DIR.parent / "tests/cluster/libdisk_layer.so"  # The release build has no tests.
    layer = pathlib.Path(os.environ.get("AREG_TEST_DISK_LAYER", built))
    assert layer.exists(), f"{layer} is not built"
    return mock.patch.dict(os.environ, {"LD_PRELOAD": str(layer), "DISK_GATES": "1"} | variables)


class Disk:
    """The controls of a host with the layer. A size is "small" or "large"."""

    def __init__(self, data_dir, counts_reads=True):
        self.fragments = data_dir / "fragments"
        self._dir = data_dir
        if counts_reads:
            self._file("reads").write_text("")

    def _file(self, ending):
        return pathlib.Path(f"{self._dir}.{ending}")

    @contextlib.contextmanager
    def blocked(self, size):
        """Reads of this size hang until the with statement ends."""
        with open(self._file(size), "w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            yield

    def let_further_reads_pass(self, size):
        self._file(size).unlink()

    def lose_cache(self):
        self._file("uncached").touch()

    def fail_at(self, data):
        """Reads fail at the place where the file has this data."""
        self._file("bad").write_text(str(self.fragments.read_bytes().index(data)))

    def fail_all_reads(self):
        self._file("bad").write_text("all")

    def fail_flushes(self):
        self._file("dead").touch()

    def delay_flushes(self, milliseconds):
        self._file("delay").write_text(milliseconds)

    def mend(self):
        for ending in "bad", "dead", "delay":
            self._file(ending).unlink(missing_ok=True)

    def _events(self):
        return [line.split(" ", 2) for line in self._file("reads").read_text().split("\n")[:-1]]

    def threads(self):
        """The name of the thread of each read that has begun."""
        return [thread for event, _, thread in self._events() if event == "begin"]

    def depths(self):
        """The number of reads under way: at first, and after each begin or end."""
        return list(itertools.accumulate((1 if event == "begin" else -1 for event, _, _ in self._events()), initial=0))

    def await_depth(self, count):
        harness.wait_until(lambda: self.depths()[-1] == count, PATIENCE_S, f"{count} reads are under way")


def start_hosts(stack, name, count, *flags, variables=(), **options):
    """Hosts with the layer, until the stack ends; returns their Clients, and each Aregd. options: for write_genesis."""
    cluster = stack.enter_context(harness.Clients(name))
    addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(count)}
    with disk_layer(**dict(variables)):
        return cluster, harness.start_genesis(stack, cluster, addresses, "--sync", "none", *flags, **options)
