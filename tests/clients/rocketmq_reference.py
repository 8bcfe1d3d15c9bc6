# Braid, Apache-2.0.
"""RocketMQ's own name server and broker on loopback, from the jars that rocketmq/prepare.py downloads."""

import contextlib
import os
import pathlib
import socket
import subprocess
import tempfile
import time

import launch

OPENED = [f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in ("java.nio", "sun.nio.ch", "jdk.internal.ref")]


class ReferenceBroker(contextlib.ExitStack):
    """The broker announces 127.0.0.2, because it refuses 127.0.0.1 as its address. Use it in a network namespace."""

    def __init__(self, jars: pathlib.Path, *settings: str, before_command: tuple[str, ...] = ()) -> None:
        super().__init__()
        self.jars, self.before_command, self.ports = jars, before_command, launch.Ports()
        self.home = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="braid-rocketmq-")))
        names, _, replication, broker = self.ports.numbers
        self.server = f"127.0.0.1:{names}"
        self.start("namesrv.NamesrvStartup", ("127.0.0.1", names), f"listenPort={names}")
        self.settings = settings
        self.process = self.start_broker("127.0.0.2", broker, replication)

    def start_broker(self, host: str, port: int, replication_port: int, *settings: str) -> subprocess.Popen[bytes]:
        return self.start(
            "broker.BrokerStartup",
            (host, port),
            f"listenPort={port}",
            f"haListenPort={replication_port}",
            f"brokerIP1={host}",
            f"brokerIP2={host}",
            f"namesrvAddr={self.server}",
            "brokerName=reference",
            "enablePropertyFilter=true",
            f"storePathRootDir={self.home}/store{port}",
            "diskMaxUsedSpaceRatio=95",
            *self.settings,
            *settings,
        )

    def start(self, program: str, address: tuple[str, int], *settings: str) -> subprocess.Popen[bytes]:
        file, log = self.home / f"{address[1]}.conf", self.home / f"{address[1]}.log"
        file.write_text("\n".join([f"bindAddress={address[0]}", *settings, ""]))
        process = self.enter_context(
            subprocess.Popen(
                [
                    *self.before_command,
                    "java",
                    "-Xmx1g",
                    "-XX:+UseSerialGC",
                    "-Djava.net.preferIPv4Stack=true",
                    f"-Duser.home={self.home}",
                    *OPENED,
                    "-cp",
                    f"{self.jars}/*",
                    f"org.apache.rocketmq.{program}",
                    "-c",
                    file,
                ],
                stdout=self.enter_context(log.open("wb")),
                stderr=subprocess.STDOUT,
                env={**os.environ, "ROCKETMQ_HOME": str(self.home)},
            )
        )
        self.callback(process.kill)
        deadline = time.monotonic() + 180
        while "boot success" not in log.read_text(errors="replace"):
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"RocketMQ did not start:\n{log.read_text(errors='replace')[-3000:]}")
            time.sleep(0.1)
        socket.create_connection(address).close()
        return process
