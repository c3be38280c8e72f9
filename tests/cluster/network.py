"""The network between the nodes of a cluster, which misbehaves on demand.

    network = Network(pids)               pids(): {name: its process's id}
    port = network.door("n1", 5122)       what the others are told: n1 listens at 5122
    network.block("n1", "n2")             bytes from n1 to n2 wait; the other way they go on
    network.isolate("n1")                 both ways, with everybody
    network.delay(0.05)                   every pair, both directions, seconds
    network.reset("n1")                   every connection of n1
    network.heal()                        as at first

One connection between two nodes carries both directions, whoever made it; who made it is
told by the kernel's table of sockets.  Bytes that are blocked are kept, as retransmission
would, and a connection that is made meanwhile is taken and hears nothing.
"""
import asyncio
import contextlib
import os

from carrier import Carrier, reset

STRANGER = "?"  # a client, or a process that is gone already


def socket_of(port, peer_port):
    """The inode of the socket with that local port and that peer, or None.

    Connections to different peers may share a local port.
    """
    for _ in range(3):  # A read skips entries if the table changes meanwhile.
        with open("/proc/net/tcp") as table:
            for words in map(str.split, table):
                if words[1].endswith(f":{port:04X}") and words[2].endswith(f":{peer_port:04X}") and words[9] != "0":
                    return words[9]
    return None


def has_socket(pid, inode):
    folder = f"/proc/{pid}/fd"
    with contextlib.suppress(OSError):  # The process may be gone.
        for descriptor in os.listdir(folder):
            with contextlib.suppress(OSError):  # It may have closed this one meanwhile.
                if os.readlink(f"{folder}/{descriptor}") == f"socket:[{inode}]":
                    return True
    return False


class Network(Carrier):
    def __init__(self, pids):
        self._pids = pids
        self._ways = {}      # (from, to) -> an event: bytes go on
        self._links = set()  # (one end's name, the other's, writer)
        super().__init__()

    # --- from any thread ---
    def door(self, name, target_port):
        """The port at which the node `name` is reached."""
        async def serve():
            server = await asyncio.start_server(
                lambda reader, writer: self._accept(name, target_port, reader, writer),
                "127.0.0.1", 0)
            return server.sockets[0].getsockname()[1]
        return asyncio.run_coroutine_threadsafe(serve(), self._loop).result(5)

    def block(self, source, target):
        self._call(self._set_blocked, {(source, target)}, True)

    def isolate(self, name, outward=True, inward=True):
        others = [other for other in self._pids() if other != name]
        ways = {(name, other) for other in others} if outward else set()
        ways |= {(other, name) for other in others} if inward else set()
        self._call(self._set_blocked, ways, True)

    def reset(self, name):
        self._call(self._reset, name)

    def heal(self):
        self._call(self._set_blocked, set(self._ways), False)
        self._call(self._set_delay, 0.0)

    # --- on its loop ---
    def _way(self, source, target):
        if (source, target) not in self._ways:
            self._ways[source, target] = asyncio.Event()
            self._ways[source, target].set()
        return self._ways[source, target]

    def _set_blocked(self, ways, blocked):
        for source, target in ways:
            way = self._way(source, target)
            way.clear() if blocked else way.set()

    def _reset(self, name):
        for link in [link for link in self._links if name in link[:2]]:
            reset(link[2])
            self._links.discard(link)

    def _who_made(self, writer):
        inode = socket_of(writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1])
        for name, pid in self._pids().items():
            if inode is not None and pid is not None and has_socket(pid, inode):
                return name
        return STRANGER

    async def _accept(self, target, target_port, reader, writer):
        try:
            await self._serve(target, target_port, reader, writer)
        except asyncio.CancelledError:
            pass  # close()

    async def _serve(self, target, target_port, reader, writer):
        # This takes long, and the peers of a dead node keep dialling. On the loop it would stall all links.
        source = await asyncio.to_thread(self._who_made, writer)
        near = (source, target, writer)
        self._links.add(near)
        far = None
        try:
            await self._way(source, target).wait()
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target_port)
            far = (source, target, far_writer)
            self._links.add(far)
            await asyncio.gather(self._pump(reader, far_writer, self._way(source, target)),
                                 self._pump(far_reader, writer, self._way(target, source)))
            far_writer.close()
            writer.close()
        except OSError:
            writer.transport.abort()  # nobody listens there
        finally:
            self._links -= {near, far}
