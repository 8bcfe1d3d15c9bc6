# Braid, Apache-2.0.
"""A TCP relay on loopback that can be thin, slow or cut, and that counts what crosses it."""
import base64
import contextlib
import queue
import socket
import threading
import time

HOST = "127.0.0.1"
PIECE_BYTES = 1400


class Line:
    """`bytes_per_s` and `delay_s` apply to each direction. As a proxy, it expects a CONNECT request first."""

    def __init__(self, port: int, bytes_per_s: float = 0, delay_s: float = 0, is_proxy: bool = False) -> None:
        self.target, self.bytes_per_s, self.delay_s, self.is_proxy = port, bytes_per_s, delay_s, is_proxy
        self.listener = socket.create_server((HOST, 0))
        self.port: int = self.listener.getsockname()[1]
        self.up_bytes = self.down_bytes = self.connections = 0
        self.requests: list[str] = []
        self.login = ""  # As a proxy, it requires this USER:PASSWORD.
        self.is_cut = False
        self.sockets: list[socket.socket] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def cut(self) -> None:
        self.is_cut = True
        while self.sockets:
            with contextlib.suppress(OSError):
                self.sockets.pop().shutdown(socket.SHUT_RDWR)

    def restore(self) -> None:
        self.is_cut = False

    def close(self) -> None:
        self.cut()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                try:
                    self.connect(near)
                except OSError:
                    near.close()

    def connect(self, near: socket.socket) -> None:
        if self.is_cut:
            raise ConnectionError
        if self.is_proxy:
            head = near.recv(4096).decode().split("\r\n")
            self.requests.append(head[0])
            login = self.login and base64.b64encode(self.login.encode()).decode()
            if login and f"Proxy-Authorization: Basic {login}" not in head:
                near.sendall(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
                raise ConnectionError
            near.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
        far = socket.create_connection((HOST, self.target))
        self.connections += 1
        self.sockets += [near, far]
        for source, sink in (near, far), (far, near):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            pieces: queue.Queue[tuple[float, bytes]] = queue.Queue()
            threading.Thread(target=self.read, args=(source, pieces), daemon=True).start()
            threading.Thread(target=self.write, args=(sink, pieces, source is near), daemon=True).start()

    def read(self, source: socket.socket, pieces: queue.Queue[tuple[float, bytes]]) -> None:
        free_at = 0.0
        with contextlib.suppress(OSError):
            while piece := source.recv(PIECE_BYTES if self.bytes_per_s else 1 << 16):
                free_at = max(free_at, time.monotonic()) + (len(piece) / self.bytes_per_s if self.bytes_per_s else 0)
                pieces.put((free_at + self.delay_s, piece))
        pieces.put((free_at + self.delay_s, b""))

    def write(self, sink: socket.socket, pieces: queue.Queue[tuple[float, bytes]], is_up: bool) -> None:
        with contextlib.suppress(OSError):
            while True:
                due, piece = pieces.get()
                time.sleep(max(0.0, due - time.monotonic()))
                if not piece:
                    break
                sink.sendall(piece)
                if is_up:
                    self.up_bytes += len(piece)
                else:
                    self.down_bytes += len(piece)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
