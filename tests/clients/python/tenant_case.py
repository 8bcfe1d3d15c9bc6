# Braid, Apache-2.0.
#
# A broker with the tenants red and blue. Each has a user of the same name, who may do everything in it.
import queue

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes

from broker import HOST
from proton_client import ProtonClients
from secured import PASSWORD, PATIENCE_S, SecuredCase, basic

EVERYTHING = ("all topic:*", "all group:*", "all transactional_id:*", "all mqtt:#", "all queue:*", "all exchange:*")
QUOTA_EXCEEDED, NOT_AUTHORIZED = 0x97, 0x87


class Device(paho.Client):
    """An MQTT 5 client that shows the reason codes of PUBACKs, which this version of Paho discards."""

    def __init__(self, port, user, client_id="", persistent=False, will=None):
        super().__init__(client_id, protocol=paho.MQTTv5, reconnect_on_failure=False)
        self.codes, self.received, self.is_resumed = queue.Queue(), queue.Queue(), False
        self.on_subscribe = lambda _, __, mid, codes, *___: self.codes.put(codes[-1].value)
        self.on_unsubscribe = lambda *_: self.codes.put(0)
        self.on_message = lambda _, __, message: self.received.put((message.topic, message.payload.decode()))
        self.on_connect = self.connected
        self.username_pw_set(user, PASSWORD)
        if will:
            self.will_set(will, "gone", 1, retain=True)
        properties = paho.Properties(PacketTypes.CONNECT)
        properties.SessionExpiryInterval = 3600 if persistent else 0
        self.connect(HOST, port, clean_start=not persistent, properties=properties)
        self.loop_start()
        self.code = self.next_code()

    def connected(self, _client, _data, flags, code, *_):
        self.is_resumed = bool(flags["session present"])
        self.codes.put(getattr(code, "value", code))

    def _handle_pubackcomp(self, command):
        self.codes.put((bytes(self._in_packet["packet"]) + b"\0")[2])
        self._in_packet["remaining_length"], self._in_packet["packet"] = 2, self._in_packet["packet"][:2]
        return super()._handle_pubackcomp(command)

    def next_code(self):
        return self.codes.get(timeout=PATIENCE_S)

    def send(self, name, payload="x", retain=False):
        """The reason code, with 0 for every success."""
        self.publish(name, payload, 1, retain)
        code = self.next_code()
        return code if code >= 0x80 else 0

    def listen(self, *filters):
        """The reason code for the last filter."""
        self.subscribe([(each, paho.SubscribeOptions(1)) for each in filters])
        return self.next_code()

    def next(self):
        return self.received.get(timeout=PATIENCE_S)

    def close(self):
        self.disconnect()
        self.loop_stop()


class TenantCase(SecuredCase, ProtonClients):
    def start(self, *settings):
        super().start("security.failed_login_delay=off", *settings)
        for name in ("red", "blue"):
            self.user(name, *EVERYTHING, tenant=name)

    def device(self, *words, **options):
        made = Device(self.broker.ports["mqtt"], *words, **options)
        self.addCleanup(made.close)
        return made

    def ask(self, user, method, path, body=None):
        return self.http(method, path, body, basic(user))

    def create_topic(self, user, name, **more):
        return self.ask(user, "POST", "/api/v1/topics", {"name": name, **more})[0]

    def channel(self, user):
        channel = self.pika(user).channel()
        channel.confirm_delivery()
        return channel

    def amqp10(self, user):
        return self.proton(f"amqp://{HOST}:{self.broker.ports['amqp']}", user=user, password=PASSWORD,
                           allowed_mechs="PLAIN", allow_insecure_mechs=True)
