# Braid, Apache-2.0.
#
# Five client libraries of MQTT 5 behind one interface, so that one test is of all of them. Those of other languages
# run in a process that takes lines and says what the broker answered, each line with the name of a connection in front:
#
#   connect PORT CLIENT_ID [USER PASSWORD] | subscribe FILTER QOS | publish TOPIC PAYLOAD RETAIN | retain TOPIC | close
#   each is followed by:   answer REASON_CODE
#   at any time:   message TOPIC PAYLOAD | ended REASON_CODE
#
# The path of a Unix socket may stand for the port; the Pahos, which in these versions dial only TCP, are handed the
# socket. `retain` (at QoS 0) is only for those that send the flag though the broker has said no.
import ctypes
import os
import pathlib
import queue
import socket
import subprocess
import threading

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from broker import HOST, unique
from tls_case import PATIENCE_S

HERE = pathlib.Path(__file__).resolve().parent.parent


class Connection:
    """`code` is the CONNACK's; `subscribe` and `publish` return the reason code of their answer."""

    def __init__(self):
        self.answers, self.messages, self.ends = queue.Queue(), queue.Queue(), queue.Queue()

    def answer(self):
        return self.answers.get(timeout=PATIENCE_S)

    def next(self):
        """(topic, payload)"""
        return self.messages.get(timeout=PATIENCE_S)

    def until(self, last):
        """The payloads before this one."""
        return list(iter(lambda: self.next()[1], last))

    def ended(self):
        return self.ends.get(timeout=PATIENCE_S)


def properties(kind, **values):
    made = Properties(kind)
    for name, value in values.items():
        setattr(made, name, value)
    return made


class PahoPython(Connection):
    """Also for what only one client has to show. `connack` and `last` are as Paho gives them."""

    def __init__(self, port, client_id="", user=None, password=None, version=paho.MQTTv5, lasting=False, will=None,
                 source="", tls=None, transport="tcp", **connect):
        super().__init__()
        is_5 = version == paho.MQTTv5
        self.client = client = paho.Client(client_id, None if is_5 else not lasting, protocol=version,
                                           transport=transport, reconnect_on_failure=False)
        number = lambda code: getattr(code, "value", code)

        def connected(_, __, flags, code, connack=None):
            self.connack, self.resumed = connack, flags["session present"]
            self.answers.put(number(code))

        def received(_, __, message):
            self.last = message
            self.messages.put((message.topic, message.payload.decode()))

        def disconnected(_, __, code, said=None):
            self.disconnect = said
            self.ends.put(number(code))

        client.on_connect, client.on_message, client.on_disconnect = connected, received, disconnected
        client.on_subscribe = lambda _, __, mid, codes, *___: self.answers.put(number(codes[0]))
        client.on_unsubscribe = lambda *_: self.answers.put(0)
        # This version keeps the reason code of a PUBACK to itself.
        client.on_publish = lambda *_: self.answers.put((bytes(client._in_packet["packet"][2:3]) or b"\0")[0])
        client.max_inflight_messages_set(1000)
        if user:
            client.username_pw_set(user, password)
        if tls:
            client.tls_set_context(tls)
        if will:
            client.will_set(**will)
        if lasting:
            connect["SessionExpiryInterval"] = 3600 if lasting is True else lasting
        more = {"clean_start": not lasting, "properties": properties(PacketTypes.CONNECT, **connect)} if is_5 else {}
        if isinstance(port, str):
            near = socket.socket(socket.AF_UNIX)
            near.connect(port)
            client._create_socket_connection, port = lambda: near, 1
        client.connect("localhost" if tls else HOST, port, bind_address=source, **more)
        client.loop_start()
        self.code = self.answer()

    def subscribe(self, names, qos=1, **options):
        self.client.subscribe(names, **({"options": paho.SubscribeOptions(qos, **options)} if options else {"qos": qos}))
        return self.answer()

    def unsubscribe(self, names):
        self.client.unsubscribe(names)
        self.answer()

    def publish(self, topic, payload="x", retain=False, qos=1, **values):
        self.client.publish(topic, payload, qos, retain, properties(PacketTypes.PUBLISH, **values) if values else None)
        return self.answer()

    def retain_at_qos_0(self, topic):
        self.client.publish(topic, "x", 0, True)

    def publish_all(self, messages):
        """(topic, payload) each, without waiting in between; the reason codes."""
        sent = [self.client.publish(topic, payload, 1) for topic, payload in messages]
        return [self.answer() for _ in sent]

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


