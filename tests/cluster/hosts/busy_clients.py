"""
Many processes, each with its own connection. At the same moment, half of them read a large value twice, and the others
write one twice. It prints how many have succeeded.

    busy_clients.py SEEDS COUNT
"""

import os
import signal
import sys
import traceback

import harness
from library import areg

VALUE = os.urandom(1 << 20)
TIMEOUT_S = 600


def work(seeds, number, ready_fd, go_fd):
    with areg.Client(seeds, timeout=TIMEOUT_S) as client:
        client.stat("read")
        os.close(ready_fd)
        os.read(go_fd, 1)
        for _ in range(2):
            if number % 2:
                client.put(f"written{number}", VALUE)
            else:
                assert client.get("read") == VALUE


def main():
    seeds, count = sys.argv[1], int(sys.argv[2])
    with areg.Client(seeds, timeout=TIMEOUT_S) as client:
        client.put("read", VALUE)
    os.nice(19)  # Otherwise the host would get only one share of the CPU.
    ready_fd, child_ready_fd = os.pipe()
    go_fd, parent_go_fd = os.pipe()
    for number in range(count):
        if os.fork() == 0:
            try:
                harness._end_with_parent(signal.SIGKILL)
                os.close(parent_go_fd)
                work(seeds, number, child_ready_fd, go_fd)
                os._exit(0)
            except BaseException:
                traceback.print_exc()
                os._exit(1)
    os.close(child_ready_fd)
    os.read(ready_fd, 1)  # until all have closed it
    os.close(parent_go_fd)
    print(sum(os.wait()[1] == 0 for _ in range(count)))


if __name__ == "__main__":
    main()
