"""
Proxies between clients and hosts that break connections in the ways in which networks do.

A fault is one of all connections of a proxy; those that begin while it lasts have it, too. Bytes are counted for each
connection, so that a test can let the small requests of a protocol's first round pass, and cut off the large ones of
the second: exactly there, every time.
"""

import contextlib
import json
import os
import pathlib
import select
import socket
import struct
import threading
import time

import harness

READ_BYTES_MAX = 1 << 18
SLOW_READS_PER_SECOND = 50  # a slow link passes its bytes in so many portions, not all at once

TO_HOST = "to host"
TO_CLIENT = "to client"
BOTH_WAYS = (TO_HOST, TO_CLIENT)


def _inode_of(source: tuple[str, int], target: tuple[str, int]) -> int:
    """Of the local socket with these ends, by sock_diag(7); 0: it is gone. /proc/net/tcp is slow on a busy machine."""
    netlink_sock_diag, sock_diag_by_family, nlm_f_request, everything = 4, 20, 1, 0xFFFFFFFF
    request = struct.pack("BBxxI", socket.AF_INET, socket.IPPROTO_TCP, everything)
    request += struct.pack("!HH16s16s", source[1], target[1], socket.inet_aton(source[0]), socket.inet_aton(target[0]))
    request += struct.pack("III", 0, everything, everything)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, netlink_sock_diag) as kernel:
        kernel.send(struct.pack("IHHII", 16 + len(request), sock_diag_by_family, nlm_f_request, 0, 0) + request)
        reply = kernel.recv(4096)
    is_found = struct.unpack_from("H", reply, 4)[0] == sock_diag_by_family
    return int(struct.unpack_from("I", reply, 84)[0]) if is_found else 0


def _has_socket(pid: int, inode: int) -> bool:
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(OSError):  # it was closed meanwhile
            if os.readlink(descriptor) == f"socket:[{inode}]":
                return True
    return False


class _Flow:
    """One direction of one connection."""

    def __init__(self, direction, source, sink):
        self.direction = direction
        self.source = source
        self.sink = sink
        self.pending = b""  # read, and not taken by the sink yet
        self.passed_bytes = 0
        self.change = None  # see Proxy.meddle()
        self.is_forgotten = False
        self.is_frozen = False
        self.is_ended = False


