# Braid, Apache-2.0.
"""Thousands of Paho clients on one thread."""
import os
import resource
import selectors
import threading

import paho.mqtt.client as paho

from broker import HOST, eventually


class Fleet:
    """It counts CONNACKs, SUBACKs and messages, and lists the clients whose connections have ended."""

    def __init__(self, port, names, will=None, lasting=lambda number: False):
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        self.accepted = self.subscribed = self.received = 0
        self.ended, self.clients = [], []
        self.selector, self.is_over, self.lock = selectors.DefaultSelector(), False, threading.Lock()
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()
        # The loop of any other Paho client uses select(), so the low descriptors are left for those.
        reserved = [os.open(os.devnull, os.O_RDONLY) for _ in range(1024)]
        for number, name in enumerate(names):
            client = paho.Client(name, not lasting(number), reconnect_on_failure=False)
            client.on_connect = lambda _, __, flags, code: self.count("accepted", code == 0)
            client.on_subscribe = lambda *_: self.count("subscribed")
            client.on_message = lambda *_: self.count("received")
            client.on_disconnect = lambda *_, name=name: self.ended.append(name)
            client.on_socket_close = lambda _, __, connection: self.selector.unregister(connection)
            if will:
                client.will_set(will, name, 1)
            client.connect(HOST, port, keepalive=0)
            self.selector.register(client.socket(), selectors.EVENT_READ, client)
            self.clients.append(client)
        for descriptor in reserved:
            os.close(descriptor)
        eventually(lambda: self.accepted == len(self.clients), lambda: f"only {self.accepted} are accepted")

    def count(self, what, more=1):
        setattr(self, what, getattr(self, what) + more)

    def read(self):
        while not self.is_over:
            for key, _ in self.selector.select(0.05):
                with self.lock:
                    key.data.loop_read()

    def subscribe(self, names, qos):
        for client in self.clients:
            with self.lock:
                client.subscribe(names, qos)
        eventually(lambda: self.subscribed == len(self.clients), lambda: f"only {self.subscribed} have a SUBACK")

    def close(self):
        self.is_over = True
        self.thread.join()
        for client in self.clients:
            client.disconnect()
        self.selector.close()
