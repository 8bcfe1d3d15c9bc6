# Braid, Apache-2.0.
#
# What the tests of all Python clients share: where the broker is, how to wait, and how to have it restarted.
import base64
import itertools
import json
import os
import socket
import time
import urllib.error
import urllib.request
import uuid

IN_CLUSTER = bool(os.environ.get("BRAID_CLUSTER"))
HOST = os.environ["BRAID_HOST"]
KAFKA = int(os.environ["BRAID_KAFKA"])
MQTT = int(os.environ["BRAID_MQTT"])
AMQP = int(os.environ["BRAID_AMQP"])
HTTP = int(os.environ["BRAID_HTTP"])
BOOTSTRAP = f"{HOST}:{KAFKA}"
AMQP_PORTS = itertools.cycle(os.environ.get("BRAID_AMQP_PORTS", str(AMQP)).split(","))


def next_amqp_port():
    """With BRAID_AMQP_ACROSS_NODES the nodes of the cluster take turns."""
    return int(next(AMQP_PORTS))


def unique(prefix):
    """A name that no other test uses."""
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


def eventually(condition, what="condition", timeout_s=40, pause_s=0.01):
    """Waits until condition() gives something true, and returns it."""
    deadline = time.monotonic() + timeout_s
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {timeout_s} s: {what() if callable(what) else what}")
        time.sleep(pause_s)


def http(method, path, body=None):
    """(status, JSON of the answer or None)"""
    request = urllib.request.Request(f"http://{HOST}:{HTTP}{path}", method=method,
                                     data=None if body is None else json.dumps(body).encode())
    request.add_header("Content-Type", "application/json")
    request.add_header("Authorization", "Basic " + base64.b64encode(b"guest:guest").decode())
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, json.loads(answer.read() or b"null")
    except urllib.error.HTTPError as error:
        return error.code, json.loads(error.read() or b"null")


def ask(what):
    with socket.create_connection((HOST, int(os.environ["BRAID_CONTROL"]))) as connection:
        connection.sendall(what.encode() + b"\n")
        return connection.makefile().read().strip()


def order(what):
    """'restart' (in order) or 'crash' (kill -9); the broker is ready again when this returns."""
    answer = ask(what)
    if answer != "ok":
        raise AssertionError(f"broker: {answer}")


def broker_pid():
    return int(ask("pid"))


def broker_cpu_s():
    """What the broker has worked since its start, whatever else the machine does."""
    with open(f"/proc/{broker_pid()}/stat") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def broker_memory(pid=None):
    """The bytes that the broker has in memory. Not its program: the system maps megabytes of that at a time, when it likes."""
    with open(f"/proc/{pid or broker_pid()}/status") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith("RssAnon"))
