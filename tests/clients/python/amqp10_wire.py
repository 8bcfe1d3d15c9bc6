# Braid, Apache-2.0.
#
# AMQP 1.0 frame by frame over a plain socket, with Proton's codec: for what its engine would never send, or hides.
import collections
import socket
import struct

from proton import Data, Described, symbol, ubyte, uint, ulong

AMQP_HEADER, SASL_HEADER = b"AMQP\0\1\0\0", b"AMQP\3\1\0\0"
CODES = dict(open=0x10, begin=0x11, attach=0x12, flow=0x13, transfer=0x14, disposition=0x15, detach=0x16, end=0x17,
             close=0x18, accepted=0x24, rejected=0x25, released=0x26, modified=0x27, source=0x28, target=0x29,
             coordinator=0x30, declare=0x31, discharge=0x32, declared=0x33, transactional=0x34, mechanisms=0x40,
             init=0x41, challenge=0x42, response=0x43, outcome=0x44)
NAMES = {code: name for name, code in CODES.items()}
Frame = collections.namedtuple("Frame", "name fields payload")


def composite(name, *fields):
    """Plain numbers are uints."""
    return Described(ulong(CODES[name]), [uint(field) if type(field) is int else field for field in fields])


def encoded(value):
    data = Data()
    data.put_object(value)
    return data.encode()


def frame(name, *fields, payload=b"", channel=0):
    body = encoded(composite(name, *fields)) + payload
    return struct.pack(">IBBH", 8 + len(body), 2, CODES[name] >= CODES["mechanisms"], channel) + body


def decoded(body):
    if not body:
        return Frame("empty", [], b"")
    data = Data()
    size = data.decode(body)
    data.rewind()
    data.next()
    performative = data.get_object()
    return Frame(NAMES[performative.descriptor], performative.value + [None] * 14, body[size:])


def opening(max_frame=65536, idle_ms=None, window=1000, hostname=None, container="wire"):
    """All up to a session, without waiting for an answer."""
    return (SASL_HEADER + frame("init", symbol("PLAIN"), b"\0guest\0guest") + AMQP_HEADER +
            frame("open", container, hostname, max_frame, None, idle_ms) + frame("begin", None, 0, window, 1 << 30))


def sender(handle, address, name=None, second=False, unsettled=None, incomplete=None):
    target = composite("target", address) if address != "coordinator" else composite("coordinator")
    return frame("attach", name or f"link-{handle}", handle, False, None, ubyte(second), composite("source"), target,
                 unsettled, incomplete, 0)


def receiver(handle, address, name=None, second=False, filters=None, unsettled=None, incomplete=None, settled=False):
    return frame("attach", name or f"link-{handle}", handle, True, ubyte(settled), ubyte(second),
                 composite("source", address, *[None] * 6, filters), composite("target"), unsettled, incomplete)


def transfer(handle, number, payload, settled=False, more=False, state=None, resume=False, aborted=False, tag=b"tag"):
    return frame("transfer", handle, number, tag, 0, settled, more, None, state, resume, aborted, payload=payload)


def flow(handle=None, count=None, credit=None, seen=0, window=1000, drain=False, echo=False, transaction=None):
    return frame("flow", seen, window, 0, 1 << 30, handle, count, credit, None, drain, echo,
                 transaction and {symbol("txn-id"): transaction})


class Wire:
    def __init__(self, address, first=b""):
        self.socket = socket.create_connection(address, 30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.send(first)

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, *frames):
        self.socket.sendall(b"".join(frames))

    def next(self):
        """A frame, a protocol header, or the end."""
        head = self.input.read(8)
        if len(head) < 8 or head.startswith(b"AMQP"):
            return Frame("header" if head else "gone", [], head)
        return decoded(self.input.read(struct.unpack(">I", head[:4])[0] - 8))

    def up_to(self, name):
        """All frames up to one of this kind, which is the last."""
        frames = [self.next()]
        while frames[-1].name != name:
            assert frames[-1].name not in ("gone", "close"), frames
            frames.append(self.next())
        return frames

    def expect(self, name):
        return self.up_to(name)[-1].fields

    def condition(self, name):
        """Why the broker sends a close, an end or a detach."""
        return self.expect(name)[2 if name == "detach" else 0].value[0]
