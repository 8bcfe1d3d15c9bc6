# Braid, Apache-2.0.
#
# What the tests share that speak AMQP 1.0 frame by frame.
from proton import Message

from amqp10_wire import NAMES, Wire, composite, opening
from broker import AMQP, HOST
from proton_client import ProtonCase

ACCEPTED = composite("accepted")


def message(body, **fields):
    return Message(body, durable=True, **fields).encode()


def in_transaction(name, outcome=None):
    return composite("transactional", name, outcome)


class WireCase(ProtonCase):
    def wire(self, first=None, **options):
        wire = Wire((HOST, AMQP), opening(**options) if first is None else first)
        self.addCleanup(wire.close)
        return wire

    def outcome(self, wire):
        return NAMES[wire.expect("disposition")[4].descriptor]
