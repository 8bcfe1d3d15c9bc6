# Braid, Apache-2.0.
"""Publishers that send as fast as their node reads, ignore every answer, and connect again when they are closed."""
import contextlib
import selectors
import socket
import threading
import time

from pika import frame, spec

import greedy_clients as greedy

BODY = bytes(32 << 10)
# A flood begins with a burst. Its later pace leaves the machine time for the other clients.
BURST_BYTES, MOST_BYTES_PER_S = 2 << 30, 100 << 20


def mqtt_flooder(node, name, qos):
    """Returns a function that connects, and the bytes that the client then sends over and over."""
    def connect():
        connection = greedy.connect(node.ports["mqtt"])
        connection.sendall(greedy.packet(0x10, greedy.text("MQTT") + bytes([4, 2, 0, 0]) + greedy.text("")))
        return connection

    ids = [bytes([0, number]) if qos else b"" for number in range(1, 9)]
    return connect, b"".join(greedy.packet(0x30 | qos << 1, greedy.text(name) + each + BODY) for each in ids)


def amqp_flooder(node, queue, confirms):
    def connect():
        connection = greedy.amqp(port=node.ports["amqp"])
        connection.sendall(greedy.method(1, spec.Channel.Open()))
        if confirms:
            connection.sendall(greedy.method(1, spec.Confirm.Select()))
        return connection

    header = frame.Header(1, len(BODY), spec.BasicProperties(delivery_mode=2)).marshal()
    publish = greedy.method(1, spec.Basic.Publish(routing_key=queue))
    return connect, (publish + header + frame.Body(1, BODY).marshal()) * 8


class Flood(threading.Thread):
    """One thread drives all flooders. Every tenth of them leaves after each megabyte, and comes back."""

    def __init__(self, flooders):
        super().__init__(daemon=True)
        self.flooders, self.selector, self.is_over = flooders, selectors.DefaultSelector(), threading.Event()
        self.sent_bytes, self.failure = 0, None

    def connect(self, number):
        connection = self.flooders[number][0]()
        connection.setblocking(False)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
        self.selector.register(connection, selectors.EVENT_READ | selectors.EVENT_WRITE, [number, 0])

    def serve(self, key, events):
        """Returns whether the connection goes on."""
        number, sent = key.data
        if events & selectors.EVENT_READ and not key.fileobj.recv(1 << 16):
            return False
        if events & selectors.EVENT_WRITE:
            data = self.flooders[number][1]
            with contextlib.suppress(BlockingIOError):
                count = key.fileobj.send(memoryview(data)[sent % len(data):])
                key.data[1] += count
                self.sent_bytes += count
        return number % 10 != 0 or sent < 1 << 20

    def flood(self):
        for number in range(len(self.flooders)):
            self.connect(number)
        began = time.monotonic()
        while not self.is_over.is_set():
            for key, events in self.selector.select(0.1):
                self.is_over.wait((self.sent_bytes - BURST_BYTES) / MOST_BYTES_PER_S - (time.monotonic() - began))
                with contextlib.suppress(ConnectionError):
                    if self.serve(key, events):
                        continue
                self.selector.unregister(key.fileobj)
                key.fileobj.close()
                self.connect(key.data[0])

    def run(self):
        try:
            self.flood()
        except OSError as error:
            self.failure = error
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()

    def finish(self):
        self.is_over.set()
        self.join()
