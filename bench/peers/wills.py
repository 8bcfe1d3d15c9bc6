# Braid, Apache-2.0.
#
# Devices with retained wills, and a data node that is killed. Its successor publishes all of them before it lets in a
# client that has one.
import contextlib
import multiprocessing
import resource
import socket
import struct
import time

import measure


def dial(port, name, has_session):
    """MQTT 3.1.1, without a keep-alive."""
    texts = b"".join(struct.pack(">H", len(text)) + text.encode() for text in (name, f"devices/{name}", "offline"))
    retained_will_of_qos_1, clean_session = 0x2C, 0x02
    body = struct.pack(">H4sBBH", 4, b"MQTT", 4, retained_will_of_qos_1 | (0 if has_session else clean_session), 0) + texts
    connection = socket.create_connection(("127.0.0.1", port), 120)
    connection.sendall(bytes([0x10, len(body)]) + body)
    return connection


def is_accepted(connection):
    return connection.recv(4)[3:] == b"\0"


def hold(port, count, has_session, connected):
    """In a process for each node: one may not have so many files open."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    held = []
    while (first := len(held)) < count:
        held += [dial(port, f"{port}-{i}", has_session) for i in range(first, min(first + 100, count))]
        if not all(map(is_accepted, held[first:])):
            return connected.abort()
    connected.wait()
    time.sleep(3600)


def behind_kill(cluster, count, has_session):
    """Seconds until a device is let in, and the CPU seconds of the two other nodes until then."""
    ports = dict(zip(cluster.ports, cluster.ports_of("mqtt")))
    connected = multiprocessing.Barrier(len(ports) + 1, timeout=300)
    with contextlib.ExitStack() as holders:
        for port in ports.values():
            holder = multiprocessing.Process(target=hold, args=(port, count // len(ports), has_session, connected))
            holder.start()
            holders.callback(holder.kill)
        connected.wait()
        cluster.kill(leader := cluster.leader_when_whole())
        del ports[leader]
        began, cpu_s = time.monotonic(), measure.usage(cluster.pids())[0]
        while time.monotonic() < began + 120:
            with contextlib.suppress(OSError), dial(min(ports.values()), "back", has_session) as connection:
                if is_accepted(connection):
                    return time.monotonic() - began, measure.usage(cluster.pids())[0] - cpu_s
            time.sleep(0.1)
    raise measure.Failed("no device was let in")