class Proxy:
    """Listens on a free port of 127.0.0.1, with one thread for all connections. Use it in a with statement."""

    def __init__(self, target_port):
        self._target = ("127.0.0.1", target_port)
        self._swallowed_after = None  # bytes of one connection, from client to host; None: none are
        self._marker = None
        self._stalled = ()
        self._bytes_per_second = None  # of each connection, each way
        self._delay_seconds = 0.0  # each way
        self._flips = []  # (direction, offset, bit), for the next bytes in that direction
        self._changes = {}  # direction -> function, for the next connection
        self._barred_pids = ()
        self.accepted_count = 0
        self._lock = threading.Lock()  # held for everything but waiting
        self._incoming = {}  # descriptor -> the flow that it is the source of
        self._outgoing = {}  # descriptor -> the flow that it is the sink of
        self._slowed = {}  # flow -> when its link will have passed what was read last
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=1000)
        self._listener.setblocking(False)
        self.address = f"tcp://127.0.0.1:{self._listener.getsockname()[1]}"
        self._wake_fd = os.eventfd(0)
        self._poll = select.epoll()
        self._poll.register(self._listener, select.EPOLLIN)
        self._poll.register(self._wake_fd, select.EPOLLIN)
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        os.eventfd_write(self._wake_fd, 1)
        self._thread.join()
        self.cut()
        self._poll.close()
        self._listener.close()
        os.close(self._wake_fd)

    def passed_bytes(self):
        """Of the open connections, both ways."""
        with self._lock:
            return sum(flow.passed_bytes for flow in self._incoming.values())

    # Faults.

    def swallow_after(self, bytes_max):
        """From now on the host sees only so many bytes of a connection; the rest vanishes. None: all of them."""
        with self._lock:
            self._swallowed_after = bytes_max

    def swallow_from(self, marker):
        """A connection passes nothing more to the host once it has carried these bytes. None: no marker."""
        with self._lock:
            self._marker = marker

    def stall(self, directions=BOTH_WAYS):
        """Pass nothing on in these directions, and lose nothing."""
        with self._lock:
            self._stalled = tuple(directions)
            self._watch_all()

    def slow(self, bytes_per_second):
        """Pass on no more than this on each connection, each way."""
        with self._lock:
            self._bytes_per_second = bytes_per_second

    def delay(self, seconds: float) -> None:
        """Pass bytes on after this time, or at most twice that, each way."""
        with self._lock:
            self._delay_seconds = seconds

    def bar(self, *pids: int) -> None:
        """End all connections, and accept none from these processes: a firewall between them and the host."""
        with self._lock:
            self._barred_pids = pids
        self.cut()

    def heal(self):
        """No longer stall, slow, flip or bar anything."""
        with self._lock:
            self._barred_pids = ()
            self._flips.clear()
            self._stalled = ()
            self._bytes_per_second = None
            self._watch_all()

    def forget(self):
        """Pass nothing on, ever again, on the connections that there are; their ends are told nothing."""
        with self._lock:
            for flow in self._incoming.values():
                flow.is_forgotten = True
                flow.pending = b""
            self._watch_all()

    def freeze(self):
        """The same, and take nothing from their ends either: as if these had lost their power, and not their way."""
        self.forget()
        with self._lock:
            for flow in self._incoming.values():
                flow.is_frozen = True
            self._watch_all()

    def flip(self, direction, offset, bit):
        """Change one bit of the next bytes that pass; `offset` wraps around at their end."""
        with self._lock:
            self._flips.append((direction, offset, bit))

    def meddle(self, direction, change):
        """On the next new connection only, pass on change(offset, data) instead of the data that arrives."""
        with self._lock:
            self._changes[direction] = change

    def cut(self, is_reset=False):
        """End all connections, in order or by a reset."""
        with self._lock:
            for flow in list(self._incoming.values()):
                self._close(flow, is_reset)

    # The thread. All that follows is called with the lock.

    def _run(self):
        wait_seconds = None
        while True:
            events = self._poll.poll(wait_seconds)
            with self._lock:
                for fd, event in events:
                    if fd == self._wake_fd:
                        return
                    if fd == self._listener.fileno():
                        self._accept()
                    else:
                        self._handle(fd, event)
                wait_seconds = self._free_slowed()

    def _accept(self):
        with contextlib.suppress(OSError):  # it may be gone already
            client, source = self._listener.accept()
            if any(_has_socket(pid, _inode_of(source, client.getsockname())) for pid in self._barred_pids):
                client.close()
                return
            self.accepted_count += 1
            host = socket.socket()
            for end in (client, host):
                end.setblocking(False)
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            host.connect_ex(self._target)  # if the host is down, the first event says so
            for flow in (_Flow(TO_HOST, client, host), _Flow(TO_CLIENT, host, client)):
                flow.change = self._changes.pop(flow.direction, None)
                self._incoming[flow.source.fileno()] = flow
                self._outgoing[flow.sink.fileno()] = flow
            for end in (client, host):
                self._poll.register(end, 0)
                self._watch(end)

    def _close(self, flow, is_reset=False):
        """The whole connection of a flow."""
        for end in (flow.source, flow.sink):
            if incoming := self._incoming.pop(end.fileno(), None):
                self._slowed.pop(incoming, None)
                del self._outgoing[end.fileno()]
                if is_reset:
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                end.close()

    def _watch(self, end):
        """Wait for what can be dealt with now."""
        incoming = self._incoming[end.fileno()]
        if incoming.is_frozen or (incoming.is_forgotten and incoming.is_ended):
            events = select.EPOLLET  # that it has ended is told again and again otherwise
        else:
            is_held_up = incoming.pending or incoming in self._slowed or incoming.direction in self._stalled
            events = 0 if is_held_up or incoming.is_ended else select.EPOLLIN
            outgoing = self._outgoing[end.fileno()]
            if outgoing.pending and not (self._delay_seconds and outgoing in self._slowed):
                events |= select.EPOLLOUT
        self._poll.modify(end, events)

    def _watch_all(self):
        for flow in self._incoming.values():
            self._watch(flow.source)

    def _handle(self, fd, event):
        incoming = self._incoming.get(fd)
        if not incoming:
            return  # closed a moment ago
        try:
            if event & select.EPOLLOUT:
                self._give(self._outgoing[fd])
            if event & select.EPOLLIN:
                self._take(incoming)
            elif event & (select.EPOLLHUP | select.EPOLLERR):
                raise ConnectionResetError
        except BlockingIOError:
            pass
        except OSError:
            if incoming.is_forgotten:
                self._end(incoming)
            else:
                self._close(incoming, is_reset=True)

    def _end(self, flow):
        """Its source sends nothing more."""
        if flow.is_ended:
            return
        flow.is_ended = True
        if self._outgoing[flow.source.fileno()].is_ended:
            self._close(flow)
            return
        if not flow.is_forgotten:
            flow.sink.shutdown(socket.SHUT_WR)
        self._watch(flow.source)

    def _take(self, flow):
        rate = self._bytes_per_second
        data = flow.source.recv(max(rate // SLOW_READS_PER_SECOND, 1) if rate else READ_BYTES_MAX)
        if not data:
            self._end(flow)
            return
        if rate or self._delay_seconds:
            self._slowed[flow] = time.monotonic() + (len(data) / rate if rate else self._delay_seconds)
        if self._marker and flow.direction == TO_HOST and self._marker in data:
            flow.is_forgotten = True
        if not flow.is_forgotten:
            flow.pending = self._spoil(flow, data)
        if flow.pending and not self._delay_seconds:
            with contextlib.suppress(BlockingIOError):
                flow.pending = flow.pending[flow.sink.send(flow.pending) :]
        if rate or flow.pending:
            self._watch(flow.source)
            self._watch(flow.sink)

    def _give(self, flow):
        """Pass on what its sink did not take at once."""
        flow.pending = flow.pending[flow.sink.send(flow.pending) :]
        if not flow.pending:
            self._watch(flow.source)
            self._watch(flow.sink)

    def _spoil(self, flow, data):
        if flow.change:
            data = flow.change(flow.passed_bytes, data)
        for flip in [flip for flip in self._flips if flip[0] == flow.direction]:
            self._flips.remove(flip)
            _, offset, bit = flip
            data = bytearray(data)
            data[offset % len(data)] ^= 1 << bit
        if flow.direction == TO_HOST and self._swallowed_after is not None:
            data = data[: max(self._swallowed_after - flow.passed_bytes, 0)]
        flow.passed_bytes += len(data)
        return memoryview(data)

    def _free_slowed(self):
        """Read again from those whose time has come; how long to wait for the next one."""
        now = time.monotonic()
        for flow in [flow for flow, free_at in self._slowed.items() if free_at <= now]:
            del self._slowed[flow]
            self._watch(flow.source)
            self._watch(flow.sink)
        return min(self._slowed.values()) - now if self._slowed else None


class ProxiedCluster(harness.Clients):
    """Hosts that are each behind a proxy, whose address is the one in genesis. Use it in a with statement."""

    def __init__(self, name, hosts=5, flags=(), secure=harness.IS_SECURE, **options):
        """flags: of aregd; options: as write_genesis() takes them."""
        super().__init__(name, secure=secure)
        self._flags = ["--sync", "none", *flags]
        self._ports = {f"s{i + 1}": harness.free_port() for i in range(hosts)}
        self._options = options

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.proxies = {host: stack.enter_context(Proxy(port)) for host, port in self._ports.items()}
            addresses = {host: proxy.address for host, proxy in self.proxies.items()}
            listen = {host: f"tcp://127.0.0.1:{port}" for host, port in self._ports.items()}
            self.hosts = harness.start_genesis(stack, self, addresses, *self._flags, listen=listen, **self._options)
            # A new host answers nothing before enough others have recorded it, which those cut off later could not do.
            harness.wait_until(self.is_complete, 30, "every host serves")
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *error):
        self.end_children()
        self._stack.close()
        super().__exit__(*error)

    def swallow(self, hosts, bytes_max):
        for host in hosts:
            self.proxies[host].swallow_after(bytes_max)

    def is_complete(self):
        """Whether every host serves."""
        status = json.loads(self.reconfig("status", "--json").stdout)
        return all(host["state"] == "up" for host in status["hosts"])
