"""Listens on some ports, and connects to others. The controller sends this text with each use, and then lines of JSON.

The first line has the ports to listen on, and is answered with what could not be bound. The second has the ports to
connect to, and is answered with the result for each. After the third, or without one, all ports are closed.
"""

import errno
import json
import os
import selectors
import shutil
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from typing import Any, Dict, List, Optional, Tuple

# Seconds. Linux sends its third SYN after 3.
CONNECT_WITHIN = 4.0
RESOLVE_WITHIN = 12.0
# A controller that has gone silent must not keep the ports of services taken.
LIFETIME = 300
# Sockets at a time: the usual limit of open files is 1024.
AT_ONCE = 500
RESOLVERS = 16

# A family of addresses, and one of them with its port.
Place = Tuple[int, Tuple[Any, ...]]


def resolve(address: str) -> Optional[Place]:
    """The first IPv4 address of a name, as Java and Go choose it, or else its first one."""
    try:
        found = socket.getaddrinfo(address, 0, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return None
    family, _, _, _, place = min(found, key=lambda one: one[0] != socket.AF_INET)
    return family, place


def resolve_all(addresses: List[str]) -> Dict[str, Optional[Place]]:
    """A name whose resolver does not answer in time is missing in the result."""
    waiting = sorted(set(addresses))
    resolved: Dict[str, Optional[Place]] = {}

    def work(share: List[str]) -> None:
        for address in share:
            resolved[address] = resolve(address)

    workers = [
        threading.Thread(target=work, args=(waiting[first::RESOLVERS],), daemon=True)
        for first in range(min(RESOLVERS, len(waiting)))
    ]
    deadline = time.monotonic() + RESOLVE_WITHIN
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join(max(0.0, deadline - time.monotonic()))
    return dict(resolved)


def with_port(place: Place, port: int) -> Tuple[Any, ...]:
    return (place[1][0], port) + place[1][2:]


def turn_away(listener: socket.socket) -> None:
    """Resets each connection, so that none lingers on the port of a service."""
    while True:
        try:
            connection, _ = listener.accept()
        except ConnectionError:
            continue
        except OSError:
            return
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()


def listen(ports: List[Dict[str, Any]], listeners: List[socket.socket]) -> List[Dict[str, Any]]:
    """Adds a listener for each free port. Returns the ports whose address is not one of this host."""
    places = resolve_all([port["address"] for port in ports])
    foreign = []
    for port in ports:
        place = places.get(port["address"])
        if place is None:
            continue
        listener = socket.socket(place[0], socket.SOCK_STREAM)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            listener.bind(with_port(place, port["port"]))
            listener.listen(4096)
        except OSError as error:
            listener.close()
            if error.errno == errno.EADDRNOTAVAIL:
                foreign.append(port)
            continue
        listeners.append(listener)
        threading.Thread(target=turn_away, args=(listener,), daemon=True).start()
    return foreign


def ending(code: int) -> str:
    # A reset comes after a handshake.
    if code in (0, errno.ECONNRESET, errno.EPIPE):
        return "open"
    return {errno.ECONNREFUSED: "refused", errno.ETIMEDOUT: "silent"}.get(code, "unreachable")


def connect_together(attempts: List[Tuple[Place, int, Dict[str, Any]]]) -> None:
    """Writes the `end` of each attempt into its result."""
    with selectors.DefaultSelector() as pending:
        sockets = []
        for place, port, result in attempts:
            try:
                sockets.append(socket.socket(place[0], socket.SOCK_STREAM))
            except OSError as error:
                if error.errno != errno.EAFNOSUPPORT:
                    raise
                result["end"] = "unreachable"
                continue
            sockets[-1].setblocking(False)
            code = sockets[-1].connect_ex(with_port(place, port))
            result["end"] = "silent" if code == errno.EINPROGRESS else ending(code)
            if code == errno.EINPROGRESS:
                pending.register(sockets[-1], selectors.EVENT_WRITE, (sockets[-1], result))
        deadline = time.monotonic() + CONNECT_WITHIN
        is_late = False
        # The last look comes after the deadline, also on a host that gives this process little time.
        while pending.get_map() and not is_late:
            is_late = time.monotonic() >= deadline
            for key, _ in pending.select(deadline - time.monotonic()):
                connection, result = key.data
                result["end"] = ending(connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
                pending.unregister(connection)
                connection.close()
        for connection in sockets:
            connection.close()


def connect(ports: List[Dict[str, Any]]) -> List[Dict[str, Any]]:
    places = resolve_all([port["address"] for port in ports])
    results, attempts = [], []
    for port in ports:
        place = places.get(port["address"])
        result = {"address": place[1][0].split("%")[0] if place else None, "end": "unresolved"}
        results.append(result)
        if place:
            attempts.append((place, port["port"], result))
    for first in range(0, len(attempts), AT_ONCE):
        connect_together(attempts[first : first + AT_ONCE])
    return results


def firewall() -> Optional[str]:
    if os.path.exists("/run/firewalld.pid") or os.path.isdir("/run/firewalld"):
        return "firewalld"
    try:
        with open("/etc/ufw/ufw.conf", "rb") as settings:
            if b"ENABLED=yes" in settings.read().split():
                return "ufw"
    except OSError:
        pass
    return "nftables" if usual_chain_blocks() else None


def usual_chain_blocks() -> bool:
    """Whether the chain that `esplan firewall` writes into can block, or has earlier rules. Only root can tell."""
    command = [shutil.which("nft") or "/usr/sbin/nft", "list", "chain", "inet", "filter", "input"]
    try:
        listed = subprocess.check_output(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=10)
    except (OSError, subprocess.SubprocessError):
        return False
    return any(word in (b"drop", b"drop;", b"reject", b"jump", b"goto") for word in listed.split())


def answer(value: Any) -> None:
    sys.stdout.write(json.dumps(value) + "\n")
    sys.stdout.flush()


def main() -> None:
    signal.alarm(LIFETIME)
    listeners: List[socket.socket] = []
    answer({"foreign": listen(json.loads(sys.stdin.buffer.readline().decode()), listeners), "firewall": firewall()})
    request = sys.stdin.buffer.readline()
    if request.strip():
        answer(connect(json.loads(request.decode())))
        sys.stdin.buffer.readline()
    for listener in listeners:
        # Closing alone leaves the port bound while a thread waits in `accept`.
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
    answer("ended")


if __name__ == "__main__":
    main()