class Libmosquitto(Connection):
    """The library of mosquitto_pub and mosquitto_sub."""

    class Message(ctypes.Structure):
        _fields_ = [("mid", ctypes.c_int), ("topic", ctypes.c_char_p), ("payload", ctypes.c_char_p)]

    def __init__(self, port, client_id, *login):
        super().__init__()
        self.library = library = ctypes.CDLL("libmosquitto.so.1")
        library.mosquitto_lib_init()
        library.mosquitto_new.restype = ctypes.c_void_p
        self.client = ctypes.c_void_p(library.mosquitto_new(client_id.encode(), True, None))
        library.mosquitto_int_option(self.client, 1, 5)  # the protocol's version
        self.callbacks, number = [], ctypes.c_int
        self.on("connect", [number], self.answers.put)
        self.on("disconnect", [number], self.ends.put)
        self.on("publish_v5", [number, number], lambda _, code: self.answers.put(code))
        self.on("subscribe", [number, number, ctypes.POINTER(number)], lambda _, __, codes: self.answers.put(codes[0]))
        self.on("message", [ctypes.POINTER(self.Message)],
                lambda it: self.messages.put((it[0].topic.decode(), (it[0].payload or b"").decode())))
        if login:
            library.mosquitto_username_pw_set(self.client, *(it.encode() for it in login))
        host, port = (port, 0) if isinstance(port, str) else (HOST, port)
        library.mosquitto_connect(self.client, host.encode(), port, 60)
        self.thread = threading.Thread(target=self.turn, daemon=True)
        library.mosquitto_threaded_set(self.client, True)
        self.thread.start()
        self.code = self.answer()

    def on(self, event, kinds, call):
        self.callbacks.append(ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, *kinds)(lambda _, __, *it: call(*it)))
        getattr(self.library, f"mosquitto_{event}_callback_set")(self.client, self.callbacks[-1])

    def turn(self):
        while self.library.mosquitto_loop(self.client, 100, 1) == 0:
            pass

    def subscribe(self, names, qos=1):
        self.library.mosquitto_subscribe(self.client, None, names.encode(), qos)
        return self.answer()

    def publish(self, topic, payload="x", retain=False):
        self.library.mosquitto_publish(self.client, None, topic.encode(), len(payload), payload.encode(), 1, retain)
        return self.answer()

    def close(self):
        self.library.mosquitto_disconnect(self.client)
        self.thread.join()


class Puppet(Connection):
    def __init__(self, process, *words):
        super().__init__()
        self.process, self.name, self.is_closed = process, unique("c"), False
        process.connections[self.name] = self
        self.code = self.order("connect", *words)

    def order(self, *words):
        print(self.name, *words, file=self.process.child.stdin, flush=True)
        return self.answer()

    def subscribe(self, names, qos=1):
        return self.order("subscribe", names, qos)

    def publish(self, topic, payload="x", retain=False):
        return self.order("publish", topic, payload, int(retain))

    def retain_at_qos_0(self, topic):
        self.order("retain", topic)

    def close(self):
        if not self.is_closed:
            self.is_closed = True
            self.order("close")


class PuppetProcess:
    """Called as the classes above are."""

    def __init__(self, *command, **environment):
        self.child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                      env=dict(os.environ, **environment))
        self.connections = {}
        threading.Thread(target=self.listen, daemon=True).start()

    def __call__(self, *words):
        return Puppet(self, *words)

    def listen(self):
        for line in self.child.stdout:
            name, what, rest = line.rstrip("\n").split(" ", 2)
            connection = self.connections[name]
            if what == "message":
                connection.messages.put(tuple(rest.split(" ", 1)))
            else:
                (connection.answers if what == "answer" else connection.ends).put(int(rest))

    def end(self):
        self.child.kill()
        self.child.wait()


def mqtt_js():
    return PuppetProcess("node", HERE / "node/mqtt_puppet.js",
                         NODE_PATH=os.environ["BRAID_CLIENTS_CACHE"] + "/node/node_modules")


def paho_java():
    jar, = pathlib.Path(os.environ["BRAID_CLIENTS_CACHE"], "java/jars").glob("org.eclipse.paho.*")
    return PuppetProcess("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jar, HERE / "java/MqttPuppet.java")


def paho_c():
    return PuppetProcess(os.environ["BRAID_PAHO_C_PUPPET"])
