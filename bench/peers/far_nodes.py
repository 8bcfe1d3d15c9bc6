# Braid, Apache-2.0.
#
# Nodes that are far from each other: each is dialled through a relay, which holds all bytes back for a while.
import asyncio
import contextlib
import threading
from pathlib import Path

from clusters import BraidNode


class FarNode(BraidNode):
    RELAY_OFFSET = 5
    ports: list[int]
    relay: "Relay | None" = None

    def command(self, directory: Path, port: int, protocol: str, durability: str) -> list[str]:
        def address_of(node: int) -> str:
            return f"127.0.0.1:{node + self.RELAY_OFFSET}"

        self.further = {"cluster.seeds": ",".join(map(address_of, self.ports)), "cluster.advertised": address_of(port)}
        self.relay = self.relay or Relay(port + self.RELAY_OFFSET, port + self.offsets["cluster"])
        return super().command(directory, port, protocol, durability)


class Relay:
    def __init__(self, port: int, to: int) -> None:
        self.to, self.round_trip_s, self.loop = to, 0.0, asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(asyncio.start_server(self.serve, "127.0.0.1", port))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def close(self) -> None:
        self.loop.call_soon_threadsafe(self.server.close)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            its_reader, its_writer = await asyncio.open_connection("127.0.0.1", self.to)
            await asyncio.gather(self.carry(reader, its_writer), self.carry(its_reader, writer))

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        on_their_way: asyncio.Queue[tuple[float, bytes] | None] = asyncio.Queue()

        async def deliver() -> None:
            while (due := await on_their_way.get()) and not writer.is_closing():
                await asyncio.sleep(due[0] - self.loop.time())
                writer.write(due[1])
            writer.close()

        delivering = asyncio.create_task(deliver())
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 20):
                on_their_way.put_nowait((self.loop.time() + self.round_trip_s / 2, data))
        on_their_way.put_nowait(None)
        await delivering
