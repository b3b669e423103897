"""
Many processes that use a cluster and do nothing: each has opened a handle and asked once. They end when the standard
input of the first one does.

    idle_clients.py LIBAREG SEEDS COUNT
"""

import ctypes
import os
import sys

KEY = b"idle"  # which exists


def be_idle(library, seeds, ready_fd):
    library.areg_stat.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t] + 3 * [ctypes.c_void_p]
    client = ctypes.c_void_p()
    value_bytes = ctypes.c_uint64()
    if library.areg_open(ctypes.byref(client), seeds.encode(), None):
        os._exit(1)
    if library.areg_stat(client, KEY, len(KEY), None, None, ctypes.byref(value_bytes)):
        os._exit(1)
    os.write(ready_fd, b".")


def main():
    path, seeds, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
    library = ctypes.CDLL(path)
    ready_fd, child_ready_fd = os.pipe()
    alive_fd, parent_alive_fd = os.pipe()
    for _ in range(count):
        if os.fork() == 0:
            os.close(parent_alive_fd)
            be_idle(library, seeds, child_ready_fd)
            os.read(alive_fd, 1)
            os._exit(0)
    os.close(child_ready_fd)
    ready_count = 0
    while ready_count < count and (dots := os.read(ready_fd, count)):
        ready_count += len(dots)
    print(ready_count, flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
