# Braid, Apache-2.0.
#
# Runs the reference broker that ../rabbitmq/prepare.py has installed, on loopback.
import os
import pathlib
import shutil
import tempfile

from broker import HOST
from connect_case import Server, free_port


class RabbitMQ(Server):
    def __init__(self):
        home = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"]) / "rabbitmq/server"
        self.directory, port, names = pathlib.Path(tempfile.mkdtemp()), free_port(), free_port()
        self.ports = {"amqp": port}
        self.names = Server([home / "lib/erlang/bin/epmd", "-address", HOST, "-port", names], names).start()
        settings = f"listeners.tcp.default = {HOST}:{port}\ndisk_free_limit.absolute = 50MB\n"
        (self.directory / "rabbitmq.conf").write_text(settings)
        (self.directory / "plugins").write_text("[].\n")
        places = {"MNESIA_BASE": "data", "LOG_BASE": "logs", "CONFIG_FILE": "rabbitmq.conf",
                  "ENABLED_PLUGINS_FILE": "plugins", "PID_FILE": "pid", "CONF_ENV_FILE": "none"}
        environment = {f"RABBITMQ_{name}": str(self.directory / each) for name, each in places.items()} | {
            "HOME": str(self.directory), "PATH": f"{home}/bin:{os.environ['PATH']}", "LC_ALL": "C.UTF-8",
            "RABBITMQ_NODENAME": f"far{port}@localhost", "RABBITMQ_LOGS": "-", "RABBITMQ_DIST_PORT": str(free_port()),
            "ERL_EPMD_PORT": str(names), "ERL_EPMD_ADDRESS": HOST,
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+sbwt none -kernel inet_dist_use_interface {127,0,0,1}"}
        super().__init__([home / "lib/rabbitmq/sbin/rabbitmq-server"], port, env=os.environ | environment)
        self.start()

    def end(self):
        self.kill()
        self.names.kill()
        shutil.rmtree(self.directory)
